package probe

const probeText = `Tests how a service handles a request that is retried with the same
Idempotency-Key, sent concurrently, changed, aborted, sent with a missing or
malformed key, sent by another client, or retried after a restart. Results are
compared with the IETF Idempotency-Key draft and with Stripe, and each fault
comes with a suggested fix. The requests have real side effects: use a test
system.

The request uses curl syntax and must succeed with every new key. Use {{new}}
for values that must be unique, such as an order number. Any key is replaced.
Commands run with sh -c, or cmd /c on Windows; that of --restart may return
before the service is ready.

To detect duplicate work reliably, use --effects to count side effects on an
otherwise idle service. Without it, only responses are compared. Checks that
need another flag are skipped without it. --effects must return an integer, a
JSON array, whose length counts, or a JSON object with one number.

idemctl shows the number of requests and prompts unless --yes is given.
Credentials, keys and bodies are never printed. Use -H @FILE to keep headers out
of the process list.

Exit code 4 means that faults were found, 1 that the service is unreachable or
rejects the original request.`
