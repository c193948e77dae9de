package items

import (
	"regexp"
	"slices"
	"strings"
	"sync"
)

// withSeconds matches a cell that ends with a time. Its groups are the text around the seconds.
var withSeconds = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^((?:.*[T ])?\d\d?:\d\d):\d\d(?:[.,]\d+)?([^:\d.,].*)?$`)
})

// cutSeconds returns a time as a spreadsheet shows it by default, which truncates it to the minute.
func cutSeconds(cell string) (short string, found bool) {
	if !strings.Contains(cell, ":") {
		return cell, false
	}
	m := withSeconds().FindStringSubmatch(cell)
	if m == nil {
		return cell, false
	}
	return m[1] + m[2], true
}

// earlierReadings reads the cells of an earlier key as they are, and after any of their times have
// lost their seconds.
func earlierReadings(cells []string) []reading {
	readings := []reading{readingOf(cells, true)}
	for i, cell := range cells {
		if _, found := cutSeconds(cell); !found || len(readings) >= maxGuesses {
			continue
		}
		for _, before := range readings {
			cut, short := append(slices.Clip(before.cut), i), slices.Clone(cells)
			for _, j := range cut {
				short[j], _ = cutSeconds(cells[j])
			}
			r := readingOf(short, true)
			r.cut = cut
			readings = append(readings, r)
		}
	}
	return readings
}

// fitsTimes reports whether another key has a time without seconds wherever the reading has cut
// them. 10:15 may have been 10:15:42, but 10:15:00 is another time.
func (r reading) fitsTimes(cells []string) bool {
	return !slices.ContainsFunc(r.cut, func(i int) bool {
		_, hasSeconds := cutSeconds(cells[i])
		return hasSeconds || !strings.Contains(cells[i], ":")
	})
}
