package placeholder

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// split makes the arguments of a test case, which are separated by two spaces.
func split(command string) []string { return strings.Split(command, "  ") }

func TestExpand(t *testing.T) {
	for command, want := range map[string]string{
		`mv  {}  {.}.md`:                        `mv  d/a.txt  d/a.md`,
		`echo  {/}  {//}  {/.}  {#}  {%}`:       `echo  a.txt  d  a  7  2`,
		`mv  {1}  out/{1/.}-{-1/}  img{1}.png`:  `mv  d/a.txt  out/a-a.txt  imgd/a.txt.png`,
		`cp  {}  s{#}.txt  m{.}  s{#}{/}  y{/}`: `cp  d/a.txt  s7.txt  md/a  s7a.txt  ya.txt`,
		`cp  {}  out\{/}  {"n":{#}}`:            `cp  d/a.txt  out\a.txt  {"n":7}`,
		`mv  -t  fd  {.}`:                       `mv  -t  fd  d/a`,
		`sed  -i  s/x/{/.}/  {1}`:               `sed  -i  s/x/a/  d/a.txt`,
		`ssh  h  mv {1} {.}.md`:                 `ssh  h  mv d/a.txt d/a.md`,
		`echo  {#}`:                             `echo  7`,
	} {
		p := Parser{Lists: 1}
		args, template, err := p.Command(split(command))
		require.NoError(t, err, command)
		require.Equal(t, split(command), args)
		require.Equal(t, split(want), template.Expand([]string{"d/a.txt"}, 7, 2), command)
	}
}

func TestFingerprintIgnoresOrder(t *testing.T) {
	_, template, err := (&Parser{Lists: 1}).Command(split(`echo  {#}-{%}-{}`))
	require.NoError(t, err)
	require.Equal(t, split(`echo  {#}-{%}-{.}`), template.Expand([]string{"{.}"}, 7, 0), "and a value is not expanded again")
}

// Before there were other placeholders, these commands had the item in {} or appended. They keep their meaning and fingerprint.
var lookAlikes = []string{
	`docker  inspect  -f  {{.}}`, `tool  {{range .}}{{.}}{{end}}  {{#}}  {{/}}  {{1}}  {{=< >=}}`,
	`perl  -pe  s{/}{_}g`, `perl  -pes{/}{.}`, `perl  -ne  print for split m{/}; s {a{2}} {/}; tr{.}{/}; $h{1}; ${.}; q{#}`,
	`rename  s{/}{.}`, `./tool  s{/}{_}g`, `./tool  s{_}{/}`, `env  A=1  perl  -e  y{/}{#}`, `ssh  h  perl -pe 's{/}{_}'`,
	`grep  -E  a{1}`, `grep  -E  /{2}`, `./find  [0-9]{1}  \d{1}  (ab){1}  x{2}  ^.{1}$  a{1,2}`, `sed  -E  s/ {1}/{3}/`,
	`git  show  HEAD@{1}`, `./tool  stash@{1}  {0} {1}  {0}  ${1}  ${#}`, `python3  -c  print("{1}{..}".format(*x))`,
	`awk  {print}`, `jq  {id}`, `curl  -w  %{http_code}  -d  {"a":1}`, `kubectl  get  -o  jsonpath={..}`, `echo  {a,b}  {name}  f({...})  {%Y}  {:3}`,
	`fd  -x  mv  {.}  {/}`, `nice  parallel  echo  {.}  {1}  {+/}  {= 1 =}  ::::`,
	`sh  -c  echo ${#} ${1} {} "$1"  sh`, `sh  -c  ls "$1" | parallel mv {} {.}  sh`, `sh  -c  perl -pe 's{/}{_}' "$1" | grep -E "a{1}| {2}"  sh`,
	`sh  -c  gzip "$0"`, `sh  -c  cp "$0" "$1"  {}  dest`, `sh  -c  echo "$1"  {}  {}`, `sh  -c  echo "$1"  job-{}  {}`, `sh  -c  true`,
	`sh  -c  awk '{print $1}' "$0"`, `sh  -c  echo "$(awk '{print $1}' "$0")" \$1 # $1`, `sh  -c  f() { echo "$1"; }; f "$0"`,
	`sh  -c  set -- $0; echo $1`, `sh  -c  cmd "$0" "$@" ${1:-x}`, `sh  -c  echo $IDEM_RUN_KEY $1  {}  x`, `fish  -c  echo $argv $1`,
}

func TestLookAlikes(t *testing.T) {
	for _, command := range lookAlikes {
		given := split(command)
		at := shellScript(given)
		if at >= 0 && strings.Contains(given[at], "{}") {
			given = append(given, "{}")
		}
		wantArgs := given
		if !strings.Contains(command, "{}") {
			wantArgs = append(slices.Clone(given), "{}")
		}
		want := slices.Clone(wantArgs)
		for i := range want {
			if i != at {
				want[i] = strings.ReplaceAll(want[i], "{}", "d/a.txt")
			}
		}
		t.Run(command, func(t *testing.T) {
			args, template, err := (&Parser{Lists: 1}).Command(given)
			require.NoError(t, err)
			require.Equal(t, wantArgs, args)
			require.Equal(t, want, template.Expand([]string{"d/a.txt"}, 7, 2))
		})
	}
}

func TestRejected(t *testing.T) {
	for _, c := range []struct {
		lists    int
		problem  string
		commands []string
	}{
		{1, "is not supported", []string{
			`mv  {}  {= s/a{2}/b/ =}`, `mv  {}  {1=uc=}.md`, `mv  {}  {=  uc  =}`, `mv  {}  {+/}/x`, `mv  {}  x.{+.}`, `mv  {}  {..}.md`, `mv  {}  out/{/..}`,
			`mv  {}  {0#}.png`, `mv  {}  {%.txt}.md`, `mv  {}  {/a/b}`, `mv  {}  {#in/}`, `mv  {}  {%.}.md`, `mv  {}  {:}`, `mv  {}  {^.gz}`,
			`mv  {}  --target-directory={+/}`, `mv  {}  my files/{..}`, `ssh  h  mv {} {..}`, `sh  -c  mv "$1" {..}  sh  {}`,
		}},
		{1, "not replaced in the script", []string{`sh  -c  mv "$1" {.}.md  sh  {}`, `bash  -ec  mv "$1" "{/}"  sh`, `sh  -c  rm {1}`, `sh  -c  rm '{.}'`}},
		{1, "another placeholder with -I", []string{
			`sh  -c  tr -d '{.}' <"$1"  sh  {}`, `sh  -c  cp "$1" {}.bak  sh  {}`, `sh  -c  cp "$1" out/{}  sh  {}`,
			`sh  -c  find "$1" -exec rm {} +  sh  {}`, `sh  -c  ls "$1" | parallel rm {}  sh  {}`,
		}},
		{0, "into a file", []string{`sh  -c  cp "$1" {#}.bak  sh  {name}`}},
		{1, "as code", []string{`sh  -c  echo {}`, `sh  -c`}},
		{1, "uses no shell", []string{`gzip -9 {}`, `touch {.}.md`}},
		{1, "as $0", []string{
			`sh  -c  rm -r "out/$1"  {}`, `sh  -c  rm -r "out/${1}"`, `env  bash  -c  rm "$@"`, `sh  -c  echo "it's $1"`, `sh  -c  mv "$1" "$2"  {}  {.}`,
			`sh  -c  rm ${1:-x}`, `sh  -c  for f; do rm "$f"; done`, `sh  -c  f() { rm "$1"; }; f "$1"`, `sh  -c  echo "$0: $1"`, `sh  -c  cp "$1" x  {}  y`,
		}},
		{2, "as $0", []string{`sh  -c  echo "$1"`, `sh  -c  echo "$@"  {1}  {2}`}},
		{0, "as $0", []string{`sh  -c  send "$1"  {email}  {name}`}},
		{0, "does not specify a column", []string{`send  {}`, `send  {id}  {.}.md`}},
		{0, "no argument", []string{`send`, `sh  -c  send {email}`}},
	} {
		for _, command := range c.commands {
			t.Run(command, func(t *testing.T) {
				p := Parser{Lists: c.lists}
				_, _, err := p.Command(split(command))
				require.ErrorContains(t, cmp.Or(err, p.InScript), c.problem)
			})
		}
	}
}

func TestPastes(t *testing.T) {
	const shell, other = " shell", " other"
	for command, want := range map[string]string{
		`flock  -w  5  lock  -c  cat {}`: "flock" + shell, `su  -  bob  -c  cat {} {.}`: "su" + shell, `sudo  su  --command=cat {}`: "su" + shell,
		`ssh  -p  22  host  cat`: "ssh" + shell, `timeout  5  ssh  host  sh  -c  'cat "$1"'  sh  {}`: "ssh" + shell, `flock  lock  ssh  h  cat  {}`: "ssh" + shell,
		`python3.12  -uc  open("{}")`: "python3.12" + other, `awk  -F  ,  /{}/  f`: "awk" + other, `psql  db  -c  select {}`: "psql" + other,
		`ssh  h  psql -c 'select {}'`: "ssh" + other,

		`flock  lock  gzip  -c  {}`: "", `ssh  -i  {}.pem  {}  uptime`: "", `su  -c  id  {}`: "", `python3  job.py  -c  {}`: "", `python3  -c  pass  {}`: "",
		`awk  -v  x={}  {print x}`: "", `jq  --arg  x  {}  .a`: "", `awk  -f  job.awk  {}`: "", `cp  ssh  a  {}`: "", `ssh  host  echo  {#}`: "",
	} {
		p := Parser{Lists: 1}
		_, _, err := p.Command(split(command))
		require.NoError(t, cmp.Or(err, p.Split), command)
		got := ""
		for _, paste := range p.Pastes {
			got = paste.Program + map[bool]string{true: shell, false: other}[paste.Shell]
		}
		require.Equal(t, want, got, command)
		require.Equal(t, strings.HasSuffix(want, other), len(p.Warnings) > 0, command)
	}
}

func TestScriptsBehindSSH(t *testing.T) {
	const plain = `ssh HOST 'COMMAND {}'`
	for command, advice := range map[string]string{
		`ssh  h  sh  -c  gzip {}`: plain, `ssh  h  sh  -c  gzip "$1"  sh  {}`: plain, `ssh  h  sh  -c  gzip "$1"  {}`: plain,
		`ssh  h  sh  -c  "gzip $1"  sh  {}`: plain, `ssh  h  sh  -c  'gzip "$1"'  {}`: plain, `ssh  h  sh  -c  'gzip {}'`: plain,
		`ssh  h  sh  -c`: plain, `ssh  {}  sh  -c  cd x;make`: plain, `timeout  5  ssh  h  sudo  sh  -c  gzip "$1"  sh`: plain,
		`ssh  h  bash  -e  -o  pipefail  -c  a {} | b`: `ssh HOST "bash -e -o pipefail -c 'COMMAND {}'"`,

		`ssh  h  gzip {}`: "", `ssh  h  bash -e -o pipefail -c 'a {} | b'`: "", `ssh  h  sh  -c  'gzip "$1"'  sh  {}`: "",
		`ssh  {}  bash  -lc  uptime`: "", `ssh  {}  sh  -c  "cd $HOME; make"`: "", `ssh  h  sh  job.sh  {}`: "",
		`sh  -c  ssh h gzip "$1"  sh  {}`: "", `ssh  h  f={}; gzip "${f%.tar.gz}"`: "",
	} {
		p := Parser{Lists: 1}
		_, _, err := p.Command(split(command))
		if err = cmp.Or(p.Split, err, p.InScript); advice == "" {
			require.NoError(t, err, command)
			continue
		}
		var rejected *Error
		require.ErrorAs(t, err, &rejected, command)
		require.Equal(t, advice, rejected.Try, command)
	}
}

func TestAdviceForPipes(t *testing.T) {
	const shell = "bash -e -o pipefail -c"
	for _, command := range []string{`dump {} | gzip`, `cat  {}  |  gzip`} {
		_, _, err := (&Parser{Lists: 1}).Command(split(command))
		var rejected *Error
		require.ErrorAs(t, err, &rejected, command)
		require.Contains(t, rejected.Try, shell, command)
	}
	p := Parser{Lists: 1}
	_, _, err := p.Command(split(`dump  {}  |  gzip`))
	require.NoError(t, err)
	require.Len(t, p.Warnings, 1)
	require.Contains(t, p.Warnings[0], shell)
}

// Whatever else a command contains, {} outside a script is replaced.
func FuzzCommand(f *testing.F) {
	for _, command := range lookAlikes {
		f.Add(command, uint8(1))
	}
	f.Fuzz(func(t *testing.T, command string, lists uint8) {
		p := Parser{Lists: int(lists % 3)}
		args, template, err := p.Command(split(command))
		if err != nil {
			return
		}
		got := template.Expand(slices.Repeat([]string{"x"}, max(p.Lists, len(p.Columns))), 1, 1)
		for i, arg := range got {
			require.False(t, p.Lists == 1 && i != shellScript(args) && strings.Contains(arg, "{}"), arg)
		}
	})
}
