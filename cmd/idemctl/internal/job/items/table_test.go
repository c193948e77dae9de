package items

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/doubt"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/placeholder"
)

func newTable(t *testing.T, json bool, key string, command ...string) (*Table, placeholder.Template) {
	t.Helper()
	var p placeholder.Parser
	_, template, err := p.Command(command)
	require.NoError(t, err)
	keyTemplate, err := p.Key(key)
	require.NoError(t, err)
	return &Table{JSON: json, Key: keyTemplate, Columns: p.Columns}, template
}

// commands returns "KEY: ARG|ARG" for each row. Text that begins with a brace or a bracket is JSON.
func commands(t *testing.T, text, key string, command ...string) (got []string, err error) {
	t.Helper()
	table, template := newTable(t, strings.IndexAny(text, "{[") == 0, key, command...)
	for row, err := range table.Examine(strings.NewReader(text), &doubt.Report{}) {
		if err != nil {
			return got, err
		}
		got = append(got, row.Key+": "+strings.Join(template.Expand(row.Values, 1, 1)[1:], "|"))
	}
	return got, nil
}

func TestSavedTablesAgree(t *testing.T) {
	const clean = "id,email,First Name\n1,a@x,\"Ann\nLee\"\n2,-b@x,李\n"
	var wide []byte
	for _, unit := range utf16.Encode([]rune("\uFEFF" + strings.ReplaceAll(clean, ",", "\t"))) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	table, _ := newTable(t, false, "{id}", "send", "{email}", "{first name}")
	want := []Row{
		{Key: "1", Values: []string{"a@x", "Ann\nLee", "1"}, Used: idem.Parts{{Name: "column email", Data: []byte("a@x")}, {Name: "column first name", Data: []byte("Ann\nLee")}}},
		{Key: "2", Values: []string{"-b@x", "李", "2"}, Used: idem.Parts{{Name: "column email", Data: []byte("-b@x")}, {Name: "column first name", Data: []byte("李")}}},
	}
	for _, text := range []string{
		clean, string(wide), "\uFEFF" + strings.ReplaceAll(clean, "\n", "\r\n"), "sep=;\n" + strings.ReplaceAll(clean, ",", ";"),
		"Email,,\nID,\"today,\n,,\n" + clean + ",,\n\n", strings.ReplaceAll(clean, ",", " , "), strings.TrimSpace(clean),
		"first_name,x,x,EMAIL,Id,\n\"Ann\nLee\",,,a@x,1,\nfirst_name,x,x,EMAIL,Id,\n李,,,-b@x,\" 2 \"\n",
		strings.Replace(clean, "First Name", "\"First\nName\"", 1),
		`{"id":1,"email":"a@x","first name":"Ann\nLee"}` + "\r\n\n" + `{"x":[],"firstName":"\u674e","id":"2","email":"-b@x"}`,
	} {
		table.JSON = text[0] == '{'
		var got []Row
		for row, err := range table.Rows(strings.NewReader(text)) {
			require.NoError(t, err, text)
			row.Line = 0
			got = append(got, row)
		}
		require.Equal(t, want, got, text)
	}
}

func TestColumns(t *testing.T) {
	for _, c := range []struct{ text, key, command, want string }{
		{"编号,姓名\n1,李\n", "{编号}", "x  {姓名}", "1: 李"},
		{"a,A\n1,2\n", "{a}-{A}", "x  {A}{a}", "1-2: 21"},
		{"Email\n\nemail;n\na;1\n", "{email}", "x  {email}", "a: a"},
		{"No.,file,2\n1.5,d/a.txt,z\n", "{file/}", "x  {no.}  {file.}  {File//}  {2}  {#}", "a.txt: 1.5|d/a|d|z|1"},
		{"id,\"Price, net\",Sum (€),v\n1,2,3,NULL\n", "{id}", "x  {Price, net}  {sum (€)}  {v}", "1: 2|3|NULL"},
		{"id,v,w\n1,\" $(a) {id} \",\n", "{id}", "x  {v}  {w}", "1:  $(a) {id} |"},
		{"id,Amount,home\n1,5,h\n", "{id}", `x  ${amount}  ${HOME}  %{http_code}  {{.}}  {{x}}  a{2}  {"id":{id},"o":{}}  {a,b}`, `1: $5|${HOME}|%{http_code}|{{.}}|{{x}}|a{2}|{"id":1,"o":{}}|{a,b}`},
		{"id\n1\n", "{id}", "awk  {print} {id }  {id}", "1: {print} {id }|1"},
		{"id\n1\n", "{id}", "sh  -c  id=$1; echo ${id} {x}  sh  {id}", "1: -c|id=$1; echo ${id} {x}|sh|1"},
		{`{"id":12345678901234567890,"a":1.50,"b":null,"c":{"z": [1e3], "a":"<"},"d":true}`, "{id}", "x  {a}  {b}  {c}  {d}", `12345678901234567890: 1.50||{"z":[1e3],"a":"<"}|true`},
	} {
		got, err := commands(t, c.text, c.key, strings.Split(c.command, "  ")...)
		require.NoError(t, err, c.text)
		require.Equal(t, []string{c.want}, got)
	}
}

func TestBadTables(t *testing.T) {
	for text, problem := range map[string]string{
		"Title\nid,names\n1,a\n":                `line 2: there is no column "name"; did you mean "names"?`,
		"1,a\n2,b\n":                            `line 1: there is no column "name" among ["1" "a"]`,
		"id,name,name\n1,a,b\n":                 "line 1: both",
		"id,name\n1,\"a\nb\"\n\n ,c\n":          `line 5: column "id": the key is empty`,
		"id,name\n\\N,a\n":                      "the key is empty",
		"id,name\n1.23E+17,a\n":                 "rounded by a spreadsheet",
		"id,name\n1,a\x00b\n":                   `line 2: column "name": the value contains a NUL`,
		"id,name\n1,caf\xe9\n":                  "not UTF-8",
		"i\x00d\x00,\x00\xe9\x00":               "not UTF-8",
		"id,name\n1,a,b\n":                      "line 2: expected 2 columns, found 3",
		"id,name\n1,\"a\n":                      "line 2: a closing quote",
		"id,name,x\n1,a,1\n1,a,2\n2,a,\n1,b,\n": `line 5: the key "1" is also in line 2`,
		"\n{\"id\":1,\"name\":2}\n":             "pass --format jsonl",
		`[{"id":1}]`:                            "JSON array",
		`{"id":null,"name":1}`:                  "the key is empty",
		`{"id":1,"name":"\u0000"}`:              "NUL",
		"{\"id\":1,\"name\":1}\n{\"id\":2}":     `line 2: there is no column "name"`,
		"{\"id\":1,\"name\":1}\n{\"id\":2,":     "line 2: expected one JSON object",
	} {
		_, err := commands(t, text, "{id}", "x", "{name}")
		require.ErrorIs(t, err, ErrInvalid, text)
		require.ErrorContains(t, err, problem)
	}
	for _, command := range [][]string{{"sh", "-c", "echo '{name}'", "sh"}, {"python3", "-c", `f("{name}")`}, {"jq", "{name}"}, {"x", "{{name}}"}} {
		_, err := commands(t, "id,name\n1,a\n", "{id}", append(command, "{id}")...)
		require.ErrorContains(t, err, "{name} is a column, but")
	}
	_, err := commands(t, "{\"id\":1}\n{\"id\":2,\"sum\":3}", "{id}", "x", "{id}", "${sum}")
	require.ErrorContains(t, err, "line 2: only some rows")
	_, err = commands(t, "a,b\nx-y,z\nx,y-z\n", "{a}-{b}", "x", "{a}", "{b}")
	require.ErrorContains(t, err, "also in line 2")
}

func TestRowsArrive(t *testing.T) {
	for _, text := range []string{"id\n1\n", "id,x\r\n1,2\r\n", "{\"id\":1}\n"} {
		table, _ := newTable(t, text[0] == '{', "{id}", "x", "{id}")
		var keys []string
		var last error
		for row, err := range table.Rows(io.MultiReader(strings.NewReader(text+"2"), iotest.ErrReader(io.ErrClosedPipe))) {
			if last = err; err == nil {
				keys = append(keys, row.Key)
			}
		}
		require.Equal(t, []string{"1"}, keys, "a complete row does not wait for more input, and an incomplete one does not run")
		require.ErrorIs(t, last, io.ErrClosedPipe)
		require.NotErrorIs(t, last, ErrInvalid)
	}
}

func TestManyLongColumnsFitAFingerprint(t *testing.T) {
	names, command := []string{"id"}, []string{"x"}
	for i := range 100 {
		name := fmt.Sprint(strings.Repeat("名", 30), i)
		names, command = append(names, name), append(command, "{"+name+"}", "{"+name+".}")
	}
	table, _ := newTable(t, false, "{id}", command...)
	text := strings.Join(names, ",") + "\n"
	for i := range 100 {
		text += "1" + strings.Repeat(",", i+1) + "v" + strings.Repeat(",", 99-i) + "\n"
	}
	distinct := map[string]bool{}
	for row, err := range table.Rows(strings.NewReader(text)) {
		require.NoError(t, err)
		_, err = idem.NewFingerprint(make([]byte, 32), row.Used)
		require.NoError(t, err)
		distinct[fmt.Sprint(row.Used)] = true
	}
	require.Len(t, distinct, 100)
}

// The expected ids are a stored format.
func TestCombinedID(t *testing.T) {
	require.Equal(t, "a b:c/d", CombinedID([]string{"a b", "c/d"}))
	require.Equal(t, "a%3Ab:c", CombinedID([]string{"a:b", "c"}))
	require.Equal(t, "a:b%3Ac", CombinedID([]string{"a", "b:c"}))
	require.Equal(t, "a%253Ab:c", CombinedID([]string{"a%3Ab", "c"}))
	require.Equal(t, idem.IDFor("a\t:b"), CombinedID([]string{"a\t", "b"}))
}
