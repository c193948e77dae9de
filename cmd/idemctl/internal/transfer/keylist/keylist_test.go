package keylist

import (
	"encoding/binary"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/doubt"
	"github.com/idembolt/idem/cmd/idemctl/internal/sheet"
)

const bom = "\uFEFF"

const table = `idempotency_key,request_hash,response_body,status,created_at,expires_at
a😀,h,"{""n"": 1}",SUCCESS,2026-01-13 10:00:00+00,2026-03-13 10:00:00+00
b,h,,PROCESSING,2026-01-13 10:00:00+00,
c,h,\x00ff,FAILED,,infinity
`

const jsonLines = `{"id":1,"idempotencyKey":"a😀","response":{"n": 1},"status":"done","created":1768298400,"expires":"2026-03-13T10:00:00Z"}
{"idempotencyKey":"b","response":null,"status":"IN_PROGRESS","created":1768298400000}
{"idempotencyKey":"c","response":"\\x00ff","status":"failed","expires":"9999-12-31T00:00:00Z"}`

var now = time.Date(2026, 2, 1, 0, 0, 0, 0, time.UTC)

var acceptedKind = regexp.MustCompile(`--as-is (\S+) to accept it$`)

// load returns the records of a file, and the errors that the operator is told. If those are only
// doubts, it accepts them, and checks that each needs its own kind.
func load(t *testing.T, text string, o Options) (records []idem.Record, told string) {
	t.Helper()
	o.Scope, o.Now, o.Retention = "s", now, time.Hour
	check := func(accepted doubt.AsIs) (*File, error) {
		o.AsIs = accepted
		return Check(strings.NewReader(text), strings.NewReader(text), o, func(int) error { return nil })
	}
	f, err := check(nil)
	if doubts, ok := errors.AsType[*doubt.Error](err); ok {
		var kinds doubt.AsIs
		for _, message := range doubts.Messages {
			kinds = append(kinds, doubt.Kind(acceptedKind.FindStringSubmatch(message)[1]))
		}
		for i := range kinds {
			_, err = check(slices.Concat(kinds[:i], kinds[i+1:]))
			require.EqualError(t, err, doubts.Messages[i])
		}
		told = strings.Join(doubts.Messages, "\n")
		f, err = check(kinds)
		require.NoError(t, err)
	}
	if err != nil {
		return nil, strings.Join(f.Messages, "\n") + "\n" + err.Error()
	}
	require.Empty(t, f.Messages)
	require.NoError(t, f.Records(iotest.OneByteReader(strings.NewReader(text)), func(rec idem.Record) error {
		records = append(records, rec)
		return rec.Validate()
	}))
	require.Len(t, records, f.Keys)
	return records, told
}

func inUTF16(text string, order binary.AppendByteOrder) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(bom + text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

func TestSpellingsOfATable(t *testing.T) {
	want, told := load(t, table, Options{})
	require.Empty(t, told)
	var summary []string
	for _, r := range want {
		summary = append(summary, fmt.Sprintf("%s %s %q %s", r.Key, r.State, r.Value, r.ExpiresAt.Format(time.DateTime)))
	}
	require.Equal(t, []string{
		`s/a😀 completed "{\"n\": 1}" 2026-03-13 10:00:00`, `s/b interrupted "" 2026-02-01 01:00:00`, `s/c failed "\x00\xff" 2200-01-01 00:00:00`,
	}, summary)
	texts := []string{
		jsonLines, bom + jsonLines, bom + table, "Keys,,\n\n" + table, strings.TrimSpace(table),
		inUTF16(table, binary.LittleEndian), inUTF16(table, binary.BigEndian),
	}
	for _, r := range [][2]string{
		{",", ";"}, {",", "\t"}, {",", ", "}, {"\n", "\r\n"}, {"\n", "\r"}, {"\n", ",,\n"}, {"\n", "\n\n,,,,,\n"},
		{"idempotency_key", `"Idempotency Key"`}, {",,", ",NULL,"},
	} {
		texts = append(texts, strings.ReplaceAll(table, r[0], r[1]))
	}
	for _, text := range texts {
		got, told := load(t, text, Options{})
		require.Equal(t, want, got, "%q: %s", text, told)
	}
}

func TestDates(t *testing.T) {
	want := time.Date(2026, 3, 13, 15, 4, 0, 0, time.UTC)
	for _, text := range []string{
		"2026-03-13 20:34:00+05:30", "2026-03-13T15:04Z", "2026-03-13 16:04:00 +0100 CET", "2026/3/13 15:04", "13.03.2026 15:04",
		"3/13/2026 3:04 pm", "13/03/2026 15:04:00.000", "Fri, 13 Mar 2026 15:04:00 GMT", "March 13, 2026, 3:04 PM", "1773414240", "1773414240000",
	} {
		got, err := new(parser).date(&values{fieldCreated: text}, fieldCreated, now)
		require.NoError(t, err)
		require.Equal(t, want, got, text)
	}
	for order, want := range map[string]string{sheet.DayFirst: "2027-02-01 09:00:00", sheet.MonthFirst: "2027-01-02 09:00:00"} {
		got, told := load(t, "key,expires\na,1/2/27 10:00", Options{DateOrder: order, Zone: time.FixedZone("", 3600)})
		require.Empty(t, told)
		require.Equal(t, want, got[0].ExpiresAt.Format(time.DateTime))
	}
}

func TestBadInput(t *testing.T) {
	for text, want := range map[string]string{
		"":                                     "no keys",
		"key,expires\na,01/02/2027":            `line 2: the date "01/02/2027" is ambiguous`,
		"key,expires\na,2027-01-02 10:00 CST":  "is not recognized",
		"key,body\na,\"1\n2\"\nb":              "line 4: expected 2 columns, found 1",
		"key,body\na,\"1":                      "line 2: a closing quote is missing",
		"key,body\n,1":                         "the id is empty",
		"key,body\na,1\na,2":                   "line 3: duplicate of the key in line 2 with a different",
		"key,status\na,1":                      `unknown status "1"`,
		"id,event_id\n1,a":                     "--column key=NAME",
		"key\n1.23E+17":                        "rounded by a spreadsheet",
		"s/a":                                  "begins with its scope",
		"key,state,kind,created,lease,expires": "idemctl export",
		`{"key":"t/a","stored_state":""}`:      "idemctl export",
		`{"buckets":true,"idem_export":2}`:     "omit --scope",
		"a,done\nb,done":                       "not a plain id",
		"caf\xe9":                              "not UTF-8",
		"\xff\xfea\x00\x00\xd8":                "not valid UTF-16",
		`[{"key":"a"}]`:                        "JSON array",
		"{\"idem_key\":\"a\"}\n{\"id\":2}":     "line 2: the key field is missing",
		strings.Repeat("a,b\n", 2*maxBad):      "stopped after 1000 bad rows",
		"a\n" + strings.Repeat("b", idem.MaxValueBytes+1): "line 2: the row is longer",
	} {
		got, told := load(t, text, Options{})
		require.Empty(t, got)
		require.Contains(t, told, want)
	}
}

func TestIDs(t *testing.T) {
	const upper = "0A0A0A0A-0000-4000-8000-00000000000F"
	for _, c := range []struct {
		text      string
		options   Options
		ids, told string
	}{
		{"a\nkey\n\na\n007", Options{}, "a|key|007", ""},
		{"id\n a,b", Options{Format: List}, "id| a,b", "--as-is space"},
		{`{"id":12345678901234567890}`, Options{}, "12345678901234567890", ""},
		{"id,订单,status\n1,a,7", Options{Columns: map[string]string{"key": "订单", "status": ""}}, "a", ""},
		{"s/a", Options{Format: List}, "s/a", ""},
		{"s\nsrc/a", Options{}, "s|src/a", ""},
		{`{"id":1}` + "\n" + `{"id":2,"status_code":200}`, Options{}, "1|2", "line 1: the row would be imported as completed"},
		{upper, Options{}, upper, "--lower-uuids"},
		{upper + "\nA", Options{LowerUUIDs: true}, strings.ToLower(upper) + "|A", ""},
		{"key,status\na,", Options{}, "a", ""},
		{"key,expires\na,2020-01-01\nb,-infinity", Options{}, "a|b", "line 2: every key has expired"},
		{"key,expires\na,-infinity\nb,", Options{}, "a|b", ""},
		{"key,created\n9.00,2026-01-02\nsum-1,", Options{}, "9.00|sum-1", ""},
		{"a\nTotal", Options{}, "a|Total", ""},
	} {
		records, told := load(t, c.text, c.options)
		var ids []string
		for _, rec := range records {
			ids = append(ids, rec.Key.ID)
		}
		require.Equal(t, c.ids, strings.Join(ids, "|"), told)
		require.Contains(t, told, c.told)
		require.Equal(t, c.told == "", told == "", told)
	}
}

func TestChangedFile(t *testing.T) {
	f, err := Check(strings.NewReader("a\nb\n"), nil, Options{Scope: "s", Retention: time.Hour}, func(int) error { return nil })
	require.NoError(t, err)
	require.ErrorContains(t, f.Records(strings.NewReader("a\n"), func(idem.Record) error { return nil }), "changed")
}

func FuzzCheck(f *testing.F) {
	for _, seed := range []string{table, jsonLines, "a\nb\na", inUTF16(table, binary.BigEndian), "id;expires\na;3/13/2027 3:04 PM"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		records, _ := load(t, text, Options{})
		seen := make(map[idem.Key]bool)
		for _, rec := range records {
			require.True(t, rec.Imported() && !seen[rec.Key])
			seen[rec.Key] = true
		}
	})
}
