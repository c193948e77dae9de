//go:build unix

package cli

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// rowReaders are the commands that read rows, with the column id as the key.
var rowReaders = []string{
	"each -q --format csv --key {id} --file FILE -- echo {id}",
	"import FILE -q --format csv --column key=id",
}

var namedDoubt = regexp.MustCompile(`line (\d+): .*?(?:\(also lines? ([\d, ]+)\).*?)?pass --as-is (\S+)`)

// namedDoubts returns the kinds and the lines in an error, and the flags that it advises.
func namedDoubts(stderr string) (places, flags string) {
	var all []string
	for _, m := range namedDoubt.FindAllStringSubmatch(stderr, -1) {
		all = append(all, strings.TrimSuffix(m[3]+" "+m[1]+", "+m[2], ", "))
		flags += " --as-is " + m[3]
	}
	return strings.Join(all, "; "), flags
}

func TestEachAndImportRejectRowsWithoutQuotes(t *testing.T) {
	t.Parallel()
	const pay = "id,amount,note\n"
	for name, c := range map[string]struct{ text, want string }{
		"shifted row":            {pay + "1,950.00,\n2,1,200.00,\n3,12.00,rent\n", "shifted 3"},
		"shifted first row":      {pay + "1,1,200.00,\n2,950.00,\n", "shifted 2"},
		"shifted last rows":      {pay + "1,950.00,\n2,1,200.00,\n3,2,000.00,\n", "shifted 3, 4"},
		"shifted beyond surplus": {pay + "1,950.00,,\n2,1,200.00,,\n", "shifted 3"},
		"shifted far down":       {pay + "1,950.00," + strings.Repeat("\n", 200) + "2,1,200.00,\n", "shifted 202"},
		"shifted first rows":     {pay + "1,3,400.00,\n2,2,100.00,\n3,950.00,\n", "shifted 2, 3"},
		"shifted in steps":       {pay + "1,2,0,,\n2,1,0,,\n3,2,0,\n4,9,\n", "shifted 2, 3, 4"},
		"shifted first seven": {
			pay + "1,1,0,\n2,1,0,\n3,1,0,\n4,1,0,\n5,1,0,\n6,1,0,\n7,1,0,\n8,5,\n",
			"shifted 2, 3, 4, 5, 6, 7, 8",
		},
		"same surplus":              {pay + "1,950.00,,\n2,12.00,rent,\n", ""},
		"padded header":             {"id,amount,note,,\n1,950.00,,,\n2,12.00,rent\n", ""},
		"separator after most rows": {"id,amount,\n1,950.00,\n2,12.00\n3,5.00,\n", ""},
		"shifted below no name":     {"id,amount,\n1,950.00\n2,1,200.00\n", "shifted 3"},
		"repeated header":           {pay + "1,950.00,,\n" + pay + "2,12.00,rent,\n", ""},

		"swallowed rows":       {"id\ttext\n1\t\"Come in.\n2\tSit, please.\n3\tHave tea.\"\n4\tShe did.\n", "quote 2"},
		"swallowed with gap":   {"id,text,n\r\n1,\"Come in.,5\r\n\r\n2,Sit.\",6\r\n", "quote 2"},
		"swallowed in spaces":  {"id, text\n1, \"Come in.\n2, Sit.\"\n", "quote 2"},
		"swallowed twice":      {"id;text\n1;\"a\n2;b\"\n3;\"c\n4;d\"\n", "quote 2, 4"},
		"swallowed, one odd":   {"id,name,note\n1,a,\"urgent\n2,b,ok\n3,c,late, call\n4,d,27\"\n", "quote 2"},
		"text, one like a row": {"id,note\n1,\"Prices:\n1,200 for A\nand so on\"\n", ""},
		"address":              {"id,address,city\n1,\"12 Elm St\nApt 2\",Town\n", ""},
		"address with a town":  {"id,address\n1,\"12 Elm St\nSpringfield, IL\"\n", ""},
		"address with commas":  {"id,address,region\n1,\"12 Elm St, Apt 2\nSpringfield, Sangamon\",IL\n", ""},
		"address first":        {"address,id\n\"12 Elm St, Apt 2\nSpringfield\",1\n", ""},
		"JSON":                 {"id,data\n1,\"{\n\"\"a\"\":1,\n\"\"b\"\":2\n}\"\n", ""},

		"swallowed, last odd":    {"id,name,note\n1,a,\"urgent\n2,b,\n3,c,\n4,d,late, 27\"\n", "quote 2"},
		"swallowed, last short":  {"id,note\n1,\"urgent\n2,ok\n3,ok\n27\"\n", "quote 2"},
		"swallowed empty cells":  {"id,note\n1,\"urgent\n2,\n3,\n4,27\"\n", "quote 2"},
		"swallowed, aligned":     {"id,note\n 8,\"urgent\n 9,ok\n10,27\"\n", "quote 2"},
		"indented JSON":          {"id,data\n1,\"{\n  \"\"a\"\": 1,\n  \"\"b\"\": 2,\n  \"\"c\"\": 3,\n  \"\"d\"\": 4\n}\"\n", ""},
		"JSON with tabs":         {"id\tdata\n1\t\"[\n\t1,\n\t2,\n\t3\n]\"\n", ""},
		"SQL":                    {"id,query\r\n1,\"SELECT\r\na,\r\nb,\r\nc,\r\nd\r\nFROM t\"\r\n", ""},
		"SQL that ends as a row": {"id,query\n1,\"SELECT\n  a,\n  b,\n  c\nFROM t\nGROUP BY 1,2\"\n", ""},
		"SQL statements":         {"id;query\n1;\"BEGIN\nDELETE FROM a;\nDELETE FROM b;\nEND\"\n", ""},
		"address in a letter":    {"id,address\n1,\"Acme Ltd\nFlat 2,\n12 Elm St,\nSpringfield, IL\"\n", ""},

		"every kind": {
			pay + "ID,sum,text\n1,1,0,\n2,1,0,\n3,1,0,\n4,1,0,\n5,1,0,\n6,1,0,\n7,5,\"a\n8,6,b\"\n",
			"header 2; shifted 3, 4, 5, 6, 7, 8; quote 9",
		},
	} {
		for _, line := range rowReaders {
			t.Run(strings.Fields(line)[0]+"/"+name, func(t *testing.T) {
				code, _, stderr := dryRun(t, c.text, line)
				require.Equal(t, c.want != "", code != 0, stderr)
				places, flags := namedDoubts(stderr)
				require.Equal(t, c.want, places, stderr)
				if flags != "" {
					code, _, stderr = dryRun(t, c.text, strings.Replace(line, " -q", " -q"+flags, 1))
					require.Zero(t, code, stderr)
				}
				require.Empty(t, stderr)
			})
		}
	}
}

func TestEachAndImportNameTheLimitOnColumns(t *testing.T) {
	t.Parallel()
	others := strings.Repeat("c,", 1<<14)
	for _, header := range []string{"id," + others + "c\n", others + "id\n"} {
		for _, line := range rowReaders {
			code, _, stderr := dryRun(t, header+"1\n", line)
			require.NotZero(t, code)
			require.Contains(t, stderr, "more than 16,384 columns")
		}
	}
}

func TestRowOfTheWrongWidthAdvisesQuoting(t *testing.T) {
	t.Parallel()
	const header = "id;address;city\n1;Elm St;Town\n"
	for text, want := range map[string]string{
		header + "2;Elm St; Apt 2;Town\n":                             `line 3: expected 3 columns, found 4: quote any cell that contains ";"`,
		header + strings.Repeat("\n", 200) + "2;Elm St; Apt 2;Town\n": `line 203: expected 3 columns, found 4: quote any cell that contains ";"`,
		header + "2;Elm St\nApt 2;Town\n":                             "line 3: expected 3 columns, found 2: quote any cell that contains a line break",
	} {
		for _, line := range rowReaders {
			code, _, stderr := dryRun(t, text, line)
			require.NotZero(t, code)
			require.Contains(t, stderr, want)
		}
	}
}
