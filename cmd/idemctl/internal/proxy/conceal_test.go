package proxy

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestErrorsOmitMisplacedSecrets(t *testing.T) {
	t.Parallel()
	for _, secret := range []string{"whsec_Zq9Zq9", "Zq9f00", "Zqletters"} {
		fill := strings.NewReplacer("$S", secret).Replace
		for _, file := range []string{
			"routes: {/a: {signature: stripe, secret-file:$S}}",
			"routes: {/a: {secret-file: old, $S}}",
			"routes: {/a: {secret-file: $S, $S, $S}}",
			"routes:\n  /a:\n    secret-file: *$S",
			"routes:\n  /a:\n    secret-file:$S",
			"routes:\n  /a:\n    secret-file:$S\n    webhook: true",
			"routes:\n- /a\n- secret-file:$S",
			"routes: /a secret-file $S",
			"{secret-file:$S}",
		} {
			_, err := Parse("f", strings.NewReader(fill(file)))
			require.Error(t, err, file)
			assert.NotContains(t, err.Error(), "Zq", file)
		}
		for _, route := range []string{"/a secret-file $S", "/a secret-file:$S", "/a secret-file= $S $S", "/a secret-file=old $S==", "secret-file=$S"} {
			err := NewConfig().AddRoute("--route", fill(route), "")
			require.Error(t, err, route)
			assert.NotContains(t, err.Error(), "Zq", route)
		}
	}
	require.ErrorContains(t, NewConfig().AddRoute("--route", "/a secret-fiel=f", ""), `"secret-fiel": did you mean secret-file?`)
}
