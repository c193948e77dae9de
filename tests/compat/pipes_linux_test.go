package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Each script calls idemctl as $0. What one release records, the other must replay.
func TestNewestReleaseReplaysPipes(t *testing.T) {
	released, current := buildNewestRelease(t), buildTree(t, "../..")
	const (
		run  = `"$0" run --key k `
		work = ` -- sh -c 'echo k >>ran; wc -l'`
	)
	for name, script := range map[string]string{
		"one input":                 "seq 3 | " + run + "--input /dev/stdin" + work,
		"two names of a descriptor": "seq 3 | " + run + "--input /dev/stdin --input /dev/fd/0" + work,
		"two descriptors":           "seq 3 | " + run + "--input /dev/stdin --input /dev/fd/5" + work + " 5<&0",
		"three names":               "seq 3 | " + run + "--input /dev/stdin --input /dev/fd/5 --input /proc/self/fd/5" + work + " 5<&0",
		"two pipes":                 "seq 3 | " + run + "--input /dev/stdin --input /dev/fd/5" + work + " 5< <(seq 4)",
		"named pipe":                "rm -f p; mkfifo p; seq 3 >p & " + run + "--input p" + work,
		"shared pipe": "seq 99999 | { " + run + `-- sh -c 'echo k >>ran; until [ -e read ]; do sleep 0.02; done; wc -l' <&0 &
			until [ -e ran ]; do sleep 0.02; done; now=$(date); : >read; wait $!; }`,
	} {
		t.Run(name, func(t *testing.T) {
			for _, order := range [][]string{{released, current}, {current, released}} {
				f := sharedFile{t, t.TempDir()}
				for _, idemctl := range order {
					out, err := f.command("bash", "-o", "pipefail", "-c", script, idemctl).CombinedOutput()
					require.NoError(t, err, "%s", out)
				}
				f.ranOnce("k")
			}
		})
	}
}
