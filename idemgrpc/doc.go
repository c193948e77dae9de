// Package idemgrpc makes gRPC calls idempotent: a call that is sent again with the same idempotency-key gets the reply of the
// first one, or its error with all details, and the handler does not run again.
//
//	protect, err := idemgrpc.NewServer(guard, idemgrpc.Config{
//		Scope: func(ctx context.Context, _ *idemrpc.Call) (string, error) { return "charges:" + tenantOf(ctx), nil },
//	})
//	if err != nil {
//		return err
//	}
//	server := grpc.NewServer(
//		grpc.ChainUnaryInterceptor(authenticate, protect.Unary),
//		grpc.ChainStreamInterceptor(authenticateStream, protect.Stream),
//	)
//
// What a key means, how long it is kept and what follows a crash is decided by the guard and its policy: see package idem.
//
// # Which calls
//
// By default the server asks for a key on every unary method, except those whose proto declares an idempotency_level and the
// services of gRPC itself, such as health and reflection. A stream passes without a key and is refused with one. Config.Methods
// changes that for a method or a service; a stream is then guarded by its first message.
//
// # Who is asking
//
// Two clients that choose the same key must not get each other's replies, so Config needs Scope or
// Credentials. Prefer a Scope that returns the account or the tenant. Without one, keys belong to
// the method and to the caller that a client certificate names, and the metadata in Credentials
// must be the same on a repeat. A call with neither a certificate nor that metadata is rejected,
// unless the list has "none". Choose before the first deployment: setting or changing Scope later
// makes earlier keys new, so their retries run again.
//
// Authentication goes outside: a repeat is answered without the handler, and without interceptors behind this one.
//
// # What a client gets
//
//	first call                   executed      the handler's reply or error
//	the same, turned away        released      the handler's error; a retry runs
//	repeat, when it is done      replayed      the same reply, or the same error with its details
//	repeat, while it runs        in-progress   ABORTED with RetryInfo, or with "prefer: wait=10" the reply when it is done
//	other request, same key      mismatch      INVALID_ARGUMENT with BadRequest, which names the fields
//	repeat after a crash         interrupted   FAILED_PRECONDITION, until the policy or a person settles it
//	repeat, reply not kept       replayed      ALREADY_EXISTS
//	no key, or a bad one         ignored       INVALID_ARGUMENT
//	none of Credentials          ignored       UNAUTHENTICATED
//	store cannot be used         ignored       UNAVAILABLE with RetryInfo
//
// The middle column is the metadata idempotency-status: a header, or a trailer if the handler has sent its header. An error has it
// in the trailer, and also in the header if it is final, which means that a retry cannot get another answer.
// Answers that are not the handler's have a google.rpc.ErrorInfo with the domain "idem" and a reason of package idemrpc.
// docs/rpc.md in the repository has all of the rules, and what the error of a handler means for the key.
//
// # Deadlines
//
// The context of a guarded handler does not end with the client's deadline, nor when the client hangs up, but after
// Config.HandlerTimeout: the retry gets what became of the work. Handlers reach their attempt with idem.AttemptFrom.
package idemgrpc
