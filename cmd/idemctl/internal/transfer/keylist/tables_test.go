package keylist

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/simplifiedchinese"

	"github.com/idembolt/idem"
)

// The tables have the columns of the systems that they are named after, and invented rows.
const (
	stripeEvents = "djstripe_id,id,livemode,created,type,data,request_id,idempotency_key\n" +
		"1,evt_A,t,2026-01-13 10:00:00+00,charge.succeeded,{},req_1,order-1\n"
	stripeTriggers = "id,remote_ip,body,valid,processed,exception,created,event_id\n" +
		"1,192.0.2.1,{},t,t,,2026-01-13 10:00:00+00,evt_A\n2,192.0.2.1,{},t,f,boom,2026-01-13 10:00:00+00,evt_B\n"
	cashier      = "id,user_id,type,stripe_id,stripe_status,ends_at\n1,7,default,sub_A,active,NULL\n"
	webhookCalls = "id,name,url,headers,payload,exception\n1,stripe,/hook,{},{},NULL\n2,stripe,/hook,{},{},boom\n"
	failedJobs   = "id,uuid,connection,queue,payload,exception,failed_at\n1,5f0c,redis,default,{},boom,2026-01-13 10:00:00\n"
	delayedJobs  = "id,priority,attempts,handler,last_error,run_at,locked_at,failed_at\n1,0,0,x,,2026-01-13 10:00:00,,\n"
	sidekiq      = `{"class":"Mail","args":[1],"jid":"b4a5","retry":true,"created_at":1768298400.123,"enqueued_at":1768298400.124}`
	celery       = "id,task_id,status,result,date_done,traceback\n" +
		"1,t-a,SUCCESS,\\x8004,2026-01-13,\n2,t-b,FAILURE,,2026-01-13,boom\n3,t-c,STARTED,,,\n"
	jobLog = "Seq\tHost\tStarttime\tJobRuntime\tSend\tReceive\tExitval\tSignal\tCommand\n" +
		"1\t:\t1768298400.123\t     0.003\t0\t0\t0\t0\tgzip a\n2\t:\t1768298400.124\t     0.003\t0\t0\t255\t0\tgzip b\n"
	alipay = "#支付宝业务明细查询\n#账号：[2088]\n#-----业务明细列表-----\n支付宝交易号,商户订单号,业务类型,商品名称,创建时间,订单金额（元）\n" +
		"2026001\t,A1\t,交易\t,茶叶\t,2026-01-13 10:00:00,1.00\n#-----业务明细列表结束-----\n#交易合计：1笔，商家实收共1.00元\n#导出时间：[2026年01月14日]\n"
	wechat = "交易时间,微信订单号,商户订单号,交易状态,订单金额\r\n`2026-01-13 10:00:00,`4200001,`A1,`SUCCESS,`1.00\r\n" +
		"`2026-01-13 10:00:01,`4200002,`A2,`REVOKED,`1.00\r\n总交易单数,应结订单总金额\r\n`2,`1.00\r\n"
)

func inGB18030(t *testing.T, text string) string {
	t.Helper()
	encoded, err := simplifiedchinese.GB18030.NewEncoder().String(text)
	require.NoError(t, err)
	return encoded
}

// optionsOf parses "column:FIELD=NAME", "map:VALUE=STATUS", "clean", "lower", "tz", "extend" and
// the name of an encoding or a format.
func optionsOf(flags string) Options {
	o := Options{Columns: map[string]string{}, Statuses: map[string]string{}}
	for flag := range strings.FieldsSeq(flags) {
		kind, pair, _ := strings.Cut(flag, ":")
		switch name, value, _ := strings.Cut(pair, "="); kind {
		case "column":
			o.Columns[name] = value
		case "map":
			o.Statuses[name] = value
		case "clean":
			o.CleanKeys = true
		case "lower":
			o.LowerUUIDs = true
		case "tz":
			o.Zone = time.UTC
		case "extend":
			o.Extend = true
		case List:
			o.Format = kind
		default:
			o.Encoding = kind
		}
	}
	return o
}

func TestRealTables(t *testing.T) {
	const unfinished, rowNumbers = " suggests that the work is not done", "may be row numbers"
	late := "key,note\na,\n" + strings.Repeat("\n", 70_000) // beyond any buffer
	for _, c := range []struct {
		name, text, flags string
		keys              string // "" if not even --as-is imports the file
		told              string // a part of each message, separated by "|"
	}{
		{"serial id and event id", "id,stripe_event_id\n1,evt_A\n", "", "1", "--column key=stripe_event_id"},
		{"serial id and event id in JSON", `{"id":1,"deliveryId":"a-1"}`, "", "1", "--column key=deliveryId"},
		{"serial id and Stripe's ids", "id,external_id\n1,evt_A\n", "", "1", "--column key=external_id"},
		{"serial id, confirmed", "id,stripe_event_id\n1,evt_A\n", "column:key=id", "1", ""},
		{"serial id and a foreign key", "id,calendar_event_id\n1,7\n", "", "1", "confirm with --column key=id"},
		{"random id and event id", "id,stripe_event_id\n5f0c,evt_A\n", "", "5f0c", "could also be the key"},
		{"request id and event id", "request_id,github_delivery_id\nr1,d1\n", "", "r1", "could also be the key"},
		{"only ids", "id\n1\n", "", "1", ""},
		{"long numeric ids", "id,name\n1234567890123456789,a\n", "", "1234567890123456789", ""},
		{"idempotency table", "id,idempotency_key,user_id,response_code,body\n5f0c,a,u1,201,{}\n", "", "a", ""},
		{"recovery points", "id,idempotency_key,recovery_point\n1,a,finished\n2,b,charge_created\n", "", "a b", `line 3: the column "recovery_point"`},
		{"rate limited", "key,status_code\na,402\nb,429\n", "", "a b", "line 3: the HTTP status 429 asks for a retry"},
		{"business expiry", "key,expiry\na,2020-01-01T00:00:00Z\n", "", "a", "--column expires="},
		{"unrelated creation date", "key,Created\na,03/Feb/26 9:05 AM\n", "", "", "--column created=|bad rows"},
		{"unrelated expiry", "key,Expires\na,12/28\n", "", "", "--column expires=|bad rows"},

		{"processed flag", "event_id,processed\na,t\nb,f\n", "", "a b", `line 3: the column "processed"` + unfinished},
		{"processed flag in JSON", `{"event_id":"a","isProcessed":false}`, "", "a", unfinished},
		{"processed flag and a payment's status", "event_id,status,processed\na,succeeded,0\n", "", "a", unfinished},
		{"processed flag, all set", "event_id,processed\na,t\n", "", "a", ""},
		{"processed flag, accepted", "event_id,processed\na,f\n", "column:status=", "a", ""},
		{"processed flag, unmapped", "event_id,processed\na,t\n", "column:status=processed", "", "--map-status|bad rows"},
		{"processed flag, mapped", "event_id,processed\na,T\nb,f\n", "column:status=processed map:t=completed map:f=skip", "a", ""},
		{"processed time", "event_id,processed_at\na,2026-01-13\nb,\\N\n", "", "a b", `line 3: the column "processed_at"`},
		{"processed time, mapped", "event_id,processed_at\na,2026-01-13\nb,\\N\n", "column:status=processed_at map:*=completed map:=skip", "a", ""},
		{"a wildcard is not empty", "key,status\na,x\nb,\n", "map:*=completed", "a b:interrupted", ""},
		{"result as status", "key,result\na,success\nb,failure\n", "", "a b", `line 3: the column "result"`},
		{"error of an earlier attempt", "key,status,last_error\na,done,boom\n", "", "a", ""},
		{"map without a column", "a\n", "map:t=completed", "", "needs a status column|bad rows"},
		{"map to nonsense", "key,status\na,t\n", "map:t=yes", "", `"yes" is unknown`},
		{"map of everything", "key,status\na,t\n", "map:*=skip", "", "skips every row"},

		{"dj-stripe events", stripeEvents, "", "order-1", "--column key=id"},
		{"dj-stripe events without requests", strings.Replace(stripeEvents, "order-1", "", 1), "", "", "--column key=id|the id is empty|bad rows"},
		{"dj-stripe events, chosen", stripeEvents, "column:key=id", "evt_A", ""},
		{"dj-stripe triggers", stripeTriggers, "", "", "could be the key"},
		{"dj-stripe triggers, chosen", stripeTriggers, "column:key=event_id", "evt_A evt_B", `"body" would be replayed|"processed" or "exception"`},
		{"dj-stripe triggers, mapped", stripeTriggers, "column:key=event_id column:body= column:status=processed map:t=completed map:f=skip", "evt_A", ""},
		{"Cashier", cashier, "", "1", `--column key=stripe_id|"stripe_status"`},
		{"spatie", webhookCalls, "", "1 2", rowNumbers + `|line 3: the column "exception"`},
		{"spatie, mapped", webhookCalls, "column:key=id column:status=exception map:=completed map:*=skip", "1", ""},
		{"Laravel failed jobs", failedJobs, "", "1", `--column key=uuid|"exception" or "failed_at"`},
		{"Delayed Job", delayedJobs, "", "1", rowNumbers + `|"run_at"`},
		{"Sidekiq", sidekiq, "", "", "the key field is missing|bad rows"},
		{"Sidekiq, chosen", sidekiq, "column:key=jid", "b4a5", `"enqueued_at"`},
		{"Celery", celery, "", "1 2:failed 3:interrupted", "--column key=task_id"},
		{"Celery, mapped", celery + "4,t-d,RETRY,,,\n", "column:key=task_id map:retry=skip", "t-a t-b:failed t-c:interrupted", ""},
		{"parallel", jobLog, "column:key=Command", "gzip a gzip b", `line 3: the column "Exitval"`},
		{"parallel, mapped", jobLog, "column:key=Command column:status=Exitval column:created=Starttime map:0=completed map:*=failed", "gzip a gzip b:failed", ""},
		{"parallel, killed", strings.Replace(jobLog, "255\t0", "0\t9", 1), "column:key=Command column:status=Exitval map:0=completed", "gzip a gzip b", `"Signal"`},
		{"Alipay", inGB18030(t, alipay), "column:key=商户订单号", "", "--encoding gb18030"},
		{"Alipay, decoded", inGB18030(t, alipay), "column:key=商户订单号 gb18030", "A1", ""},
		{"Alipay, converted", alipay, "column:key=商户订单号 gb18030", "", "no header with a key column"},
		{"WeChat", wechat, "column:key=商户订单号", "`A1 `A2", `backtick|line 3: the column "交易状态"`},
		{"WeChat, mapped", bom + wechat, "column:key=商户订单号 column:status=交易状态 map:REVOKED=skip clean gb18030", "A1", ""},
		{"WeChat, cut short", strings.Replace(wechat, ",`A2,`REVOKED,`1.00", "", 1), "column:key=商户订单号", "", "backtick|expected 5 columns|bad rows"},
		{"Chinese statuses", inGB18030(t, "单号,状态\n甲𠀀,成功\n乙,失败\n"), "column:key=单号 column:status=状态 map:成功=completed map:失败=failed gb18030", "甲𠀀 乙:failed", ""},

		{"decorated", "key\n=\"007\"\n'008\n9.0\n\u200b10\n1.05\n", "", "=\"007\" '008 9.0 \u200b10 1.05", "--as-is formula|--as-is decorated|--as-is invisible"},
		{"decorated, cleaned", "key\n\"=\"\"007\"\"\"\n'008'\n9.0\n\u200b`10\n1.05\n4.00\n\u200b5.00\nx\U000e007f\n", "clean", "007 008 9 10 1.05 4.00 5.00 x\U000e007f", ""},
		{"decorated list", "1001.0\n", "", "1001.0", "decimal point"},
		{"decorated JSON", `{"key":1001.0,"status_code":200.0}`, "clean", "1001", ""},

		{"GB18030 in an ignored column", inGB18030(t, "key,note\na,订单\n"), "", "a", ""},
		{"GB18030 late", inGB18030(t, late+"订单,\n"), "", "", "--encoding gb18030|bad rows"},
		{"GB18030 late, decoded", inGB18030(t, late+"订单,\n"), "gb18030", "a 订单", ""},
		{"GB18030 file that is valid UTF-8, decoded", inGB18030(t, "key\n学校\n"), "gb18030", "学校", ""},
		{"GB18030 cut short", "key\na\n\xd1\n", "gb18030", "", "line 3: not valid gb18030|bad rows"},
		{"GB18030 list, cut short", "a\n\xd1\n", "list gb18030", "", "line 2: not valid gb18030|bad rows"},
		{"GB18030 list", inGB18030(t, "订单\n"), "list gb18030", "订单", ""},
		{"UTF-8 that resembles GB18030", "key\nда\n", "utf-8", "да", ""},
		{"UTF-8 with accents", "key\ncafé\nMüller\n", "", "café Müller", ""},
		{"UTF-8 in Russian", "key\nда\nнет\n", "", "да нет", ""},
		{"UTF-8 and a binary column", "key,hash\n订单,\xff\xfe\n", "", "订单", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			records, told := load(t, c.text, optionsOf(c.flags))
			var keys []string
			for _, rec := range records {
				keys = append(keys, strings.TrimSuffix(fmt.Sprint(rec.Key.ID, ":", rec.State), ":"+idem.Completed.String()))
			}
			require.Equal(t, c.keys, strings.Join(keys, " "), told)
			messages, parts := strings.Split(strings.TrimSpace(told), "\n"), strings.Split(c.told, "|")
			require.Len(t, messages, len(parts))
			for i, part := range parts {
				require.Contains(t, messages[i], part)
			}
			require.Equal(t, c.told == "", told == "", told)
		})
	}
}
