// Package probe asks a service over HTTP whether its requests can be sent again: does a repeat with the same Idempotency-Key
// get the first answer, and is the work done once? It works on any service, in any language.
//
// [Run] sends a request that does the work, and then what clients, networks and machines make of it: the same again, many at
// once, with other content, broken off in the middle, without a key, by another tenant, after a restart. Each check is a
// [Result]: what was sent, what came back, what the IETF Idempotency-Key draft and Stripe ask for, and what to do.
//
//	report, err := probe.Run(ctx, probe.Config{
//		Request: probe.Request{URL: "http://127.0.0.1:3000/charges", Header: header, Body: []byte(`{"amount":120}`)},
//		Effects: func(ctx context.Context) (int64, error) { return countCharges(ctx) },
//	})
//
// In a test idemtest.ExerciseHTTP makes a subtest of each check.
//
// # What it can know
//
// Whether work was done twice is certain only where something counts it: [Config.Effects]. Without that the answers have to
// tell. A repeat whose id differs from the first one was likely carried out again. A service that says "ok" to everything
// tells nothing, and the verdict is [Unclear]. What may differ between two answers to one request (Date, ids of requests,
// timestamps) is not compared. A repeat with another 2xx status, such as 200 after 201, is a [Note].
//
// # What it does to the service
//
// The requests are real, so it belongs in front of a test system. [Config.Plan] says before how many there will be, and how
// often the work is done. Nothing is sent of which Config does not say that it may be: other content, other credentials and a
// restart are checked only where they are given. Each request has a connection of its own to the service, over HTTP/1.1 and
// never through a proxy of the environment: connections are broken off on purpose.
package probe
