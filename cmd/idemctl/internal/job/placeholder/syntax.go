package placeholder

import (
	"slices"
	"strings"
)

const (
	// fileTools have no operands but file names, so a shell's operator among them is a mistake that can destroy files.
	fileTools = "bzip2 cat chmod chown cp gunzip gzip head ln md5sum mkdir mv rm rmdir sha1sum sha256sum shred tail tee touch uniq wc xz zstd"
	// operatorTools give the characters of a shell's operators a meaning.
	operatorTools = "[ expr test tr"
)

var (
	operator    = pattern(`^(?:&&?|\|[|&]?|;|<|[\d&]?>>?|\d?>&\d)$`)
	redirection = pattern(`^(?:<|[\d&]?>>?) ?[^\s<>=]+$`)
)

// checkOperators finds the operators of a shell among the arguments. GNU parallel would interpret them, but here the program
// receives them. That is an error only if the program can have no use for them.
func (p *Parser) checkOperators(args []string, roles []role, t Template) error {
	at := max(0, slices.IndexFunc(args, func(arg string) bool { return !among(programName(arg), wrappers) }))
	program, afterItem := programName(args[at]), false
	for i := at + 1; i < len(args) && roles[i] != script; i++ {
		afterItem = afterItem || !t.Fixed(i-1)
		arg := args[i]
		bare := operator().MatchString(arg)
		const text = "%q is passed to %s as an argument, because each uses no shell"
		try := p.advisedShell() + ` 'COMMAND "$1" >"$1.out" && OTHER "$1"' sh ` + p.typedItem()
		switch {
		case !bare && !redirection().MatchString(arg), roles[i] != plain && roles[i] != search, among(program, operatorTools):
		case among(program, fileTools) && (bare || afterItem):
			return mistake(try+", or ./ before the name of a file"+ForPipes, text, arg, program)
		case arg == ";" && slices.ContainsFunc(args[:i], func(arg string) bool { return among(arg, "-exec -execdir -ok -okdir") }):
		case !afterItem && (len(arg) == 1 || roles[i] == search) && (i == at+1 || strings.HasPrefix(args[i-1], "-")): // cut -d '|', grep '>'
		default:
			p.warn(text+": write %s"+ForPipes, arg, program, try)
			return nil
		}
	}
	return nil
}

// InlineList returns the error for a command that ends like "::: a b", which is how GNU parallel takes a list, or nil. The program may
// also be meant to receive these arguments.
func InlineList(args []string) error {
	at := slices.IndexFunc(args, func(arg string) bool { return among(arg, "::: :::+ :::: ::::+") })
	if at < 0 || at == len(args)-1 || slices.ContainsFunc(args[at:], braces().MatchString) ||
		slices.ContainsFunc(args[:at], func(arg string) bool { return among(programName(arg), runners) }) {
		return nil
	}
	try := `printf '%s\n' ITEM... | idemctl each ..., or one --file for each list`
	if strings.HasSuffix(args[at], "+") {
		try = "--format csv, with one column for each linked list"
	}
	return mistake(try, "%s does not start a list: each reads its items from standard input or --file", args[at])
}

// splitName matches braces that span arguments, which are joined with NUL.
var splitName = pattern(`\{[^{}\x00]+(?:\x00[^{}\x00]+)+\}`)

// checkSplitNames rejects the name of a column that the user's shell has split at its spaces.
func checkSplitNames(args []string) error {
	for _, found := range splitName().FindAllString(strings.Join(args, "\x00"), -1) {
		if text := strings.ReplaceAll(found, "\x00", " "); columnName().MatchString(text[1 : len(text)-1]) {
			return mistake("'"+text+"'", "%s arrived as several arguments: quote it", text)
		}
	}
	return nil
}
