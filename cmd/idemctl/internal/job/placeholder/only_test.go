package placeholder

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnly(t *testing.T) {
	for _, c := range []struct{ only, command, want string }{
		{"{}", `sed  {/foo/d}  {.}  {1}  {#}  {=  =}  {}.bak`, `sed  {/foo/d}  {.}  {1}  {#}  {=  =}  a.txt.bak`},
		{"{}", `echo  {.}`, `echo  {.}  a.txt`},
		{"%", `find  %  -exec  cp  {}  %/%  ;`, `find  a.txt  -exec  cp  {}  a.txt/a.txt  ;`},
		{"{1}", `echo  {}  a{1}`, `echo  {}  aa.txt`},
		{"%", `sh  -c  printf %s "$1" {.}  sh  %`, `sh  -c  printf %s "$1" {.}  sh  a.txt`},
	} {
		_, template, err := (&Parser{Lists: 1, Only: c.only}).Command(split(c.command))
		require.NoError(t, err, c.command)
		require.Equal(t, split(c.want), template.Expand([]string{"a.txt"}, 7, 2))
	}
}

func TestMissingPositionIsText(t *testing.T) {
	for command, want := range map[string]string{
		`mv  {1}  {2}`: `mv  a  {2}`, `mv  {}  out/{2}`: `mv  a  out/{2}`, `mv  {}  x{2.}`: `mv  a  x{2.}`, `mv  {-2}`: `mv  {-2}  a`,
		`sh  -c  echo {2.} "$1"  sh`: `sh  -c  echo {2.} "$1"  sh  a`,
	} {
		p := Parser{Lists: 1}
		_, template, err := p.Command(split(command))
		require.NoError(t, err, command)
		require.Equal(t, split(want), template.Expand([]string{"a"}, 1, 1))
		require.Len(t, p.Warnings, 1, command)
		require.Regexp(t, `no list for.*-I \{\}`, p.Warnings[0])
	}
}

// Stores hold digests of these texts.
func TestMeaningIsStable(t *testing.T) {
	for _, c := range []struct {
		parser        Parser
		command, want string
	}{
		{Parser{Lists: 1}, `a  x{}`, "a\x00;x\x00{}\x00;"},
		{Parser{Lists: 1}, `a  {-1.}{#}`, "a\x00;\x00{.}\x00{#}\x00;"},
		{Parser{Lists: 1, Only: "%"}, `a  x%  {}`, "a\x00;x\x00{}\x00;{}\x00;"},
		{Parser{Lists: 2}, `a  {-1}  {}`, "a\x00;\x00{2}\x00;\x00{}\x00;"},
		{Parser{}, `a  {id}`, "a\x00;\x00{id}\x00;"},
	} {
		_, template, err := c.parser.Command(split(c.command))
		require.NoError(t, err)
		require.Equal(t, c.want, template.Meaning(c.parser.Lists))
	}
}
