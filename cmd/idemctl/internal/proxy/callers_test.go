package proxy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEveryRouteMustIdentifyItsCallers(t *testing.T) {
	t.Parallel()
	const missing = "no caller identity specified"
	signed := fmt.Sprintf("{signature: stripe, secret-file: %q, scope: signed}", secretFile(t, newSecret))
	for file, want := range map[string]string{
		"":                              missing,
		"routes: {/a: {webhook: true}}": "f:3: route /a: " + missing,
		"routes: {/a: {credentials: none}, /b: {}}":                 "route /b: " + missing,
		"routes: {/a: " + signed + ", /b: {}}":                      "route /b: " + missing,
		"scope-header: X-T\nroutes: {/a: {scope-header: none}}":     "route /a: " + missing,
		"credentials: [usual, X-User]":                              "usual cannot be combined",
		"credentials: none":                                         "",
		"credentials: usual":                                        "",
		"credentials: X-User":                                       "",
		"scope-header: X-T":                                         "",
		"routes: {/a: " + signed + "}":                              "",
		"routes: {/a: {credentials: X-U}, /b: {scope-header: X-T}}": "",
	} {
		c, err := Parse("f", strings.NewReader("to: http://127.0.0.1:3000\nscope: shop\n"+file))
		if err == nil {
			err = c.Validate()
		}
		if want == "" {
			require.NoError(t, err, file)
		} else {
			require.ErrorContains(t, err, want, file)
		}
	}
}

// tests/upgrade replays stored requests under usual. This is what it means for each kind of route.
func TestUsualCredentials(t *testing.T) {
	t.Parallel()
	require.Len(t, usualCredentials(), 25, "the help and the error name this number")
	for route, want := range map[string]string{
		"POST /a":                          "422 mismatch",
		"POST /a credentials=Usual":        "422 mismatch",
		"POST /a scope-header=X-T":         "200 replayed",
		"POST /a signature=stripe SECRETS": "200 replayed",
		"POST /a signature=stripe SECRETS credentials=X-Api-Key": "422 mismatch",
	} {
		p := newRig(t, nil, "/unused")
		as := func(caller string) string {
			header := map[string]string{"Idempotency-Key": "k", "X-T": "t", "X-Api-Key": caller}
			return p.deliver(t, delivery{routes: route, target: "/a", header: header})
		}
		require.Equal(t, "200 executed", as("ada"), route)
		require.Equal(t, want, as("bob"), route)
	}
}

func TestWhichRoutesRejectAnonymousCallers(t *testing.T) {
	t.Parallel()
	for route, want := range map[string]string{
		"POST /a":                       "200 executed",
		"POST /a credentials=X-Api-Key": "401 ignored",
		"POST /a credentials=X-Api-Key webhook=true":                   "401 ignored",
		"POST /a credentials=X-Api-Key scope-header=X-T":               "401 ignored",
		"POST /a credentials=X-Api-Key signature=stripe SECRETS":       "200 executed",
		"POST /a credentials=X-Api-Key key=optional key-header=X-Id":   "200 ignored",
		"POST /a credentials=X-Api-Key key=optional key-fields=absent": "200 ignored",
	} {
		header := map[string]string{"Idempotency-Key": "k", "X-T": "t"}
		require.Equal(t, want, newRig(t, nil, "/unused").deliver(t, delivery{routes: route, target: "/a", header: header}), route)
	}
}
