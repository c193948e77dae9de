package probe

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// FuzzCurl checks that a request keeps its URL, method and body when it is written as arguments again. NUL separates the arguments.
func FuzzCurl(f *testing.F) {
	for _, seed := range []string{"curl h/a -d a=1 -d b", "-sSkXPUT --url https://h --json {} -HA:b", "h -u a:b -b c=d --data-urlencode a=&", "h h", "-F", "-- -h"} {
		f.Add(strings.ReplaceAll(seed, " ", "\x00"))
	}
	f.Fuzz(func(t *testing.T, line string) {
		args := strings.Split(strings.ReplaceAll(line, "@", ""), "\x00") // @ would read a file
		c, err := parseCurl(args, nil)
		if err != nil {
			require.Nil(t, c)
			return
		}
		args = []string{"--url", c.request.URL, "-X", c.request.Method}
		if c.parts > 0 {
			args = append(args, "--data-raw", string(c.request.Body))
		}
		again, err := parseCurl(args, nil)
		require.NoError(t, err)
		again.request.Header = c.request.Header
		require.Equal(t, c.request, again.request)
	})
}

// FuzzCurlValue checks that a server would decode the very value that an option was given.
func FuzzCurlValue(f *testing.F) {
	for _, seed := range []string{"", "a=b&c d", "--url", "a:b\r\n\xff"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		c, err := parseCurl([]string{"h", "-u", "u:" + value, "-H", "X-A:" + value, "--data-urlencode", "a=" + value, "--data-binary", "@-"}, strings.NewReader(value))
		require.NoError(t, err)
		_, password, _ := (&http.Request{Header: c.request.Header}).BasicAuth()
		first, raw, _ := strings.Cut(string(c.request.Body), "&")
		form, err := url.ParseQuery(first)
		require.NoError(t, err)
		require.Equal(t, []string{value, value, value}, []string{password, form.Get("a"), raw})
		require.Equal(t, strings.TrimSpace(value), c.request.Header.Get("X-A"))
	})
}
