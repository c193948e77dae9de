package tests

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

func TestEachExpandsAsParallel(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	needs.Programs(t, "parallel")
	lists := map[string][]string{
		"paths": {
			"a.txt", ".bashrc", "d.x/f", "d/.h", "d/", "/", "//", "/a", "a//b", "a/b//", ".", "..", "a.", "a.tar.gz", "./x", "../y.z/", "///a///b///", "a/.",
			" a b.c d ", `it's "$(x)";*.\`, "-n", "{}.{.}", "目录/文件.名",
		},
		"left":  {"a.x", "a:b", "a"},
		"right": {"d/c.y", "b:c", "c"},
	}
	for name, c := range map[string]struct{ flags, args string }{
		"one list":     {"-a paths", "{} {.} {/} {//} {/.} {#} {%} out/{/.}-{#}.md"},
		"NUL":          {"-0 -a paths0", "{} {.} {/} {//} {/.}"},
		"appended":     {"-a paths", "x"},
		"only numbers": {"-a left", "{#}"},
		"position":     {"-a paths", "{1} {1.} {1/} {1//} {1/.} x{-1}"},
		"two lists":    {"-a left -a paths", "{2} {1} {1.} {2/} {2//} {2/.} {-1} {-2.} {1}@{2} {#}"},
		"all values":   {"-a left -a right", "{} {.} {/} x{}y"},
		"three lists":  {"-a left -a right -a left", "x"},
		"tagged":       {"--tag -a left -a right", "{2}"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			for name, list := range lists {
				require.NoError(t, os.WriteFile(filepath.Join(s.dir, name), []byte(strings.Join(list, "\n")+"\n"), 0o600))
				require.NoError(t, os.WriteFile(filepath.Join(s.dir, name+"0"), []byte(strings.Join(list, "\x00")+"\x00"), 0o600))
			}
			flags, command := strings.Fields("-j 1 "+c.flags), strings.Fields(`printf [%s]\n `+c.args)
			parallel := exec.Command("parallel", slices.Concat([]string{"--plain", "--quote", "--keep-order"}, flags, command)...)
			parallel.Dir, parallel.Env = s.dir, append(os.Environ(), "HOME="+s.dir, "PARALLEL_SHELL=/bin/sh", "LC_ALL=C")
			want, err := parallel.Output()
			require.NoError(t, err)
			require.NotEmpty(t, want)

			code, out, errOut := s.run(slices.Concat([]string{"each", "--scope", "s", "--as-is", "space"}, flags, []string{"--"}, command)...)
			require.Zero(t, code, errOut)
			require.Equal(t, string(want), out)
		})
	}
}
