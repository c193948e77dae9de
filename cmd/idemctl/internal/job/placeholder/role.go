package placeholder

import (
	"path/filepath"
	"slices"
	"strings"
	"unicode"
)

// role is what a program does with an argument.
type role int

const (
	plain   role = iota
	search       // it may be a regular expression or a revision
	pasted       // it is a command line or a query, which the item usually has to be part of
	source       // it is a program in a language that has braces
	script       // it is the script of sh -c, into which nothing is put
	foreign      // the program has placeholders of its own
)

const (
	wrappers = "busybox chroot chrt doas docker env flock ionice kubectl nice nohup podman runuser setsid stdbuf sudo systemd-run taskset time timeout xargs"
	runners  = "fd fdfind fzf parallel rush sem"
)

func among(name, names string) bool { return slices.Contains(strings.Fields(names), name) }

func programName(arg string) string { return strings.TrimSuffix(filepath.Base(arg), ".exe") }

// rolesOf returns the role in which the braces of each argument are read. Unknown programs have
// plain arguments. Another result would change the meaning of stored jobs, so what is learned about
// programs belongs in codeRoles.
func rolesOf(args []string) []role {
	roles := make([]role, len(args))
	for i, arg := range args {
		if assignRoles(programName(arg), args[i+1:], roles[i+1:], false) || !among(programName(args[0]), wrappers) {
			break
		}
	}
	if i := shellScript(args); i >= 0 {
		roles[i] = script
	}
	return roles
}

// valueOptions has the letters of the options that take the rest of their argument as a value,
// which is no code.
var valueOptions = map[string]string{
	"mariadb": "DhPpSu", "mysql": "DhPpSu", "perl": "CDFIiMmx", "php": "cdf", "psql": "dFfhLoPpRTUv",
	"python": "mWX", "ruby": "CFIirx", "runuser": "Ggsuw", "script": "BEIOTmo", "su": "Ggsw",
}

// assignRoles sets the roles of a program's arguments, and reports whether any is special. forCode
// is true for codeRoles.
func assignRoles(program string, args []string, roles []role, forCode bool) bool {
	program = strings.TrimRight(program, "0123456789.")
	isSwitch := func(r rune) bool { return '0' <= r && r <= '9' || 'a' <= r && r <= 'z' }
	if forCode && !among(program, "powershell pwsh") { // whose options are words with capitals
		isSwitch = func(r rune) bool {
			return (unicode.IsDigit(r) || unicode.IsLetter(r)) && !strings.ContainsRune(valueOptions[program], r)
		}
	}
	from := func(first int, r role) {
		for i := first; i < len(roles); i++ {
			roles[i] = r
		}
	}
	option := func(r role, letters, long string) {
		for i, arg := range args {
			if r == source && roles[i] == plain && !strings.HasPrefix(arg, "-") { // a script file, with options of its own
				return
			}
			if at := i + optionValue(arg, letters, long, isSwitch); roles[i] == plain && at >= i && at < len(args) {
				roles[at] = r
			}
		}
	}
	operand := func(i int) {
		if i < len(args) && !slices.Contains(args[:i], "-f") {
			roles[i] = source
		}
	}
	switch {
	case among(program, runners):
		from(0, foreign)
	case among(program, "ack ag egrep find git grep pgrep prename rename rg sed"):
		from(0, search)
	case program == "ssh":
		from(firstOperand(args, "-B -b -c -D -E -e -F -I -i -J -L -l -m -O -o -P -p -Q -R -S -W -w", "")+1, pasted)
	case program == "sqlite":
		from(firstOperand(args, "-cmd -init -separator", "")+1, pasted)
	case among(program, "sg watch") && !slices.Contains(args, "-x"), program == "cmd" && len(args) > 0 && strings.EqualFold(args[0], "/c"):
		from(0, pasted)
	case program == "flock", program == "runuser" && slices.Contains(args, "-u"): // -c after a command is that command's
		if i := firstOperand(args, "-E -w --timeout --wait", "") + 1; i+1 < len(args) && among(args[i], "-c --command") {
			roles[i+1] = pasted
		}
	case among(program, "csh duckdb mksh psql runuser script su tcsh"):
		option(pasted, "c", "--command")
	case among(program, "powershell pwsh"):
		option(pasted, "c", "-Command")
	case among(program, "mariadb mysql"):
		option(pasted, "e", "--execute")
	case program == "rsync" && forCode && onlyCopies(program, args):
		option(pasted, "", "--rsync-path")
	case program == "python":
		option(source, "c", "")
	case program == "php":
		option(source, "r", "")
	case among(program, "lua node osascript perl Rscript ruby"):
		option(source, "eE", "--eval")
	case among(program, "awk gawk mawk nawk"):
		operand(firstOperand(args, "-F -f -i -v", ""))
	case program == "jq":
		operand(firstOperand(args, "-f -L --indent", "--arg --argjson --rawfile --slurpfile"))
	}
	return slices.ContainsFunc(roles, func(r role) bool { return r != plain })
}

// optionValue returns where the value of an option is: 0 in arg itself, 1 in the next argument, or -1 if arg is another option.
// Only switches may precede its letter.
func optionValue(arg, letters, long string, isSwitch func(rune) bool) int {
	name, _, joined := strings.Cut(arg, "=")
	if long == "" || !strings.EqualFold(name, long) {
		at := strings.IndexAny(arg, letters)
		if at < 1 || arg[0] != '-' || strings.TrimFunc(arg[1:at], isSwitch) != "" {
			return -1
		}
		joined = at < len(arg)-1
	}
	if joined {
		return 0
	}
	return 1
}

// firstOperand skips options, of which some take one value and some two.
func firstOperand(args []string, takeOne, takeTwo string) (i int) {
	for ; i < len(args) && strings.HasPrefix(args[i], "-"); i++ {
		if among(args[i], takeOne) {
			i++
		} else if among(args[i], takeTwo) {
			i += 2
		}
	}
	return i
}
