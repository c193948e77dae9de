package idempg

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

// In the query modes exec and simple_protocol, results arrive as text, which pgx can read only with
// the default bytea_output and DateStyle. A pooler does not preserve settings, so every bytea and
// every time is scanned into one of the types in this file.

// bytea is the scan target for a bytea column. NULL becomes nil.
type bytea []byte

// ScanBytes implements pgtype.BytesScanner, which pgx uses for the binary format.
func (b *bytea) ScanBytes(value []byte) error {
	*b = bytes.Clone(value)
	return nil
}

// ScanText implements pgtype.TextScanner, which pgx prefers for the text format.
func (b *bytea) ScanText(text pgtype.Text) (err error) {
	digits, isHex := strings.CutPrefix(text.String, `\x`)
	switch {
	case !text.Valid:
		*b = nil
	case isHex:
		*b, err = hex.DecodeString(digits)
	default:
		*b, err = unescapeBytea(text.String)
	}
	return err
}

// unescapeBytea decodes the escape format, in which a backslash precedes another backslash or three
// octal digits.
func unescapeBytea(text string) ([]byte, error) {
	value := make([]byte, 0, len(text))
	for {
		plain, rest, escaped := strings.Cut(text, `\`)
		value = append(value, plain...)
		if !escaped {
			return value, nil
		}
		if strings.HasPrefix(rest, `\`) {
			value, text = append(value, '\\'), rest[1:]
			continue
		}
		digits := rest[:min(3, len(rest))]
		octet, err := strconv.ParseUint(digits, 8, 8)
		if err != nil || len(digits) < 3 {
			return nil, fmt.Errorf("invalid escape sequence at byte %d of a bytea", len(value))
		}
		value, text = append(value, byte(octet)), rest[3:]
	}
}

// serverNow is the server's current time as a result column, for an instant.
const serverNow = `timestamptz_send(clock_timestamp())`

// postgresEpoch is the Unix time of 2000-01-01, from which PostgreSQL counts microseconds.
const postgresEpoch = 946_684_800

// instant is the scan target for the result of timestamptz_send. NULL becomes the zero time.
type instant time.Time

// ScanBytes implements pgtype.BytesScanner.
func (t *instant) ScanBytes(value []byte) error {
	if value == nil {
		*t = instant{}
		return nil
	}
	if len(value) != 8 {
		return fmt.Errorf("a time has %d bytes instead of 8", len(value))
	}
	micros := int64(binary.BigEndian.Uint64(value))
	if micros == math.MinInt64 || micros == math.MaxInt64 {
		return errors.New("a time is infinite")
	}
	*t = instant(time.Unix(postgresEpoch+micros/1e6, micros%1e6*1e3))
	return nil
}

// ScanText implements pgtype.TextScanner.
func (t *instant) ScanText(text pgtype.Text) error {
	var value bytea
	if err := value.ScanText(text); err != nil {
		return err
	}
	return t.ScanBytes(value)
}
