package placeholder

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOperators(t *testing.T) {
	for want, commands := range map[string][]string{
		"error": {`rm {} && touch {}.done`, `sudo rm -f lock ; touch {}`, `uniq {} >{}.u`, `cat {} | wc`, `gzip {} 2>/dev/null`, `wc -l < {}`},
		"warning": {
			`echo {} > {}.out`, `./job {} 2>&1`, `./job 2>/dev/null`, `grep x {} | wc`, `git -C {} status -s >>log`, `timeout 5 ./job {} || true`,
			`rm >{}.u`, `echo a && echo b`,
		},
		"": {
			`find {} -exec cmd ;`, `test {} > b`, `expr {} | 1`, `ssh host cmd | cmd {#}`, `cut -f 1 -d |`, `grep >`, `grep -c >chr1 {}`, `tr x &`,
			`parallel echo {} > x ::: a`, `echo <{}> >=1 a>b 9x9>`, `sh -c true sh {} >`, `cp {} ./>x`,
		},
	} {
		for _, command := range commands {
			p := Parser{Lists: 1}
			_, _, err := p.Command(strings.Fields(command))
			if want == "error" {
				var e *Error
				require.ErrorAs(t, err, &e, command)
				require.Contains(t, e.Try, "sh -c", command)
				continue
			}
			require.NoError(t, err, command)
			require.Equal(t, want == "warning", strings.Contains(strings.Join(p.Warnings, "\n"), "sh -c"), command)
		}
	}
}

func TestInlineList(t *testing.T) {
	for _, command := range []string{`echo ::: a b`, `echo {} :::: list`, `echo {1} ::: a :::+ b`, `echo :::+ a`} {
		require.Error(t, InlineList(strings.Fields(command)), command)
	}
	for _, command := range []string{`grep :::`, `grep ::: {}`, `nice parallel echo {} ::: a`, `ssh {} parallel echo ::: a`, `echo a:::b c`} {
		require.NoError(t, InlineList(strings.Fields(command)), command)
	}
}

func TestSplitNames(t *testing.T) {
	for _, command := range []string{`echo {id} {first name}`, `echo {first name}`, `cp {id} out/{date of birth}.txt`} {
		_, _, err := new(Parser).Command(strings.Fields(command))
		require.ErrorContains(t, err, "quote it", command)
	}
	for _, command := range []string{`echo  {first name}`, `echo  {id}  {  a  }`, `echo  {id}  {"a":  1}`} {
		_, _, err := new(Parser).Command(split(command))
		require.NoError(t, err, command)
	}
	_, err := new(Parser).Key("{first")
	require.ErrorContains(t, err, "quote it")
}
