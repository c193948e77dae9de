package keylist

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAFlagAnswersADoubt(t *testing.T) {
	const codes, upper = "key,status_code\na,201\nb,429\nc,503\n", "0A0A0A0A-0000-4000-8000-00000000000F"
	for _, c := range []struct{ kind, text, before, answer, keys string }{
		{"key", "id,order_no\n1,a\n", "", "column:key=order_no", "a"},
		{"key", "id,order_no\n1,a\n", "", "column:key=id", "1"},
		{"status", "key,pay_status\na,ok\nb,failed\n", "", "column:status=pay_status", "a b:failed"},
		{"status", "key,billing_status\na,gold\n", "", "column:status=", "a"},
		{"status", "key,status,sent_at\na,done,\n", "", "column:status=status", "a"},
		{"retry", codes, "", "map:429=skip map:503=skip", "a"},
		{"retry", codes, "map:429=skip", "map:503=failed", "a c:failed"},
		{"retry", "key,status,status_code\na,x,200\nb,x,429\n", "map:x=completed", "map:429=skip", "a"},
		{"retry", "key,status\na,200\nb,429\n", "", "map:429=skip", "a"},
		{"timeout", "key,status,status_code\na,failed,504\n", "", "map:504=processing", "a:interrupted"},
		{"body", "key,body\na,1\n", "", "column:body=", "a"},
		{"body", "key,body\na,1\n", "", "column:body=body", "a"},
		{"cell-error", "key,status\na,x\nb,#N/A\n", "map:*=completed", "map:#N/A=skip", "a"},
		{"cell-error", "key,result\na,#REF!\n", "", "column:body=", "a"},
		{"decorated", "1001.0\n", "", "clean", "1001"},
		{"invisible", "key\na\u200b\n", "", "clean", "a"},
		{"formula", "=\"007 \"\n", "", "clean", "007"},
		{"space", "a \n\tb\n", "", "clean", "a b"},
		{"space", "a,b\t\n", "list", "clean", "a,b"},
		{"space", `{"key":" a"}`, "", "clean", "a"},
		{"uuid", upper, "", "lower", strings.ToLower(upper)},
		{"zone", "key,expires\na,2027-01-02 10:00\n", "", "tz", "a"},
		{"expired", "key,expires\na,2020-01-02T10:00:00Z\n", "", "extend", "a"},
	} {
		t.Run(c.kind+" "+c.answer, func(t *testing.T) {
			_, told := load(t, c.text, optionsOf(c.before))
			require.Contains(t, told, "--as-is "+c.kind+" ")
			records, told := load(t, c.text, optionsOf(c.before+" "+c.answer))
			require.Empty(t, told)
			var keys []string
			for _, rec := range records {
				keys = append(keys, strings.TrimSuffix(fmt.Sprint(rec.Key.ID, ":", rec.State), ":completed"))
			}
			require.Equal(t, c.keys, strings.Join(keys, " "))
		})
	}
}

func TestTheFileShowsTheOrderOfItsDates(t *testing.T) {
	for rows, want := range map[string]string{
		"a,01/04/2025,\nb,25/03/2025,":               "2025-04-01",
		"a,4/1/2025 9:05,\nb,3/25/2025 9:05,":        "2025-04-01",
		"a,4/1/25,\nb,3/25/25,":                      "2025-04-01",
		"a,1.4.2025,25.3.2027":                       "2025-04-01",
		"a,,1.4.2027\na,,2027-04-01\nb,25.3.2025,":   now.Format(time.DateOnly),
		"a,25/03/2025,\nb,3/25/2025,":                "2025-03-25",
		"a,01/04/2025,\nb,2025-03-25,":               "",
		"a,01/04/2025,\nb,25/03/2025,\nc,3/25/2025,": "",
		"a,01/04/25,\nb,25/03/25,":                   "",
	} {
		records, told := load(t, "key,created,expires\n"+rows, optionsOf("tz"))
		if want == "" {
			require.Empty(t, records, rows)
			require.Regexp(t, "line 2: .* is ambiguous: pass --date-order", told)
			continue
		}
		require.Empty(t, told, rows)
		require.Equal(t, want, records[0].CreatedAt.Format(time.DateOnly), rows)
	}
}
