package sheet

import (
	"bytes"
	"errors"
	"io"
)

// The first bytes of the containers in which spreadsheets save workbooks.
const (
	zipSignature = "PK\x03\x04"                       // .xlsx, .ods and .numbers
	oleSignature = "\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1" // .xls, and .xlsx with a password
)

// Sniffer remembers how the input that passes through it begins. It never reads ahead, so it does not delay a pipe.
type Sniffer struct {
	From io.Reader
	head []byte
}

// Read implements io.Reader.
func (s *Sniffer) Read(p []byte) (int, error) {
	n, err := s.From.Read(p)
	s.head = append(s.head, p[:min(n, len(oleSignature)-len(s.head))]...)
	return n, err
}

// WorkbookError returns advice if the input began as a workbook does, or nil. It explains input that was rejected anyway, and is
// not a reason to reject any.
func (s *Sniffer) WorkbookError() error {
	switch {
	case bytes.HasPrefix(s.head, []byte(zipSignature)):
		return errors.New("the file is a workbook or another ZIP archive, not text: save it as CSV, or unpack the archive")
	case bytes.HasPrefix(s.head, []byte(oleSignature)):
		return errors.New("the file is a workbook or another Office document, not text: save it as CSV")
	}
	return nil
}
