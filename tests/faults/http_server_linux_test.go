package faults

import (
	"bufio"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"
)

var quiet = log.New(io.Discard, "", 0)

// serveHTTP starts a server on which each request for /charge is an effect. With https, it offers HTTP/2.
func serveHTTP(t *testing.T, s *site, scheme string) *httptest.Server {
	version := 1
	if scheme == "https" && !s.http1 {
		version = 2
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/charge" {
			return
		}
		if r.ProtoMajor != version {
			t.Errorf("the client speaks %s instead of HTTP/%d", r.Proto, version)
		}
		_, _ = io.Copy(io.Discard, r.Body)
		first := s.charges.Add(1) == 1
		if first && s.brokenAt(responding) {
			s.fault.respond(s, w)
			return
		}
		_, _ = io.WriteString(w, "charged")
	}))
	server.Config.ErrorLog = quiet
	if scheme == "https" {
		server.EnableHTTP2 = true
		server.StartTLS()
	} else {
		server.Start()
	}
	t.Cleanup(server.Close)
	s.relayTo(server.Listener.Addr())
	return server
}

func abort(*site, http.ResponseWriter) { panic(http.ErrAbortHandler) }

func gatewayTimeout(_ *site, w http.ResponseWriter) { w.WriteHeader(http.StatusGatewayTimeout) }

func redirectToDeadPort(s *site, w http.ResponseWriter) {
	w.Header().Set("Location", "//"+s.dead.address+"/receipt")
	w.WriteHeader(http.StatusSeeOther)
}

func cutBody(s *site, w http.ResponseWriter) {
	beginBody(w)
	abort(s, w)
}

func stallBody(s *site, w http.ResponseWriter) {
	beginBody(w)
	<-s.t.Context().Done()
}

func beginBody(w http.ResponseWriter) {
	_, _ = io.WriteString(w, `{"id":`)
	_ = http.NewResponseController(w).Flush()
}

// serveProxy starts a forward proxy for plain HTTP.
func serveProxy(t *testing.T, s *site) *url.URL {
	proxy := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite:   func(*httputil.ProxyRequest) {}, // the request already has an absolute URL
		Transport: &http.Transport{DialContext: s.dial},
		ErrorLog:  quiet,
	})
	t.Cleanup(proxy.Close)
	return &url.URL{Scheme: "http", Host: proxy.Listener.Addr().String()}
}

// serveTunnel starts a forward proxy for CONNECT.
func serveTunnel(t *testing.T, s *site) *url.URL {
	proxy := newPort(t)
	serve(t, proxy.listen(t), func(client net.Conn) {
		request, err := http.ReadRequest(bufio.NewReader(client))
		if err != nil {
			return
		}
		server, err := s.dial(t.Context(), "tcp", request.Host)
		if err != nil {
			_, _ = io.WriteString(client, "HTTP/1.1 502 Bad Gateway\r\n\r\n")
			return
		}
		_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
		splice(client, server, func(to, from net.Conn) { _, _ = io.Copy(to, from) })
	})
	return &url.URL{Scheme: "http", Host: proxy.address}
}
