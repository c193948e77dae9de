package token_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/token"
)

func TestFormWithoutLengthArrives(t *testing.T) {
	t.Parallel()
	tokens := newTokens(t, newMemory(t))
	echo := tokens.Protect(userOf)(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) }))
	for _, length := range []int64{0, -1} {
		form := "amount=120&" + token.FormField + "=" + issue(t, tokens, "alice")
		r := request(strings.NewReader(form), "Content-Type", urlencoded)
		r.ContentLength = length
		require.Equal(t, form, serve(echo, r).body)
	}
}
