package proxy

import (
	"encoding/base64"
	"encoding/hex"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSecretFilesAsSaved(t *testing.T) {
	t.Parallel()
	for content, want := range map[string][]string{
		"s3cret":                           {"s3cret"},
		"password\n":                       {"password"},
		"\ufeff s3cret \r\n\r\n\x1a":       {"s3cret"},
		"\xff\xfes\x003\x00\r\x00\n\x00":   {"s3"},
		"\u200bs3cret\u00a0":               {"s3cret"},
		"# new\rs3cret\r# old\rs3cond":     {"s3cret", "s3cond"},
		"\"s3cret\" \r\n“s3cond”":          {"s3cret", "s3cond"},
		"\"It's a secret\"\n'#a=b'":        {"It's a secret", "#a=b"},
		"czNjcmV0cw==\nczNjcmV0czM=\n\n\n": {"czNjcmV0cw==", "czNjcmV0czM="},
	} {
		keys, err := readKeys(secretFile(t, content), plainKey)
		require.NoError(t, err, "%q", content)
		var got []string
		for _, key := range keys {
			got = append(got, string(key))
		}
		require.Equal(t, want, got)
	}
}

func TestUnclearSecretFilesAreRejected(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		"":                               "has no secret",
		"#s3cret\n":                      "has no secret",
		`""`:                             "matching quotes",
		`"s3cret`:                        "matching quotes",
		"s3cret\ns3cond\nth1rd":          "more than two",
		"WEBHOOK_SECRET=s3cret":          "line 1 has a name",
		"s3cret\nOLD_SECRET=":            "line 2 has a name",
		"whsec_OLDSECRET=":               "line 1 has a name",
		"export SECRET=s3cret":           "line 1 has a name",
		"secret:\n  s3cret":              "line 1 has a name",
		`{"secret":"s3cret"}`:            "line 1 has a name",
		"s3cret # current":               "line 1 has a name",
		"Secret\ns3cret":                 "line 1 looks like a heading",
		"s\x003\x00c\x00r\x00e\x00t\x00": "save the file as UTF-8",
		strings.Repeat("s3cret", 3000):   "larger than",
	} {
		_, err := readKeys(secretFile(t, content), plainKey)
		require.ErrorContains(t, err, want, "%.40q", content)
		require.NotContains(t, err.Error(), "s3c")
	}
	for _, name := range []string{"stripe", "standard-webhooks"} {
		for _, content := range []string{"sk_live_s3cret", "whsec_"} {
			_, err := readKeys(secretFile(t, content), schemes()[name].key)
			require.ErrorContains(t, err, "line 1 is not a signing secret")
			require.NotContains(t, err.Error(), "s3c")
		}
	}
}

// secretForm is a way in which secrets are issued: a prefix and encoded random bytes.
type secretForm struct {
	prefix string
	size   int
	encode func([]byte) string
}

func alphanumeric(random []byte) string {
	const alphabet = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	var text strings.Builder
	for _, b := range random {
		text.WriteByte(alphabet[int(b)%len(alphabet)])
	}
	return text.String()
}

func TestIssuedSecretsAreAccepted(t *testing.T) {
	t.Parallel()
	inHex, inBase64 := hex.EncodeToString, base64.StdEncoding.EncodeToString
	forms := map[string][]secretForm{
		"github":  {{"", 20, inHex}, {"", 32, inBase64}, {"", 32, alphanumeric}}, // the user generates it
		"shopify": {{"", 16, inHex}, {"shpss_", 16, inHex}, {"", 32, inHex}},
		"slack":   {{"", 16, inHex}},
		"stripe":  {{"whsec_", 32, alphanumeric}, {"whsec_", 32, inHex}, {"whsec_", 32, inBase64}},
		"standard-webhooks": {
			{"whsec_", 24, inBase64}, {"whsec_", 32, inBase64}, {"whsec_", 64, inBase64}, {"", 32, inBase64},
		},
	}
	require.ElementsMatch(t, slices.Collect(maps.Keys(schemes())), slices.Collect(maps.Keys(forms)))
	for name, s := range schemes() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			source := rand.NewChaCha8([32]byte{})
			for i := range 10_000 {
				form := forms[name][i%len(forms[name])]
				random := make([]byte, form.size)
				_, _ = source.Read(random)
				secret := form.prefix + form.encode(random)
				want := []byte(secret)
				if name == "standard-webhooks" {
					want = random
				}
				keys, err := parseKeys(secret+"\n"+secret+"\n", s.key) // both places during a rotation
				require.NoError(t, err, secret)
				require.Equal(t, [][]byte{want, want}, keys, secret)
			}
		})
	}
}
