package protocol

import (
	"bytes"
	"encoding/hex"
	"encoding/xml"
	"iter"
	"strconv"
	"strings"
	"unicode/utf8"
)

// marker encloses masked text. XML allows it in values, but not in names.
const marker = '\x7f'

// maxMasked bounds the memory of a masked document, which would otherwise be four times as large.
const maxMasked = 100_000

// mask hides the characters that encoding/xml rejects, and references to them, by writing them in
// hexadecimal between two markers. It also masks the marker, so that unmask restores every value.
// It returns nil if nothing needs a mask, or if more than maxMasked characters do.
func mask(data []byte) []byte {
	count, growth := 0, 0
	for written, hidden := range characters(data) {
		if hidden {
			count, growth = count+1, growth+len(written)+2
		}
	}
	if count == 0 || count > maxMasked {
		return nil
	}
	masked := make([]byte, 0, len(data)+growth)
	for written, hidden := range characters(data) {
		if hidden {
			masked = append(hex.AppendEncode(append(masked, marker), written), marker)
		} else {
			masked = append(masked, written...)
		}
	}
	return masked
}

// characters yields each character or numeric reference as it is written, and whether it needs a mask.
func characters(data []byte) iter.Seq2[[]byte, bool] {
	return func(yield func([]byte, bool) bool) {
		for rest := data; len(rest) > 0; {
			r, size := firstCharacter(rest)
			if !yield(rest[:size], r == marker || forbidden(r)) {
				return
			}
			rest = rest[size:]
		}
	}
}

func forbidden(r rune) bool {
	return r < ' ' && !strings.ContainsRune(space, r) || r == '\ufffe' || r == '\uffff'
}

// firstCharacter decodes the character or the numeric reference at the beginning of data.
func firstCharacter(data []byte) (r rune, size int) {
	number, isReference := bytes.CutPrefix(data, []byte("&#"))
	if !isReference {
		return utf8.DecodeRune(data)
	}
	base := 10
	number, isHex := bytes.CutPrefix(number, []byte("x"))
	if isHex {
		base = 16
	}
	rest := bytes.TrimLeft(number, "0123456789abcdefABCDEF")
	code, err := strconv.ParseInt(string(number[:len(number)-len(rest)]), base, 32)
	if err != nil || !bytes.HasPrefix(rest, []byte(";")) {
		return '&', 1
	}
	return rune(code), len(data) - len(rest) + 1
}

// unmaskToken restores the text or the attributes of a token.
func unmaskToken(token xml.Token, inCDATA bool) xml.Token {
	switch t := token.(type) {
	case xml.CharData:
		return xml.CharData(unmask(t, inCDATA))
	case xml.StartElement:
		for i, a := range t.Attr {
			t.Attr[i].Value = string(unmask([]byte(a.Value), false))
		}
	}
	return token
}

// unmask undoes mask in a decoded value. It expands references, except in CDATA, where they are text.
func unmask(value []byte, inCDATA bool) []byte {
	var plain []byte
	for {
		before, rest, found := bytes.Cut(value, []byte{marker})
		plain = append(plain, before...)
		if !found {
			return plain
		}
		digits, after, _ := bytes.Cut(rest, []byte{marker})
		written, _ := hex.AppendDecode(nil, digits) // mask has encoded it
		if inCDATA {
			plain = append(plain, written...)
		} else {
			r, _ := firstCharacter(written)
			plain = utf8.AppendRune(plain, r)
		}
		value = after
	}
}
