package proxy

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/rs/cors"

	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/human"
)

// parseOrigins reads the origins of web pages, or "*".
func parseOrigins(text string) ([]string, error) {
	origins := human.SplitList(text)
	for _, origin := range origins {
		if origin == "*" {
			if len(origins) > 1 {
				return nil, errors.New("* matches all origins: omit the others")
			}
			return origins, nil
		}
		u, err := url.Parse(origin)
		if err != nil || u.Scheme == "" || u.Host == "" || u.Scheme+"://"+u.Host != origin {
			return nil, fmt.Errorf("%q is not an origin: write one as browsers send it, such as https://shop.example", origin)
		}
	}
	return origins, nil
}

// crossOrigin lets the web pages of some origins use the service. It answers their
// preflights, which have no key, and adds the headers of CORS to every answer, since
// those of the service are not there when the proxy answers itself. A request from
// another origin is the service's affair.
type crossOrigin struct{ rules *cors.Cors }

func newCrossOrigin(origins []string) crossOrigin {
	return crossOrigin{cors.New(cors.Options{
		AllowedOrigins:   origins,
		AllowedMethods:   []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete},
		AllowedHeaders:   []string{"*"}, // those that the browser asks for
		AllowCredentials: !slices.Contains(origins, "*"),
		ExposedHeaders: []string{
			idemhttp.HeaderStatus, idemhttp.HeaderReplayed, idemhttp.HeaderExpires, "Retry-After", "Location",
		},
		MaxAge: 600,
	})}
}

// allows reports whether a request comes from a page of one of the origins.
func (c crossOrigin) allows(r *http.Request) bool {
	return r.Header.Get("Origin") != "" && c.rules.OriginAllowed(r)
}

func (c crossOrigin) handler(next http.Handler) http.Handler {
	answer := c.rules.Handler(next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c.allows(r) {
			answer.ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// dropSecondAnswer takes away what the service says to an origin that the proxy
// answers: browsers refuse a response that says it twice.
func (c crossOrigin) dropSecondAnswer(res *http.Response) error {
	if c.allows(res.Request) {
		res.Header.Del("Access-Control-Allow-Origin")
		res.Header.Del("Access-Control-Allow-Credentials")
	}
	return nil
}
