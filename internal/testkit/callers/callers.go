// Package callers holds the rules for credentials, as one table that every server adapter runs.
package callers

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// Unauthenticated is the answer of an Adapter whose request got 401 or UNAUTHENTICATED from idem.
const Unauthenticated = "unauthenticated"

// Request is one try. All have the same key and content, and differ only in their caller.
type Request struct {
	Credentials []string // the server's list
	Header      http.Header
	TLS         *tls.ConnectionState // nil without a certificate
	Work        func()               // what the handler must call
}

// Adapter connects the table to one kind of server.
type Adapter struct {
	// Certificates means that the server can learn of a client certificate.
	Certificates bool
	// Send starts a server with a fixed scope on g, and sends it the request. It returns
	// Unauthenticated or the Idempotency-Status.
	Send func(t *testing.T, g *idem.Guard, r Request) string
}

type try struct {
	list        string
	header      http.Header
	certificate string
	want        string
}

func cases() map[string][]try {
	const executed, replayed, mismatch = "executed", "replayed", "mismatch"
	const token, open, both = "Authorization", "Authorization,none", "Authorization,Cookie"
	ada, bob := http.Header{token: {"Bearer ada"}}, http.Header{token: {"Bearer bob"}}
	cookie := func(text string) http.Header { return http.Header{"Cookie": {text}} }
	return map[string][]try{
		"token": {
			{token, ada, "", executed}, {token, ada, "", replayed},
			{token, bob, "", mismatch}, {token, nil, "", Unauthenticated},
		},
		"a rejection leaves the key new": {{token, nil, "", Unauthenticated}, {token, ada, "", executed}},
		"unlisted header":                {{token, cookie("sid=ada"), "", Unauthenticated}},
		"empty value":                    {{token, http.Header{token: {""}}, "", Unauthenticated}},
		"one of the list":                {{both, cookie("sid=ada"), "", executed}, {both, cookie("sid=bob"), "", mismatch}},
		"cookies that are not compared":  {{both, http.Header{token: {""}, "Cookie": {"sid=ada"}}, "", Unauthenticated}},
		"one cookie": {
			{"Cookie:sid", cookie("theme=dark"), "", Unauthenticated}, {"Cookie:sid", cookie("sid="), "", Unauthenticated},
			{"Cookie:sid", cookie("sid=ada"), "", executed},
		},
		"anonymous callers count as one": {
			{open, nil, "", executed}, {open, cookie("sid=bob"), "", replayed},
			{open, ada, "", mismatch}, {token, nil, "", Unauthenticated},
		},
		"none is not compared": {
			{token, ada, "", executed}, {open, ada, "", replayed},
			{"None,Authorization", ada, "", replayed}, {open, nil, "", mismatch},
		},
		"none alone": {{"none", ada, "", executed}, {"none", nil, "", replayed}},
		"certificate": {
			{token, nil, "ada", executed}, {token, nil, "ada", replayed}, {open, nil, "ada", replayed},
			{token, nil, "bob", mismatch}, {open, nil, "", mismatch}, {token, nil, "", Unauthenticated},
		},
		"a token outranks a certificate": {{token, ada, "gateway-1", executed}, {token, ada, "gateway-2", replayed}},
		// Earlier releases stored the request of a certificate's holder as an anonymous one.
		"record without a certificate": {{open, nil, "", executed}, {token, nil, "ada", replayed}},
	}
}

// Run checks the answers of an adapter, and how often its handler runs.
func Run(t *testing.T, a Adapter) {
	t.Helper()
	for name, tries := range cases() {
		if !a.Certificates && slices.ContainsFunc(tries, func(c try) bool { return c.certificate != "" }) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
			if err != nil {
				t.Fatal(err)
			}
			for i, c := range tries {
				var ran atomic.Bool
				got := a.Send(t, g, c.request(func() { ran.Store(true) }))
				if got != c.want || ran.Load() != (c.want == "executed") {
					t.Errorf("try %d: got %q, want %q; the handler ran: %t", i, got, c.want, ran.Load())
				}
			}
			if err := g.Close(); err != nil {
				t.Error(err)
			}
		})
	}
}

func (c try) request(work func()) Request {
	r := Request{Credentials: strings.Split(c.list, ","), Header: http.Header{idemhttp.HeaderKey: {"k"}}, Work: work}
	for name, values := range c.header {
		r.Header[name] = slices.Clone(values)
	}
	if c.certificate != "" {
		r.TLS = &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{{Subject: pkix.Name{CommonName: c.certificate}}}}}
	}
	return r
}
