package placeholder

import (
	"slices"
	"strings"
)

// wrapperOptions has the letters of the options that take a value, for the wrappers whose syntax is
// known.
var wrapperOptions = map[string]string{
	"busybox": "", "chroot": "", "chrt": "", "doas": "aCu", "env": "aCu", "flock": "Ew", "ionice": "cn",
	"nice": "n", "nohup": "", "runuser": "gGsuw", "setsid": "", "sshpass": "dfpP", "stdbuf": "eio",
	"sudo": "CDgpRrTtUu", "taskset": "", "time": "fo", "timeout": "ks",
}

var (
	// setting matches a variable, a duration, a priority or a list of CPUs.
	setting = pattern(`^(?:\w+=|\d[\d.,-]*[smhd]?$)`)
	// transport matches the option with which rsync or scp is given ssh.
	transport = pattern(`^(?:-[a-zA-Z]*e|--rsh|-S)$`)
	// oldProtocol matches scp's -O, also among other options.
	oldProtocol = pattern(`^-\w*O`)
)

// ownArguments returns how many arguments belong to a wrapper, and whether the next one is certain
// to be its command.
func ownArguments(wrapper string, args []string) (n int, certain bool) {
	letters, known := wrapperOptions[wrapper]
	for ; known && n < len(args); n++ {
		switch arg := args[n]; {
		case among(arg, "--user --group"):
			n++
		case arg == "--", strings.HasPrefix(arg, "--") && strings.Contains(arg, "="):
		case strings.HasPrefix(arg, "--"): // it may take a value
			return n, false
		case strings.HasPrefix(arg, "-"):
			if strings.IndexAny(arg, letters) == len(arg)-1 {
				n++
			}
		case among(wrapper, "chroot flock"): // a path precedes the command
			return n + 1, n+1 < len(args)
		case !setting().MatchString(arg):
			return n, true
		}
	}
	return 0, false
}

// codeRoles is rolesOf for finding code: it skips the arguments of wrappers, and knows more
// options. direct reports that only wrappers with a known syntax precede the program.
func codeRoles(args []string) (roles []role, program string, direct bool) {
	roles, direct = make([]role, len(args)), true
	isCommand, afterCopier := true, false
	for i := 0; i < len(args); i++ {
		if afterCopier && !isCommand && transport().MatchString(args[i-1]) {
			continue
		}
		program = programName(args[i])
		rest := args[i+1:]
		copier := onlyCopies(program, rest)
		if assignRoles(program, rest, roles[i+1:], true) || copier && isCommand || !isWrapper(args[0]) {
			break
		}
		var own int
		own, isCommand = ownArguments(program, rest)
		i, direct, afterCopier = i+own, direct && isCommand, afterCopier || copier
	}
	if i := shellScript(args); i >= 0 {
		roles[i] = script
	}
	return roles, program, direct
}

func isWrapper(arg string) bool { return among(programName(arg), wrappers+" sshpass") }

// onlyCopies reports whether a program is rsync or scp in a mode that gives no path to a shell.
func onlyCopies(program string, args []string) bool {
	return program == "rsync" && !slices.Contains(args, "--old-args") ||
		program == "scp" && !slices.ContainsFunc(args, oldProtocol().MatchString)
}
