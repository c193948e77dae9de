package render

import "strconv"

// Percent is part of whole to one decimal: "98.4%", or "-" when whole is 0.
// Only nothing is "0.0%" and only everything "100.0%"; what rounding would turn
// into either is shown as "<0.1%" and "99.9%".
func Percent(part, whole int64) string {
	if whole == 0 {
		return "-"
	}
	share := float64(part) / float64(whole) * 100
	switch {
	case part != 0 && share > 0 && share < 0.05:
		return "<0.1%"
	case part < whole && share >= 99.95:
		return "99.9%"
	}
	return strconv.FormatFloat(share, 'f', 1, 64) + "%"
}
