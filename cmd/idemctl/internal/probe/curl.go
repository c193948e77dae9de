package probe

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"

	"github.com/spf13/pflag"

	"github.com/idembolt/idem/cmd/idemctl/internal/charset"
	"github.com/idembolt/idem/idemtest/probe"
)

// curl is a request as the arguments of curl describe it. Its errors name flags and files, never what may be secret.
type curl struct {
	request  probe.Request
	method   string
	insecure bool
	urls     []string
	body     capped
	parts    int // how many flags have given the body
	in       io.Reader
}

// parseCurl reads the arguments of curl, with or without its name before them. in is what it would read as @-.
func parseCurl(args []string, in io.Reader) (*curl, error) {
	if len(args) > 0 && args[0] == "curl" {
		args = args[1:]
	}
	c := &curl{in: in, body: capped{limit: maxBody}, request: probe.Request{Header: make(http.Header)}}
	flags := c.flags()
	if err := flags.Parse(args); err != nil {
		return nil, wrongOption(err)
	}
	c.urls = append(c.urls, flags.Args()...)
	if len(c.urls) != 1 {
		return nil, fmt.Errorf("the request must have one URL, and not %d", len(c.urls))
	}
	c.request.URL = c.urls[0]
	if !strings.Contains(c.request.URL, "://") {
		c.request.URL = "http://" + c.request.URL
	}
	c.request.Method, c.request.Body = c.method, c.body.data
	if c.method == "" && c.parts == 0 {
		c.request.Method = http.MethodGet // as curl does
	}
	return c, nil
}

// wrongOption says which option is wrong without what was given for it.
func wrongOption(err error) error {
	var unknown *pflag.NotExistError
	var wrong *pflag.InvalidValueError
	switch {
	case errors.As(err, &unknown):
		return fmt.Errorf("curl's option %s is not supported", unknown.GetSpecifiedName())
	case errors.As(err, &wrong):
		return fmt.Errorf("curl's option --%s: %w", wrong.GetFlag().Name, errors.Unwrap(wrong))
	}
	return err
}

// flags are those of curl that say what is sent. Those that say what it does with the answer, and how long it tries, are accepted.
func (c *curl) flags() *pflag.FlagSet {
	flags := pflag.NewFlagSet("curl", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.Usage = func() {}
	text := func(name, short string, set func(string) error) { flags.FuncP(name, short, "", set) }
	header := func(name, short, of, before string) {
		text(name, short, func(value string) error {
			c.request.Header.Set(of, before+value)
			return nil
		})
	}
	text("request", "X", func(method string) error { c.method = method; return nil })
	text("url", "", func(value string) error { c.urls = append(c.urls, value); return nil })
	text("header", "H", func(value string) error { return addHeaders(c.request.Header, value, c.in) })
	header("user-agent", "A", "User-Agent", "")
	header("referer", "e", "Referer", "")
	header("oauth2-bearer", "", "Authorization", "Bearer ")
	text("cookie", "b", func(value string) error {
		if !strings.Contains(value, "=") {
			return errors.New("cookie files are not supported: use NAME=VALUE")
		}
		c.request.Header.Set("Cookie", value)
		return nil
	})
	text("user", "u", func(value string) error {
		if !strings.Contains(value, ":") {
			return errors.New("the password is missing: use NAME:PASSWORD")
		}
		c.request.Header.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(value)))
		return nil
	})
	for name, short := range map[string]string{"data": "d", "data-ascii": "", "data-binary": "", "data-raw": "", "data-urlencode": "", "json": ""} {
		text(name, short, func(value string) error { return c.addData(name, value) })
	}
	flags.BoolVarP(&c.insecure, "insecure", "k", false, "")
	for name, short := range map[string]string{
		"silent": "s", "show-error": "S", "include": "i", "verbose": "v", "fail": "f", "location": "L", "globoff": "g", "compressed": "", "http1.1": "", "http2": "",
		"fail-with-body": "", "no-buffer": "N",
	} {
		flags.BoolP(name, short, false, "")
	}
	for name, short := range map[string]string{
		"output": "o", "write-out": "w", "dump-header": "D", "max-time": "m", "connect-timeout": "", "retry": "",
	} {
		flags.StringP(name, short, "", "")
	}
	return flags
}

// addData is what curl makes of its flags for the body, one after the other.
func (c *curl) addData(flag, value string) error {
	data := []byte(value)
	name, file := strings.CutPrefix(value, "@")
	if file = file && flag != "data-raw"; file {
		var err error
		if data, err = readFile(name, c.in, maxBody); err != nil {
			return err
		}
		if flag == "data" || flag == "data-ascii" {
			data = []byte(strings.NewReplacer("\r", "", "\n", "", "\x00", "").Replace(string(data)))
		}
	}
	kind := "application/x-www-form-urlencoded"
	switch {
	case flag == "json":
		kind = "application/json"
		setDefault(c.request.Header, "Accept", kind)
	case flag == "data-urlencode":
		name, content, named := strings.Cut(string(data), "=")
		if !named || file {
			name, content = "", string(data)
		}
		if !named && !file && strings.Contains(content, "@") {
			return errors.New("NAME@FILE is not supported: use --data-binary")
		}
		if name != "" {
			name += "="
		}
		data = []byte(name + url.QueryEscape(content))
	}
	setDefault(c.request.Header, "Content-Type", kind)
	if c.parts > 0 && flag != "json" {
		data = append([]byte{'&'}, data...)
	}
	c.parts++
	_, err := c.body.Write(data)
	return err
}

func setDefault(header http.Header, name, value string) {
	if header.Get(name) == "" {
		header.Set(name, value)
	}
}

// addHeaders adds a header written "Name: value", or all lines of a file written @FILE. A header that was a default is replaced.
func addHeaders(header http.Header, text string, in io.Reader) error {
	name, file := strings.CutPrefix(text, "@")
	if !file {
		return addHeader(header, text)
	}
	content, err := readFile(name, in, maxHeaders)
	if err != nil {
		return err
	}
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(charset.Text(content)))
	if strings.TrimSpace(text) == "" {
		return fmt.Errorf("%q contains no headers", name)
	}
	for i, line := range strings.Split(text, "\n") {
		if strings.TrimSpace(line) == "" {
			continue
		}
		if err := addHeader(header, line); err != nil {
			return fmt.Errorf("%q, line %d: %w", name, i+1, err)
		}
	}
	return nil
}

var headerName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile("^[-!#$%&'*+.^`|~\\w]+$")
})

func addHeader(header http.Header, line string) error {
	name, value, found := strings.Cut(line, ":")
	name = http.CanonicalHeaderKey(strings.TrimSpace(name))
	if !found || !headerName().MatchString(name) {
		return errors.New("a header is written 'Name: value'")
	}
	if name == "Content-Type" || name == "Accept" {
		header.Del(name)
	}
	header.Add(name, strings.TrimSpace(value))
	return nil
}
