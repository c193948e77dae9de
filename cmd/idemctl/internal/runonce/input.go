package runonce

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

const (
	// maxPartName is the longest name of a part of a fingerprint.
	maxPartName = 64
	// argvPart names the part that holds the arguments.
	argvPart = "argv"
)

// input is what must be the same in repeats: the arguments, the content of the
// files, the values of the variables. The parts' names are what a mismatch
// names.
func (r *onceRun) input() (idem.Parts, error) {
	parts := argvInput(r.argv)
	for _, path := range sortedSet(r.flags.inputs) {
		if err := rejectNamedPipe(path, r.argv); err != nil {
			return nil, err
		}
		part, err := inputPart(r.app, path)
		if err != nil {
			return nil, err
		}
		parts = append(parts, part)
	}
	for _, name := range sortedSet(r.flags.envs) {
		if name == "" || strings.ContainsAny(name, "=\x00") {
			return nil, app.Usage("invalid --env %q: it is not the name of a variable", name)
		}
		parts = append(parts, idem.Part{Name: partName("env ", name), Data: envValue(name)})
	}
	return parts, nil
}

// argvInput is the input of a command that has only arguments.
func argvInput(argv []string) idem.Parts { return idem.Parts{{Name: argvPart, Data: joinArgs(argv)}} }

// inputPart hashes one --input.
func inputPart(a *app.App, path string) (idem.Part, error) {
	sum, err := inputSum(a, path)
	if err != nil {
		return idem.Part{}, fmt.Errorf("input: %w", err)
	}
	return idem.Part{Name: inputName(path), Data: sum}, nil
}

func inputName(path string) string { return partName("input ", path) }

func sortedSet(names []string) []string {
	names = slices.Clone(names)
	slices.Sort(names)
	return slices.Compact(names)
}

// joinArgs keeps the borders between the arguments.
func joinArgs(args []string) []byte {
	var b []byte
	for _, arg := range args {
		b = binary.BigEndian.AppendUint64(b, uint64(len(arg)))
		b = append(b, arg...)
	}
	return b
}

func fileSum(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	h := sha256.New()
	if err := copyInput(h, f); err != nil {
		return nil, err
	}
	return h.Sum(nil), nil
}

// envValue tells a variable that is empty from one that is not set.
func envValue(name string) []byte {
	value, set := os.LookupEnv(name)
	if !set {
		return []byte{0}
	}
	return append([]byte{1}, value...)
}

// partName shortens a long name to its end, which says most of a path, and adds
// a hash that keeps it apart from others with the same end.
func partName(kind, name string) string {
	if len(kind)+len(name) <= maxPartName {
		return kind + name
	}
	sum := sha256.Sum256([]byte(name))
	hash := "…#" + hex.EncodeToString(sum[:8])
	end := name[len(name)-(maxPartName-len(kind)-len(hash)):]
	return kind + strings.ToValidUTF8(end, "") + hash
}
