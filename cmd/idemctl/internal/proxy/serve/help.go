package serve

const proxyText = `Forwards requests to a service over HTTP and makes the protected ones
idempotent: a POST or PATCH that is sent again with the same Idempotency-Key
gets the response of the first one, and the service does not see it. What a
client gets in each case is in docs/http.md. --to is an http, https or h2c
(HTTP/2 without TLS) URL, whose path is prepended to each request's.

Without --route every POST and PATCH is protected and must have a key, and a PUT
or DELETE is protected if it has one. With routes, only those are protected, and
everything else passes untouched. A route is a pattern of Go's net/http,
[METHOD ][HOST]/PATH, where {id} stands for a segment, {rest...} or a slash at
the end for all that follows. Without a method it protects the same four, or
only POST and PATCH with webhook or key-fields. Settings may follow, such as
'POST /charges policy=payments timeout=30s'.

The spellings :id, <id> and <int:id> also match any one segment; a final *,
*rest or <path:rest> matches the rest of the path.

The policy sets retention and crash recovery: payments (72 hours), orders and
api (24 hours), or one defined in the file. The presets never rerun a request
whose outcome is unknown. A webhook route keeps its events for 35 days, unless
its policy is defined in the file and sets retention.

Every route needs --credentials, --scope-header or a signature, because a replay
skips the service's authentication. --credentials names the headers that
identify a caller, such as Authorization or Cookie:sid, and a duplicate must
have the same values. A protected request that has none of them gets 401, unless
its route has a signature.

With none in the list, callers without those headers count as one, and can get
each other's responses. none alone treats all callers so. usual stands for 25
common headers and none, so it misses any other header; it has no effect on a
route with a scope header or a signature.

Scopes separate keys: --scope applies to all requests, --scope-header gives each
header value a separate scope, and the two can be combined. A trusted gateway
must set the header: a client that controls it can read other clients'
responses. A route can set its own scope, scope-header and credentials; none
turns either of the last two off.

If the service is unreachable, the proxy returns 502 and releases the key. If
the connection breaks after the request was sent, or --timeout expires, the
outcome is unknown: it returns 502 or 504, and duplicates get 409 until an
operator runs idemctl resolve, unless the policy allows a rerun.

The file of --config is YAML and uses the flags' names. docs/proxy.md has an
example, and lists the route settings, which also work in --route.

A webhook route records only success. key-fields takes the key from the body or
the query. docs/webhooks.md has routes for Stripe, Slack and other senders.

With signature (stripe, slack, github, shopify or standard-webhooks) and
secret-file, a route rejects unsigned, wrongly signed and stale requests before
it uses the store.

Rejected requests and upstream failures are logged to standard error, with the
key's id hashed. gRPC calls are forwarded unprotected unless a route matches.

The proxy locks the store; other idemctl commands use its admin socket. On
SIGINT, SIGTERM or SIGHUP it stops accepting requests, waits up to --drain for
running ones, and then ends event streams. A second SIGINT or SIGTERM stops it
immediately. There is no reload. --check lists all errors and exits with 0 or 2.`
