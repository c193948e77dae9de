// Package idemconnect makes calls of Connect v2 idempotent: a call that is sent again with the same Idempotency-Key gets the reply
// of the first one, or its error with all details, and the handler does not run again. It works the same for clients that
// speak Connect, gRPC or gRPC-Web, and for plain HTTP with JSON.
//
//	protect, err := idemconnect.NewServer(guard, idemconnect.Config{
//		Scope: func(ctx context.Context, _ *idemrpc.Call) (string, error) { return "charges:" + tenantOf(ctx), nil },
//	})
//	if err != nil {
//		return err
//	}
//	server := connect.NewServer(authenticate, protect)
//	paymentsconnect.RegisterPaymentsHandler(server, service)
//	connecthttp.Mount(mux, server)
//
// What a key means, how long it is kept and what follows a crash is decided by the guard and its policy: see package idem.
//
// # Which calls
//
// By default the server asks for a key on every unary method, except those whose proto declares an idempotency_level, and the
// services of gRPC, such as health and reflection. A stream passes without a key and is refused with one. Config.Methods
// changes that for a method or a service; a stream is then guarded by its first message. The
// proto file of a guarded method must be linked into the program, as generated code ensures.
//
// # Who is asking
//
// Two clients that choose the same key must not get each other's replies, so Config needs Scope or
// Credentials. Prefer a Scope that returns the account or the tenant. Without one, keys belong to
// the method, and the headers in Credentials must be the same on a repeat. A call without any of
// them is rejected, unless the list has "none". The interceptor does not look at the
// certificate that a client has shown: where that is what tells clients apart, a Scope is needed. Choose
// before the first deployment: setting or changing Scope later makes earlier keys new, so their
// retries run again.
//
// Authentication goes outside: a repeat is answered without the handler, and without interceptors behind this one.
//
// # What a client gets
//
//	first call                   executed      the handler's reply or error
//	the same, turned away        released      the handler's error; a retry runs
//	repeat, when it is done      replayed      the same reply, or the same error with its details
//	repeat, while it runs        in-progress   aborted with RetryInfo, or with "Prefer: wait=10" the reply when it is done
//	other request, same key      mismatch      invalid_argument with BadRequest, which names the fields
//	repeat after a crash         interrupted   failed_precondition, until the policy or a person settles it
//	repeat, reply not kept       replayed      already_exists
//	no key, or a bad one         ignored       invalid_argument
//	none of Credentials          ignored       unauthenticated
//	store cannot be used         ignored       unavailable with RetryInfo
//
// The middle column is the header Idempotency-Status; of a stream that ran it is a trailer. Answers that are not the handler's
// have a google.rpc.ErrorInfo with the domain "idem" and a reason of package idemrpc. docs/rpc.md in the repository has all
// of the rules, and what the error of a handler means for the key.
//
// # Deadlines
//
// The context of a guarded handler does not end with the client's deadline, nor when the client hangs up, but after
// Config.HandlerTimeout: the retry gets what became of the work. Handlers reach their attempt with idem.AttemptFrom.
package idemconnect
