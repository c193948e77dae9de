package app

import (
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// FuzzServerURL checks that an accepted URL, and its public form, still name the same store when they are read again.
func FuzzServerURL(f *testing.F) {
	for _, seed := range []string{
		"postgres://u:p@h:5432/d?sslmode=require&password=p", "POSTGRESQL://?host=/run", "redis://p@h/0", "rediss://u:p@[::1]:1?prefix=a%20b",
		"postgres://a,b/d?options=-c%20role=r", "postgres://u:p/q@h", "mysql://h", "redis",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		u, err := parseServerURL(text)
		if err != nil || !isConnectionString(text) { // "redis" is the name of a file
			return
		}
		again, err := parseServerURL(u.String())
		require.NoError(t, err)
		require.Equal(t, u.String(), again.String())

		public, err := parseServerURL(publicURL(*u))
		require.NoError(t, err)
		store := func(u *url.URL) []string { return []string{u.Scheme, u.User.Username(), u.Host, u.Path} }
		require.Equal(t, store(u), store(public))
		password, _ := public.User.Password()
		require.Empty(t, password)
		require.NotContains(t, public.Query(), "password")
	})
}

// FuzzServerPassword checks that an encoded password arrives whole, and that one that nobody encoded is rejected or hidden.
func FuzzServerPassword(f *testing.F) {
	for _, seed := range []string{"", "1/", "1?user=", "@", "#", "%", ":", " é"} {
		f.Add(seed, seed)
	}
	const secret = "s3cret"
	f.Fuzz(func(t *testing.T, before, after string) {
		password := before + secret + after
		for _, form := range []string{"postgres://u:PASSWORD@h/d", "redis://:PASSWORD@h/0", "redis://u:PASSWORD@h"} {
			u, err := parseServerURL(strings.Replace(form, "PASSWORD", url.User(password).String(), 1))
			require.NoError(t, err)
			got, _ := u.User.Password()
			require.Equal(t, password, got)

			u, err = parseServerURL(strings.Replace(form, "PASSWORD", password, 1))
			if err != nil {
				require.NotContains(t, err.Error(), secret)
			} else {
				require.NotContains(t, publicURL(*u), secret)
			}
		}
	})
}
