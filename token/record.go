package token

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"time"

	"github.com/idembolt/idem"
)

const kind = "token"

// content is the value of a token's record.
type content struct {
	Expires time.Time `json:"expires"`
	Issued  time.Time `json:"issued,omitzero"`
	Subject string    `json:"subject,omitempty"`
	Used    time.Time `json:"used,omitzero"`
}

// keyOf returns the key of a token's record.
func (t *Tokens) keyOf(value string) idem.Key {
	sum := sha256.Sum256([]byte(value))
	return idem.Key{Scope: t.scope, ID: hex.EncodeToString(sum[:])}
}

// subjectMark is what is stored of a subject. Its key is the token, which the
// store does not hold, so that subjects cannot be guessed from the file.
func subjectMark(value, subject string) string {
	if subject == "" {
		return ""
	}
	mac := hmac.New(sha256.New, []byte(value))
	mac.Write([]byte("idem token subject\x00" + subject))
	return hex.EncodeToString(mac.Sum(nil))
}

// newRecord is the record of an open token.
func (t *Tokens) newRecord(value string, c content, now time.Time) (idem.Record, error) {
	text, err := json.Marshal(c)
	until := c.Expires.Add(t.memory)
	return idem.Record{
		Key: t.keyOf(value), State: idem.Processing, Kind: kind, Attempt: 1, Value: text,
		CreatedAt: now, StartedAt: now, UpdatedAt: now, LeaseUntil: until, ExpiresAt: until,
	}, err
}

// usedRecord is rec after its token was consumed by owner.
func usedRecord(rec idem.Record, c content, now time.Time, owner string) (idem.Record, error) {
	c.Used = now
	text, err := json.Marshal(c)
	rec.State, rec.Owner, rec.Value = idem.Completed, owner, text
	rec.UpdatedAt, rec.LeaseUntil = now, time.Time{}
	return rec, err
}

// read returns the content of a token's record.
func read(rec *idem.Record) (content, error) {
	if rec.Kind != kind {
		return content{}, fmt.Errorf("the record is not of a token but of kind %q", rec.Kind)
	}
	var c content
	if err := json.Unmarshal(rec.Value, &c); err != nil {
		return content{}, fmt.Errorf("the record of the token cannot be read: %w", err)
	}
	if moved := rec.CreatedAt.Sub(c.Issued); !c.Issued.IsZero() && moved != 0 { // by idemctl reset-clock
		c.Issued, c.Expires = rec.CreatedAt, c.Expires.Add(moved)
		if !c.Used.IsZero() {
			c.Used = c.Used.Add(moved)
		}
	}
	if c.Used.IsZero() && rec.State != idem.Processing { // settled by hand
		c.Used = rec.UpdatedAt
	}
	return c, nil
}
