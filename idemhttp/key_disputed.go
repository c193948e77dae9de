package idemhttp

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/idembolt/idem/internal/input/fields"
	"github.com/idembolt/idem/internal/protocol"
)

// read returns the id. If the service could read another event from the request than the middleware does, it returns
// an error and the ids that are possible.
func (k *keyReader) read() (id string, possible []string, err error) {
	if k.slack && k.isSlackProbe() {
		return "", nil, errSlackProbe
	}
	id, err = k.id()
	if err = cmp.Or(k.dispute(), err); err == nil {
		return id, nil, nil
	}
	possible = []string{id}
	if strings.Contains(k.label(), "urlencoded") {
		asForm := keyReader{spec: k.spec, r: k.r, body: k.body}
		asForm.doc, asForm.docErr = k.form()
		id, _ = asForm.id() // an unreadable key is not possible
		possible = append(possible, id)
	}
	return "", slices.DeleteFunc(possible, func(id string) bool { return id == "" }), err
}

// label is every Content-Type line, in lower case.
func (k *keyReader) label() string {
	return strings.ToLower(strings.Join(k.r.Header["Content-Type"], ","))
}

// form reads the body as a URL-encoded form, whatever it is.
func (k *keyReader) form() (*fields.Field, error) {
	return protocol.ParseForm(string(bytes.TrimRight(k.body.plain, " \t\r\n")))
}

// dispute returns why the service could read another event from the request than the one that its id names, or nil.
func (k *keyReader) dispute() error {
	switch label, want := k.label(), k.spec.format; {
	case k.notMultipart != nil:
		return k.notMultipart
	case strings.Contains(label, "urlencoded") && k.formDisagrees():
		return errors.New("the body is labeled as a form but has no unambiguous key when read as one")
	case k.slack && k.mayBeSlackProbe():
		return errors.New("the body is Slack's ssl_check when read as a form")
	case want == "":
		return nil
	case k.body.undecoded:
		return errors.New("the body does not match its Content-Encoding")
	case protocol.LabeledFormat(label) != want, protocol.BodyFormatOf(k.body.plain, contentOf(k.r.Header).boundary) != want:
		return fmt.Errorf("the body and its Content-Type must both be %s, in a character set that extends ASCII", want)
	case k.queryDisagrees():
		return errors.New("the query and the body have different values for the key")
	}
	return nil
}

// formDisagrees detects a signed form that is wrapped in JSON or XML with another id.
func (k *keyReader) formDisagrees() bool {
	if k.doc == nil { // the key does not depend on the fields of the body
		return false
	}
	form, err := k.form()
	return err != nil || k.spec.has(func(from source) bool {
		inDoc, docErr := from.in(k.doc) // id reports this error
		inForm, err := from.in(form)
		return from.origin == inBody && docErr == nil && (err != nil || inForm.Text != "" && inForm != inDoc)
	})
}

// queryDisagrees detects a key field that has another value where the key is not read. Many frameworks merge query and body.
func (k *keyReader) queryDisagrees() bool {
	return k.spec.has(func(from source) bool {
		elsewhere := k.inQuery
		if from.origin == inQuery {
			elsewhere = k.inBody
		} else if from.origin != inBody {
			return false
		}
		value, _ := k.value(from) // id reports this error
		other, err := elsewhere(from)
		return errors.Is(err, fields.ErrAmbiguous) || other.Text != "" && other != value
	})
}
