package human

import (
	"math"
	"strconv"
	"strings"
)

// This file formats counts, sizes and ages for idemctl, the HTML report and the web UI.

// Bytes is n in binary units: "182 B", "4.1 MiB".
func Bytes[N int | int64](n N) string {
	value, unit := float64(n), 0
	for ; math.Abs(value) >= 1023.95; value /= 1024 { // which would print as 1024.0
		unit++
	}
	if unit == 0 {
		return strconv.FormatInt(int64(n), 10) + " B"
	}
	return strconv.FormatFloat(value, 'f', 1, 64) + " " + "KMGTPE"[unit-1:unit] + "iB"
}

// Count is the whole part of n with thousands separators: "18,204".
func Count[N int | int64 | uint64 | float64](n N) string {
	text := strconv.FormatInt(int64(n), 10)
	for i := len(text) - 3; i > 0 && text[i-1] != '-'; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// Plural is "1 record", "2,000 records", "2 mismatches" or "2 entries".
func Plural[N int | int64 | uint64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	ending := "s"
	switch {
	case strings.HasSuffix(noun, "ch"):
		ending = "es"
	case strings.HasSuffix(noun, "ry"):
		noun, ending = strings.TrimSuffix(noun, "y"), "ies"
	}
	return Count(n) + " " + noun + ending
}
