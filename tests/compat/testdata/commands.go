package cli

import (
	"fmt"
	"os"
	"os/exec"
	"reflect"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// This file is overlaid on the package of idemctl's root command. "idemctl __commands" then lists all commands and flags, including the
// deprecated ones that help omits.
func init() {
	if len(os.Args) != 2 || os.Args[1] != "__commands" {
		return
	}
	build := reflect.ValueOf(newRootCommand) // the type of its argument may move
	root := build.Call([]reflect.Value{reflect.New(build.Type().In(0).Elem())})[0].Interface().(*cobra.Command)
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	root.InitDefaultVersionFlag()
	compatCommand("idemctl", root)
	os.Exit(0)
}

func compatCommand(path string, cmd *cobra.Command) {
	fmt.Println(path)
	cmd.InheritedFlags().VisitAll(func(f *pflag.Flag) { compatFlag(path, f) })
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		compatFlag(path, f)
		if _, ok := cmd.GetFlagCompletionFunc(f.Name); ok {
			compatChoices(path + " --" + f.Name)
		}
	})
	for _, sub := range cmd.Commands() {
		if sub.Hidden && sub.Deprecated == "" {
			continue // only idemctl itself calls it
		}
		for _, name := range append(sub.Aliases, sub.Name()) {
			compatCommand(path+" "+name, sub)
		}
	}
}

func compatFlag(path string, f *pflag.Flag) {
	fmt.Printf("%s --%s (takes a value: %t)\n", path, f.Name, f.NoOptDefVal == "")
	value := f.DefValue
	if value == "[]" { // pflag's own types print an empty list like this
		value = ""
	}
	fmt.Printf("%s --%s defaults to %q\n", path, f.Name, value)
	if f.Shorthand != "" {
		fmt.Printf("%s -%s means --%s\n", path, f.Shorthand, f.Name)
	}
}

func compatChoices(flag string) {
	args := append(strings.Fields(flag), "")
	args[0] = cobra.ShellCompNoDescRequestCmd
	out, err := exec.Command("idemctl", args...).Output()
	if err != nil {
		panic(err)
	}
	for choice := range strings.Lines(string(out)) {
		if !strings.HasPrefix(choice, ":") {
			fmt.Print(flag, " accepts ", choice)
		}
	}
}
