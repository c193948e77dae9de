package human

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// sizeUnits follow GNU coreutils: kB is decimal; K and KiB are binary.
var sizeUnits = map[string]float64{
	"": 1, "b": 1, "byte": 1, "bytes": 1,
	"kb": 1e3, "k": 1 << 10, "ki": 1 << 10, "kib": 1 << 10,
	"mb": 1e6, "m": 1 << 20, "mi": 1 << 20, "mib": 1 << 20,
	"gb": 1e9, "g": 1 << 30, "gi": 1 << 30, "gib": 1 << 30,
}

// ParseSize parses a number of bytes, with a unit in either case: "4096", "64KiB", "10MB", "1.5 g".
func ParseSize(text string) (int64, error) {
	number, unit, rest := cutQuantity(strings.TrimSpace(text))
	n, err := strconv.ParseFloat(number, 64)
	scale := sizeUnits[strings.ToLower(unit)]
	if err != nil || rest != "" || scale == 0 || scale == 1 && strings.Contains(number, ".") || n*scale >= 1<<62 {
		return 0, fmt.Errorf("invalid size %q: use a number of bytes, or one with kB, MB, GB, KiB, MiB or GiB", text)
	}
	return int64(math.Round(n * scale)), nil
}
