package stored

import (
	"context"
	"errors"
	"net/http"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

// Options are those of the guard that runs the cases.
func Options() []idem.Option { return []idem.Option{idem.WithError("declined", errWork)} }

func credentialsAndOutcomes() Cases {
	return Cases{
		"http-credentials": func(r *Run) {
			requests()["cookie"].retry(r, protect(r, idemhttp.Credentials("Authorization", "Cookie:sid")))
		},
		"http-headers": func(r *Run) {
			q := request{header: http.Header{"Upload-Concat": {"partial"}, "Content-Range": {"bytes 0-7/16"}}}
			q.retry(r, protect(r))
		},
		// This record has the same parts as one of the first release, which ignored the parameter.
		"http-any-host": func(r *Run) {
			h := protect(r, idemhttp.CompareHost(false))
			for _, media := range []string{jsonType, jsonType + "; version=2"} {
				r.Observe(summary(request{media: media, body: smallJSON}.send(r, h, "shop.test")))
			}
		},
		"named-error": func(r *Run) {
			_, err := idem.Do(r.Context(), r.Guard, r.Key, nil, func(context.Context, *idem.Attempt) (int, error) {
				r.Observe(r.Effect())
				return 0, idem.Permanent(errWork)
			})
			r.Observe(err, errors.Is(err, errWork))
		},
		"resolved": func(r *Run) {
			result("", idem.Unknown(errWork))(r)
			if r.Writing {
				_, err := r.Guard.Settle(r.Context(), r.Key, idem.Done("confirmed"), "bank statement")
				Check(r.T, err)
			}
		},
	}
}
