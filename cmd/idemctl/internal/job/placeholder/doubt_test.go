package placeholder

import (
	"cmp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/doubt"
)

// commandLines are ordinary commands, by where they put the item.
var commandLines = map[string][]string{
	"argument": {
		`nice  rsync  -a  -e  ssh  --exclude  .cache  {}  nas:backup/`,
		`ionice  -c3  nice  -n  19  rsync  -ae  ssh  a  {}  nas:`,
		`timeout  -s  KILL  1.5h  rsync  --rsh  ssh  a  {}  nas:`,
		`flock  -w  5  lock  rsync  -e  ssh  a  {}  nas:`,
		`sudo  -u  backup  rsync  -e  ssh  --rsync-path=sudo rsync  a  {}  nas:`,
		`env  LANG=C  rsync  -a  /etc/ssh  /etc/hosts  {}  copy/`,
		`sshpass  -e  rsync  -e  ssh  a  {}  nas:`,
		`docker  exec  app  rsync  -a  -e  ssh  a  {}  nas:`,
		`nice  scp  -S  ssh  a  {}  nas:`,
		`sudo  scp  -r  /etc/ssh  a  {}  nas:`,
		`sshpass  -f  pw  scp  {}  nas:`,
		`rsync  -e  ssh  a  {}  nas:`,
		`sudo  -u  node  ./tool  -e  {}`,
		`sudo  -Hu  mysql  cp  -a  a  -e  {}`,
		`sudo  --user  watch  gzip  {}`,
		`doas  -u  watch  gzip  {}`,
		`runuser  -u  watch  --  gzip  {}`,
		`flock  /run/lock/watch  gzip  {}`,
		`psql  -Uetlsvc  {}`,
		`psql  -At  -fsync_{}.sql`,
		`psql  -v  name={}  -Xf  job.sql`,
		`mysql  -Dsales_{}  -Ne  SELECT 1`,
		`perl  -Mautodie  {}`,
		`perl  -CSD  -Tne  print  {}`,
		`python3  -Bc  pass  {}`,
		`python3  -I  job.py  -c  {}`,
		`sudo  sh  -c  gzip "$1"  sh  {}`,
		`sshpass  -e  ssh  {}  uptime`,
		`pwsh  -File  job.ps1  -Src  {}`,
		`flock  lock  gzip  -c  {}`,
	},
	"quoted": {
		`ssh  nas  gzip -- '{}'`,
		`ssh  nas  gzip  '{}'`,
		`ssh  nas  --  gzip  '{}'`,
		`ssh  -p  22  nas  mv '{}' done/'{/.}'.bak`,
		`ssh  nas  cd /srv && cp -a '{}' '{}'.bak 2>&1 | tee -a log`,
		`ssh  nas  test -e '{}' || mkdir -p '{}'`,
		`ssh  nas  sudo -u www nice -n 5 rm '{}'`,
		`ssh  nas  /bin/cat <'{}' >>all`,
		`ssh  -J  gate  nas  gzip '{}'`,
		`timeout  5  ssh  nas  gzip '{}'`,
		`sshpass  -p  git  ssh  nas  gzip '{}'`,
		`sudo  -u  git  ssh  nas  gzip '{}'`,
		`su  -  bob  -c  gzip '{}'`,
		`sudo  su  --command=gzip '{}'  bob`,
		`flock  lock  -c  cat '{}' >>all`,
		`flock  lock  ssh  nas  gzip '{}'`,
		`psql  -c  DELETE FROM t WHERE name = '{}'`,
		`psql  -Atc  INSERT INTO t VALUES ('{}', 1)`,
		`psql  -c  BEGIN; COPY t FROM '{}'; COMMIT;`,
		`sudo  -u  postgres  psql  --command=select lower(a) from t where b in ('{}')`,
		`docker  exec  db  psql  -c  SELECT * FROM t WHERE name = '{}'`,
		`mysql  -BNe  UPDATE t SET a = 1 WHERE name = '{}'`,
		`mariadb  -eSELECT '{}'`,
		`sqlite3  a.db  INSERT INTO t VALUES ('{}')`,
		`duckdb  -c  SELECT count(*) FROM '{}'`,
	},
	"code": {
		`ssh  nas  tar -xf a.tar --to-command='{}'`,
		`ssh  nas  tar cIf '{}' a.tar b`,
		`ssh  nas  zip -TT '{}' a.zip b`,
		`ssh  nas  sort --compress-program='{}' a`,
		`ssh  nas  env -S'{}' ls`,
		`ssh  nas  ./sync '{}'`,
		`ssh  nas  /opt/app/bin/sync '{}'`,
		`psql  -c  SELECT * FROM crosstab (('{}'))`,
		`psql  -c  CALL run_sql('{}')`,
		`psql  -c  WITH s AS (SELECT '{}' AS q) SELECT query_to_xml(q, true, true, q) FROM s`,
		`psql  -c  SELECT f/**/('{}')`,
		`sudo  scp  -rO  -S  ssh  a  nas:/d/{}`,
		`ssh  nas  gzip {}`,
		`ssh  nas  gzip "{}"`,
		`ssh  nas  gzip '/srv/{}'`,
		`ssh  nas  gzip ''{}''`,
		`ssh  nas  mv '{}' {}.bak`,
		`ssh  nas  echo 'a '{}' b'`,
		`ssh  nas  echo "'{}'"`,
		`ssh  nas  echo \'{}\'`,
		`ssh  nas  f='{}'; rm $f`,
		`ssh  nas  rm $(echo '{}')`,
		"ssh  nas  rm `echo '{}'`",
		`ssh  nas  '{}'`,
		`ssh  nas  eval gzip '{}'`,
		`ssh  nas  echo '{}' | xargs rm`,
		`ssh  nas  echo rm '{}'|sh`,
		`ssh  nas  echo rm '{}' | at now`,
		"ssh  nas  cd /srv\nwatch ls '{}'",
		`ssh  nas  bash -c 'gzip {}'`,
		`ssh  nas  bash -c '{}'`,
		`ssh  nas  bash -c "gzip '{}'"`,
		`ssh  nas  sudo su -c '{}'`,
		`ssh  nas  flock lock -c '{}'`,
		`ssh  nas  psql -c '{}'`,
		`ssh  nas  python3 -c '{}'`,
		`ssh  nas  tmux new -d '{}'`,
		`ssh  nas  ./on-all-hosts rm '{}'`,
		`ssh  nas  scp a other:'{}'`,
		`ssh  gate  ssh nas gzip '{}'`,
		`ssh  gate  ssh  nas  gzip '{}'`,
		`ssh  gate  ssh nas "gzip '{}'"`,
		`ssh  gate  cd /;/usr/bin/ssh nas gzip '{}'`,
		`ssh  gate  timeout 5 sshpass -e ssh nas gzip '{}'`,
		`nice  autossh  gate  ssh  nas  gzip '{}'`,
		`sudo  adb  shell  su  -c  rm '{}'`,
		`su  bob  -c  ssh nas gzip '{}'`,
		`su  -Pc  gzip {}  bob`,
		`flock  lock  -c  ssh nas gzip '{}'`,
		`watch  ls '{}'`,
		`sshpass  -e  ssh  nas  gzip {}`,
		`sshpass  -f  secrets/rsync  ssh  nas  gzip {}`,
		`sudo  -iu  git  ssh  nas  gzip {}`,
		`sudo  -uubuntu  ssh  nas  gzip {}`,
		`sudo  -g  git  -u  rsync  ssh  nas  gzip {}`,
		`flock  /run/lock/rsync  ssh  nas  gzip {}`,
		`env  COPY=/usr/bin/rsync  ssh  nas  gzip {}`,
		`env  --chdir  /srv/rsync  ssh  nas  gzip {}`,
		`docker  exec  rsync  sshpass  -e  ssh  nas  gzip {}`,
		`kubectl  exec  rsync  --  psql  -c  SELECT {}`,
		`nice  rsync  -e  ssh  a  --rsync-path=mkdir -p {} && rsync  nas:`,
		`nice  rsync  --old-args  -e  ssh  a  nas:{}`,
		`nice  scp  -O  -S  ssh  a  nas:{}`,
		`psql  -Atc  DELETE FROM t WHERE id IN ({})`,
		`psql  -tAc  SELECT {}`,
		`psql  -Uetlsvc  -c  SELECT {}`,
		`psql  -dpublic  -c  SELECT {}`,
		`psql  -c  SELECT 'a', '{}'`,
		`psql  -c  SELECT "{}"`,
		`psql  -c  DO $$ BEGIN PERFORM '{}'; END $$`,
		`psql  -c  \! gzip '{}'`,
		`psql  -c  COPY t TO PROGRAM '{}'`,
		`psql  -c  SELECT dblink_exec('{}')`,
		`mysql  -Ne  SELECT {}`,
		`mysql  -ualice  -Dsample  -e  SELECT {}`,
		`mysql  -e  SELECT 1; system ssh nas rm '{}'`,
		`mysql  -e  PREPARE s FROM '{}'`,
		`sqlite3  a.db  .shell gzip '{}'`,
		`python3  -Bc  print('{}')`,
		`perl  -Mautodie  -e  unlink '{}'`,
		`perl  -Tle  print '{}'`,
		`ruby  -rdate  -e  puts '{}'`,
		`node  -e  console.log('{}')`,
		`pwsh  -NonInteractive  -Command  rm '{}'`,
		`awk  /{}/  f`,
	},
}

func TestValuesInCommandLines(t *testing.T) {
	harmlessInQuotes := []string{"My Photos", "Invoice (1).pdf"}
	others := []string{"", "O'Brien x", `a\`, "$x", "a;b", "a\nb", `"`, "--to-command=rm x"}
	held := map[string][]string{"quoted": others, "code": slices.Concat(harmlessInQuotes, others)}
	for place, commands := range commandLines {
		for _, command := range commands {
			t.Run(command, func(t *testing.T) {
				p := Parser{Lists: 1}
				_, _, err := p.Command(split(command))
				require.NoError(t, cmp.Or(err, p.Split, p.InScript))
				for _, value := range slices.Concat([]string{"a.pdf"}, held["code"]) {
					doubted := slices.ContainsFunc(p.Pastes, func(p Paste) bool {
						return doubt.OfCode(1, value, p.Program, p.Shell, p.Quoted) != nil
					})
					require.Equal(t, slices.Contains(held[place], value), doubted, "%q", value)
				}
			})
		}
	}
}

func TestQuotesAroundOtherPlaceholders(t *testing.T) {
	for _, c := range []struct {
		parser  Parser
		command string
		quoted  bool
	}{
		{Parser{}, `psql  -c  INSERT INTO t VALUES ('{id}', '{name}')`, true},
		{Parser{Lists: 1, Only: "%"}, `ssh  nas  gzip '%'`, true},
		{Parser{Lists: 2}, `ssh  nas  mv '{1}' '{2}'.{#}`, true},
		{Parser{Lists: 2}, `flock  lock  -c  gzip '{}'`, false},
	} {
		_, _, err := c.parser.Command(split(c.command))
		require.NoError(t, err, c.command)
		require.NotEmpty(t, c.parser.Pastes, c.command)
		for _, paste := range c.parser.Pastes {
			require.Equal(t, c.quoted, paste.Quoted, c.command)
		}
	}
}

// A stored job keeps its meaning, although more of its arguments are known to be code.
func TestFindingCodeKeepsPlaceholders(t *testing.T) {
	for command, want := range map[string]string{
		`psql  -Atc  SELECT f({1})`:        `psql  -Atc  SELECT f(a)`,
		`sshpass  -e  ssh  nas  rm x-{1}`:  `sshpass  -e  ssh  nas  rm x-a`,
		`sudo  -u  git  ./tool  x{1}`:      `sudo  -u  git  ./tool  x{1}  a`,
		`nice  rsync  -e  ssh  b  nas:{1}`: `nice  rsync  -e  ssh  b  nas:{1}  a`,
	} {
		_, template, err := (&Parser{Lists: 1}).Command(split(command))
		require.NoError(t, err, command)
		require.Equal(t, split(want), template.Expand([]string{"a"}, 1, 1))
	}
}
