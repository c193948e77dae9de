package each

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

func TestListExpandsInputs(t *testing.T) {
	var f eachFlags
	f.format, f.rowKey, f.Inputs = csvFormat, "{id}", []string{"{file.}.pdf", "logo.png"}
	a := &app.App{In: strings.NewReader("to,unused,id,file\nann,x,1,d/a.txt\n")}
	l, err := openList(a, &f, []string{"send", "{to}"})
	require.NoError(t, err)
	require.Equal(t, "{id}", l.identity())
	var got []item
	for it, err := range l.itemsOf(l.from) {
		require.NoError(t, err)
		got = append(got, it)
	}
	require.Len(t, got, 1)
	require.Equal(t, []string{"d/a.pdf", "logo.png"}, l.inputs(got[0]))
	require.Equal(t, idem.Parts{{Name: "column file", Data: []byte("d/a.txt")}, {Name: "column to", Data: []byte("ann")}}, got[0].columns)

	f.Inputs = []string{"{#}.pdf"}
	_, err = openList(a, &f, []string{"send", "{to}"})
	require.ErrorContains(t, err, "order of the items")
}
