package keylist

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDoubtfulRows(t *testing.T) {
	const id, exitCodes = "0a0a0a0a-0000-4000-8000-00000000000f", "--column status=NAME --map-status '0=completed,*=skip'"
	for _, c := range []struct {
		name, text, flags string
		keys              string // "" if not even --as-is imports the file
		told              string // a part of each message, separated by "|"
	}{
		{"Svix", "id,svix_id\n" + id + ",msg_A\n", "", id, "--column key=svix_id"},
		{"GitHub", "id,user_id,delivery_guid\n" + id + ",u1,5f0c\n", "", id, "--column key=delivery_guid"},
		{"Svix and row numbers", "id,user_id,svix_id\n1,u1,msg_A\n", "", "1", "--column key=svix_id"},
		{"Svix, confirmed", "id,svix_id\na,msg_A\n", "column:key=id", "a", ""},

		{"timeouts", "key,status,status_code\na,failed,504\nb,failed,408\nc,failed,500\n", "", "a:failed b:failed c:failed", "line 2: the HTTP status 504 is a timeout|(also line 3)"},
		{"timeout as status", "key,status\na,408\n", "", "a", "408=processing"},
		{"timeout, emptied", "key,status,status_code\na,,\n", "", "a:interrupted", ""},

		{"psql", " event_id\n----------\n a\n(1 row)\n", "", "---------- a (1 row)", ""},
		{"psql as a list", " event_id\n----------\n a\n(1 row)\n", "list", " event_id ----------  a (1 row)", "--as-is space"},
		{"psql, unaligned", "order_id\na\nb\n(2 rows)\n", "", "order_id a b (2 rows)", ""},
		{"unknown header", "\nstripe_event_id\nevt_A\n", "", "stripe_event_id evt_A", ""},
		{"unknown header, chosen", "stripe_event_id\nevt_A\n", "column:key=stripe_event_id", "evt_A", ""},
		{"ids that are no header", "evt_paid\norder_id\n-1\n(a)\n", "", "evt_paid order_id -1 (a)", ""},

		{"table as a list", "id,name\n1,a\n", "list", "id,name 1,a", "line 1: the line looks like a header with an id column"},
		{"titled table as a list", "\nDone\nname;\"orderId\"\na;1\n", "list", `Done name;"orderId" a;1`, "line 3: the line looks like a header"},
		{"objects as a list", `{"n":1}`, "list", `{"n":1}`, ""},
		{"objects with an id as a list", `{"orderId":1}`, "list", `{"orderId":1}`, "an id field|--column key=NAME"},
		{"row above the header", "a,1\nkey,n\nb,2\n", "", "", "line 1, which looks like a row"},
		{"row taken for the header", "code,n\nCA,1\nID,2\nNY,3\n", "", "", "--column key=NAME"},
		{"row taken for the header, chosen", "code,n\nCA,1\nID,2\nNY,3\n", "column:key=code", "CA ID NY", ""},
		{"shifted row", "name,key,note\nAda,a,\nHopper, Grace,b,\n", "", "a Grace", "line 3: |--as-is shifted"},
		{"two columns like a status", "key,club_status,pay_status\na,gold,ok\nb,gold,failed\n", "", "a b", `"club_status" or "pay_status"|(also line 3)`},
		{"an address", "key,billing_state,real_estate\na,NY,house\nb,OK,\n", "", "a b", ""},
		{"a known state in a later row", "key,job_state\na,stuck\nb,done\nc,\n", "", "a b c", `line 2: the column "job_state"|(also line 4)`},
		{"a declined state", "key,payment_state\na,declined\n", "", "a", `"payment_state"`},
		{"a declined status", "key,payment_status\na,declined\n", "", "a", `"payment_status"`},
		{"an address in a queue", "key,billing_state,run_at\na,NY,2026-01-13\n", "", "a", `column "run_at" suggests`},
		{"a measured error", "key,margin_of_error\na,4\nb,3.1\n", "", "a b", ""},
		{"an error among measurements", "key,last_error\na,0.5\nb,timeout\n", "", "a b", `line 3: the column "last_error"`},
		{"exit codes of a data frame", "key,exit_code\na,0.0\nb,1.0\n", "", "a b", `line 3: the column "exit_code"`},
		{"a stock", "key,available\na,4\nb,yes\n", "", "a b", ""},
		{"a due time", "key,available_at\na,1768298400\nb,2026-01-13\n", "", "a b", `"available_at"|(also line 3)`},
		{"separators", "null\nSmith, David\na;b|c\nhttp://h/?f=name,id\n", "list", "null Smith, David a;b|c http://h/?f=name,id", ""},
		{"long id", "key\n" + strings.Repeat("x", 900), "", "", "at most 255|with --format list"},
		{"id with a tab", `{"key":"a\tb"}`, "", "", "control character|with --format list"},
		{"unrelated status", "key,status\na,gold\n", "", "", "--map-status|unrelated column, pass --column status="},
		{"unrelated statuses", "key,status,state\na,gold,CA\n", "", "", "unrelated column, pass --column status="},
		{"nested status", `{"key":"a","status":{}}`, "", "", "unrelated column, pass --column status="},
		{"unrelated statuses, ignored", "key,status,state\na,gold,CA\n", "column:status=", "a", ""},

		{"exit code 0", "key,exit_code\na,0\n", "column:code=exit_code", "a:interrupted", ""},
		{"exit code 1", "key,exit_code\na,1\n", "column:code=exit_code", "", exitCodes + "|bad rows"},
		{"exit codes, mapped", "key,exit_code\na,0\nb,1\n", "column:status=exit_code map:0=completed map:*=skip", "a", ""},

		{"unknown mapping", "key,status\na,t\n", "map:t=Done；f=skip", "", `"Done；f=skip" is unknown`},
	} {
		t.Run(c.name, func(t *testing.T) {
			records, told := load(t, c.text, optionsOf(c.flags))
			var keys []string
			for _, rec := range records {
				keys = append(keys, strings.TrimSuffix(fmt.Sprint(rec.Key.ID, ":", rec.State), ":completed"))
			}
			require.Equal(t, c.keys, strings.Join(keys, " "), told)
			require.Equal(t, c.told == "", told == "", told)
			for part := range strings.SplitSeq(c.told, "|") {
				require.Contains(t, told, part)
			}
		})
	}
}
