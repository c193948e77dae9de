package app

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/idembolt/idem/internal/human"
)

// DefaultRetention is how long results answer repeats if nothing else is said.
const DefaultRetention = 24 * time.Hour

// flagError is what a flag of ours says about its value. It names the flag, so
// it is printed without what the library of flags puts around it.
type flagError struct{ text string }

// WrongValue is the error of a flag that names itself.
func WrongValue(format string, args ...any) error { return &flagError{fmt.Sprintf(format, args...)} }

func (e *flagError) Error() string { return e.text }

// WrongFlag is the error for flags that cannot be read.
func WrongFlag(cmd *cobra.Command, err error) error {
	if cmd.HasSubCommands() && cmd.Flags().NArg() > 0 { // the flag may be right for the command that was meant
		return UnknownCommand(cmd, cmd.Flags().Args())
	}
	try := cmd.CommandPath() + " --help"
	var unknown *pflag.NotExistError
	var own *flagError
	var number *strconv.NumError
	switch {
	case errors.As(err, &unknown):
		try = cmp.Or(meantFlag(cmd, unknown.GetSpecifiedName()), try)
	case errors.As(err, &own):
		err = own
	case errors.As(err, &number): // it names functions of Go
		err = errors.New(strings.TrimSuffix(err.Error(), ": "+number.Error()))
	}
	return Fail(ExitUsage, try, "%w", err)
}

// flag is a flag that is read and written in a way of its own.
type flag[T any] struct {
	value *T
	kind  string // as the help names it
	parse func(string) (T, error)
	write func(T) string
}

func (f flag[T]) Set(text string) error {
	value, err := f.parse(text)
	if err == nil {
		*f.value = value
	}
	return err
}

func (f flag[T]) String() string { return f.write(*f.value) }

func (f flag[T]) Type() string { return f.kind }

// NewTextFlag is a flag that may be left out but not be empty, which is what a script's variable is when something went wrong.
// name is that of the flag.
func NewTextFlag(name string, value *string) pflag.Value {
	parse := func(text string) (string, error) {
		if text == "" {
			return "", WrongValue("--%s is empty", name)
		}
		return text, nil
	}
	return flag[string]{value, "string", parse, func(text string) string { return text }}
}

// NewCountFlag is a flag for a whole number from 0.
func NewCountFlag(name string, value *int, initial int) pflag.Value {
	*value = initial
	return flag[int]{value, "int", func(text string) (int, error) {
		n, err := strconv.Atoi(text)
		if err != nil || n < 0 {
			return 0, WrongValue("--%s: %q is not a non-negative integer", name, text)
		}
		return n, nil
	}, strconv.Itoa}
}

// NewDurationFlag is a flag for a duration that is not negative.
func NewDurationFlag(value *time.Duration, initial time.Duration) pflag.Value {
	*value = initial
	parse := func(text string) (time.Duration, error) {
		d, err := human.ParseDuration(text)
		if err == nil && d < 0 {
			err = fmt.Errorf("invalid duration %q: it is negative", text)
		}
		return d, err
	}
	return flag[time.Duration]{value, "DURATION", parse, func(d time.Duration) string { return strings.TrimPrefix(d.String(), "0s") }}
}

// NewCutoffFlag is a flag for a duration or a date, which is in local time unless it has an offset.
func NewCutoffFlag(value *human.Cutoff) pflag.Value {
	parse := func(text string) (human.Cutoff, error) { return human.ParseCutoff(text, time.Local) }
	return flag[human.Cutoff]{value, "DURATION", parse, human.Cutoff.String}
}

// NewSizeFlag is a flag for a number of bytes: 4096, 64KiB, 1MiB, 1GiB.
func NewSizeFlag(value *int64, initial int64) pflag.Value {
	*value = initial
	return flag[int64]{value, "SIZE", human.ParseSize, func(n int64) string { return strconv.FormatInt(n>>20, 10) + "MiB" }}
}

// AddChoice adds a flag for one of some words, and completes them.
func AddChoice(cmd *cobra.Command, name string, value *string, initial, usage string, words ...string) {
	*value = initial
	parse := func(text string) (string, error) {
		if text == "" {
			return "", WrongValue("--%s is empty", name)
		}
		text, known := human.MatchWord(text, words...)
		if !known {
			return "", WrongValue("--%s: %q is unknown: use %s", name, text, strings.Join(words, ", "))
		}
		return text, nil
	}
	cmd.Flags().Var(flag[string]{value, "string", parse, func(text string) string { return text }}, name, usage)
	_ = cmd.RegisterFlagCompletionFunc(name, cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp))
}

// AddList adds a repeatable flag for comma-separated items. It ignores spaces after commas and normalizes the items that
// are among words; the caller validates the rest.
func AddList(cmd *cobra.Command, name string, items *[]string, usage string, words ...string) {
	cmd.Flags().StringSliceVar(items, name, nil, usage)
	f := cmd.Flags().Lookup(name)
	f.Value, f.DefValue = listFlag{f.Value, items, words}, ""
}

type listFlag struct {
	pflag.Value
	items *[]string
	words []string
}

func (f listFlag) Set(text string) error {
	before := len(*f.items)
	err := f.Value.Set(text)
	added := (*f.items)[before:]
	for i, item := range added {
		if trimmed := strings.TrimSpace(item); len(added) > 1 && trimmed != "" {
			item = trimmed
		}
		added[i], _ = human.MatchWord(item, f.words...)
	}
	return err
}

func (f listFlag) String() string { return strings.Join(*f.items, ",") }
