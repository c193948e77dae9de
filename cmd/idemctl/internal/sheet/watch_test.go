package sheet

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/doubt"
)

// readKeys reads a table with commas whose first line names the column id. It returns the keys, and
// the kind and the line of each doubt.
func readKeys(text string) (keys, doubts []string, err error) {
	in := NewReader(strings.NewReader(text), "")
	h, found := in.FindHeader(func(lines iter.Seq[[]Header]) (Header, bool) {
		for readings := range lines {
			return readings[0], slices.Contains(readings[0].Names, "id")
		}
		return Header{}, false
	})
	if !found {
		return nil, nil, in.ExplainMissingHeader(errNoID)
	}
	if err := in.CheckTitles(h); err != nil {
		return nil, nil, err
	}
	key := slices.Index(h.Names, "id")
	in.Skip(h)
	in.Watch(h, key, func(found ...doubt.Doubt) {
		doubts = append(doubts, fmt.Sprint(found[0].Kind, " ", found[0].Line))
	})
	for line, ok := in.Next(); ok; line, ok = in.Next() {
		cells, err := in.Cells(h, line)
		if err != nil {
			return nil, nil, err
		}
		if cells != nil {
			keys = append(keys, cells[key])
		}
	}
	return keys, doubts, nil
}

var errNoID = errors.New("no id")

func TestSecondHeaders(t *testing.T) {
	for text, want := range map[string]string{
		"id\na\nid\nb\n":                                     "header 3",
		"id,amount\n1,50\namount,id\n75,2\n":                 "header 3",
		"id,amount,note\n1,5,a\nAmount,ID,memo\n":            "header 3",
		"id,2025,2026\n1,5,6\nid,2026,2025\n":                "header 3",
		"#,id\n1,a\nid,#\n":                                  "header 3",
		"id,a\n" + strings.Repeat("1,b\n", 200) + "ID,a\n":   "header 202",
		"id,amount\n1,50\nid,amount\n\uFEFFid,amount\n2,7\n": "",
		"id,type\ntype,text\nfirst,id\n":                     "",
		"id,speakers\nid,199\n":                              "",
	} {
		_, doubts, err := readKeys(text)
		require.NoError(t, err)
		require.Equal(t, want, strings.Join(doubts, ", "), text)
	}
}

func TestOnlyAlipaysSummaryIsSkipped(t *testing.T) {
	for text, want := range map[string][]string{
		"id,item\n#1,a\n#---,\n#2,b\n":                    {"#1", "#---", "#2"},
		"id,item\n1,a\n#---账务明细列表结束---\n#合计：1笔\n":         {"1"},
		"id,item\n1,a\n#---列表结束---\n#合计\nid,item\n#2,b\n": {"1", "#2"},
	} {
		keys, _, err := readKeys(text)
		require.NoError(t, err)
		require.Equal(t, want, keys)
	}
}

func TestLimitsOfAHeaderAreNamed(t *testing.T) {
	others := strings.Repeat("c,", maxColumns-1)
	_, _, err := readKeys(others + "id\n")
	require.NoError(t, err)
	for text, want := range map[string]string{
		"id," + others + "c\n":                     "16,384 columns",
		others + "c,id\n":                          "16,384 columns",
		"id,c\n" + others + "c,c\n":                "16,384 columns",
		strings.Repeat("c", headerBytes) + ",id\n": "1 MiB",
	} {
		_, _, err := readKeys(text)
		require.ErrorContains(t, err, want)
	}
}
