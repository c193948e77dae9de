package inspect

import (
	"crypto/subtle"
	"net"
	"net/http"
	"net/url"
)

// door lets in browsers that were given the address with the secret. The secret becomes a cookie, so that it stays in no
// history and no link.
type door struct {
	next    http.Handler
	address string // that it listens on
	port    string
	secret  string
}

func newDoor(next http.Handler, address, secret string) *door {
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		port = ""
	}
	return &door{next: next, address: address, port: port, secret: secret}
}

func (d *door) url() string {
	return "http://" + d.address + "/?" + url.Values{"token": {d.secret}}.Encode()
}

// cookie has the port in its name: browsers give the cookies of one port to all others of the same host.
func (d *door) cookie() string { return "idemctl-" + d.port }

// ServeHTTP implements http.Handler.
func (d *door) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	// A page of elsewhere may have its name resolved to this machine, but cannot have the browser call it by another name.
	if r.Host != d.address && r.Host != "localhost:"+d.port {
		http.Error(w, "This is idemctl ui at "+d.address+".", http.StatusMisdirectedRequest)
		return
	}
	if given := r.URL.Query().Get("token"); r.URL.Path == "/" && d.knows(given) {
		http.SetCookie(w, &http.Cookie{Name: d.cookie(), Value: given, Path: "/", HttpOnly: true, SameSite: http.SameSiteStrictMode})
		http.Redirect(w, r, "/", http.StatusSeeOther)
		return
	}
	switch c, err := r.Cookie(d.cookie()); {
	case err == nil && d.knows(c.Value):
		d.next.ServeHTTP(w, r)
	case err == nil, r.URL.Query().Has("token"):
		http.Error(w, "This sign-in has expired. Open the new URL that idemctl ui printed at its latest start.", http.StatusForbidden)
	default:
		http.Error(w, "To sign in, open the URL that idemctl ui printed.", http.StatusForbidden)
	}
}

func (d *door) knows(secret string) bool {
	return subtle.ConstantTimeCompare([]byte(secret), []byte(d.secret)) == 1
}
