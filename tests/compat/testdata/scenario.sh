# Uses idemctl as scripts do. It runs once for the baseline and once for the working tree, in an empty directory.
# Add a step for every new exit code and JSON document. If the baseline rejects a step as a usage error, that step is not compared.
set -euo pipefail
trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT
trap 'echo "scenario.sh:$LINENO: $BASH_COMMAND failed" >&2' ERR
export IDEM_DB=idem.db

# step CODE COMMAND reports the exit code and output of COMMAND. The working tree must exit with CODE.
step() {
  local code=0
  eval "$2" >stdout 2>stderr || code=$?
  printf '\0%s' "$section: $2" "$1" "$code" "$(<stdout)" "$(<stderr)"
}

# run ARG... calls idemctl run and prints its result file.
run() {
  local code=0
  idemctl run --result-file result.json "$@" >/dev/null || code=$?
  cat result.json
  return $code
}

# url FILE prints the first URL that the last background job writes to FILE.
url() {
  until [[ -e $1 && $(<"$1") =~ http://127\.0\.0\.1:[0-9]+ ]]; do
    kill -0 $! || { cat "$1" >&2; return 1; }
    sleep 0.05
  done
  echo "${BASH_REMATCH[0]}"
}

section=usage
step 0 'idemctl version -o json'
step 0 'idemctl --version'
step 2 'idemctl no-such-command'
step 2 'idemctl ls --no-such-flag'
step 2 'idemctl get'
step 1 'idemctl ls --db missing.db'

fixture seed

section=run
step 0 'run --key ok -- echo hello'
step 0 'run --key ok -- echo hello # replayed'
step 125 'run --key ok -- echo other'
step 9 'run --key failing -- sh -c "exit 9"'
step 3 'idemctl get run/failing'
step 3 'idemctl get run/failing --run-output'
step 124 'run --key slow --timeout 50ms -- sleep 600'
step 76 'run --key slow --timeout 50ms -- sleep 600 # interrupted'
step 126 'run --key plain -- ./stdout'
step 127 'run --key absent -- ./absent'
echo 'exec idemctl run --key nested -- sh nested.sh' >nested.sh
step 75 'sh nested.sh'
step 74 'idemctl run --key full -- echo hello >/dev/full'
step 0 'run --key long --max-output 4 -- echo 0123456789'
step 77 'run --key long --max-output 4 -- echo 0123456789 # replayed'
step 5 'idemctl get run/long --run-output'

section=token
token=$(idemctl token issue --scope signup --ttl 1h)
step 0 'idemctl token issue --scope invite --ttl 1h -o json'
step 0 'idemctl token consume --scope signup -- "$token"'
step 1 'idemctl token consume --scope signup -- "$token" # used'
step 0 'idemctl token inspect --scope signup -o json -- "$token"'
step 3 'idemctl token inspect --scope invite -- "$token"'

section=inspect
for key in charge/{completed,failed,interrupted,abandoned} {lock,inbox,chunk,unreadable,fsm,table,debounce,intent}/1 run/ok; do
  step 0 "idemctl get $key -o json"
done
step 0 'idemctl get "$(idemctl ls signup/ -o name)" -o json'
step 0 'idemctl get "$(idemctl ls --kind table.unique -o name)" -o json'
step 3 'idemctl get charge/none'
for format in json jsonl csv; do
  step 0 "idemctl ls charge/ -o $format"
  step 0 "idemctl outbox ls --parked -o $format"
done
step 0 'idemctl ls -o json'
for command in info stats report check 'fsm show fsm/1'; do
  step 0 "idemctl $command -o json"
done
step 0 'idemctl report --format json'
step 4 'idemctl check --strict'
step 2 'idemctl verify --strict --timeout 5m'
step 2 'idemctl verify -o json'
step 4 'idemctl doctor -o json'
step 3 'idemctl fsm show fsm/none'
step 6 'idemctl top'

section=outbox
step 5 'idemctl outbox retry e1 none -o json'
step 3 'idemctl outbox retry none'
step 2 'idemctl outbox drop e2'
step 5 'idemctl outbox drop e2 none --yes -o json'
step 0 'idemctl outbox ls --payload -o json'
step 0 'idemctl outbox stats -o json'

section=backup
step 0 'idemctl snapshot snapshot.db'
step 0 'idemctl verify snapshot.db -o json'
step 0 'idemctl export --with-secret'
cp stdout export.jsonl
head -n 2 export.jsonl >truncated.jsonl
step 0 'idemctl verify export.jsonl -o json'
step 4 'idemctl verify truncated.jsonl -o json'
step 0 'idemctl import export.jsonl --db imported.db -o json'

section=maintain
step 0 'idemctl resolve charge/abandoned --failed declined --reason checked'
step 0 'idemctl resolve run/slow --completed --reason checked'
step 0 'idemctl get run/slow -o json'
step 0 'idemctl resolve run/slow --retry --reason corrected'
step 1 'idemctl resolve charge/completed --retry --reason checked'
step 3 'idemctl resolve charge/none --retry --reason checked'
step 2 'idemctl purge charge/failed'
step 0 'idemctl purge --state failed --dry-run -o json'
step 5 'idemctl purge charge/failed charge/none --yes -o json'
step 0 'idemctl purge --expired --yes -o json'
step 0 'idemctl run --key spare -- true'
step 0 'idemctl extend run/spare --retention 1800d --yes -o json'
step 3 'idemctl extend charge/none --retention 1d --yes'
step 5 'idemctl extend run/spare charge/none --retention 1d --yes'
step 0 'idemctl purge run/spare --backup purged.jsonl --yes -o json'
step 0 'idemctl compact -o json'
step 0 'idemctl reset-journal --yes'

section=corrupt IDEM_DB=corrupt.db
fixture seed
fixture corrupt
step 4 'idemctl check -o json'
step 1 'idemctl ls charge/ -o json'
step 1 'idemctl get charge/corrupt'
step 0 'idemctl purge charge/corrupt --damaged --yes -o json'

section=locked IDEM_DB=locked.db
fixture serve >service.log 2>&1 &
service=$(url service.log)
for command in info ls stats report; do
  step 0 "idemctl $command --lock-timeout 0 -o json"
done
step 3 'idemctl get charge/1 --lock-timeout 0 -o json'
for command in check 'purge --expired --yes'; do
  step 6 "idemctl $command --lock-timeout 0 -o json"
done

section=proxy IDEM_DB=idem.db
idemctl proxy --listen 127.0.0.1:0 --to "$service" --scope shop --credentials usual >proxy.log 2>&1 &
proxy_pid=$! proxy=$(url proxy.log)
step 0 'curl -sf $proxy -H "Idempotency-Key: order-0123456789abcdef" -d amount=5'
step 0 'curl -s $proxy -H "Idempotency-Key: order-0123456789abcdef" -d amount=500'
step 0 'curl -s $proxy -d amount=5'
step 0 'idemctl probe --dry-run -o json -- $proxy -d amount=5'
step 0 'idemctl probe --yes --only repeat -o json -- $proxy -d amount=5'

# api METHOD PATH [BODY] prints the response of the admin API, then its status. It exits with 22 if the status is an error.
api() { curl -sS --fail-with-body -w '{"status": %{http_code}}' --unix-socket idem.db.sock -X "$1" "http://idem/v1/$2" ${3:+-d "$3"}; }

section=service
for command in info stats top; do
  step 0 "idemctl $command -o json"
done
for path in info counters history attempts check metrics outboxes 'records?prefix=charge/&values=true&stored=true' \
  'outbox?bucket=outbox&parked=true&payloads=true' 'owner?name=r:gone' 'record?key=charge/completed&stored=true'; do
  step 0 "api GET '$path'"
done
stored="{$(grep -o '"stored": *"[^"]*"' stdout)}"
step 22 'api PUT record?key=charge/completed "$stored"'
step 22 'api DELETE "record?key=charge/completed&version=999999"'
step 22 'api GET record?key=charge/none'
step 22 'api POST discard?key=charge/completed'
step 0 'api GET snapshot >/dev/null'
step 0 'api POST settle?key=charge/interrupted "{\"verdict\": \"failed\", \"error\": \"declined\", \"reason\": \"checked\"}"'
for path in 'outbox/retry?bucket=outbox&id=e3' 'outbox/drop?bucket=outbox&id=e4' expire?limit=10 versions?above=1000 compact; do
  step 0 "api POST '$path'"
done
step 0 'api POST event "{\"event\": \"replayed\", \"key\": \"charge/completed\"}"'
idemctl tail --event replayed -o jsonl >tail.jsonl &
until [ -s tail.jsonl ]; do
  kill -0 $!
  idemctl run --quiet --key ok -- echo hello >/dev/null
done
step 0 'head -n 1 tail.jsonl'
step 143 'kill $! && wait $! # tail'

section=stopped
step 0 'kill $proxy_pid && wait $proxy_pid'
step 0 'idemctl get shop/order-0123456789abcdef -o json'
step 130 'run --key int -- sh -c "kill -INT \$PPID; exec sleep 600"'
step 143 'run --key term -- sh -c "kill -TERM \$PPID; exec sleep 600"'
