package protocol_test

import (
	"mime/multipart"
	"net/textproto"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/idembolt/idem/internal/protocol"
)

// The names are those of Part.FormName and Part.FileName in Go 1.27 and 1.26. They are stored.
func TestPartNamesNeverChange(t *testing.T) {
	type names [2]string
	for header, want := range map[string][2]names{
		`form-data; name="größe"`:                             {{"größe"}, {"größe"}},
		`Form-Data ; NAME = a ; filename="d/x;\"y\z" ;`:       {{"a", `x;"y\z`}, {"a", `x;"y\z`}},
		`attachment; name=a; filename=f`:                      {{"", "f"}, {"", "f"}},
		`form-data; name=a; filename=f; filename*=UTF-8''%41`: {{"a", "A"}, {"a", "A"}},
		`form-data; name=a; filename=f; filename*=latin1''g`:  {{"a", "f"}, {"a", "f"}},
		`form-data; name=a; name=a`:                           {{"a"}, {"a"}},
		`form-data; name=a; name=b`:                           {},
		`form-data; name=a; x`:                                {},
		`form-data; name="a`:                                  {},
		`form-data; name*=utf-8''b`:                           {{}, {"b"}},
		`form-data; name=a; name*=utf-8''b`:                   {{"a"}, {"b"}},
		`form-data; name*0=a; name*1=b; filename*0=f`:         {{}, {"ab", "f"}},
		`form-data; name=a; x=1; x=2`:                         {{"a"}, {}},
	} {
		part := &multipart.Part{Header: textproto.MIMEHeader{"Content-Disposition": {header}}}
		for i, naming := range []protocol.PartNaming{protocol.NamedByRFC7578, protocol.NamedByRFC2231} {
			name, file := naming.Names(part)
			assert.Equal(t, want[i], names{name, file}, "rule %d: %s", naming, header)
		}
	}
}
