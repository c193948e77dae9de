package jsontype

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// reflect.StructOf can neither promote methods nor embed an unexported type, so these shapes are declared.
type (
	Customer struct{ Name string }
	Strict   struct{ Name string }
	Amount   int
	price    struct{ Cents int }
	bare     struct{ Cents int }
	vanishes struct{ Cents int }
	Loop     struct {
		*Loop
		N int
	}
	endpoint struct {
		netip.Addr
		Port int
	}
	besideAddr struct {
		netip.Addr
		Port int
	}
	besideCustomer struct {
		Customer
		Cents int
	}
	besideStrict struct {
		Strict
		Cents int
	}
	belowCustomer struct {
		Customer `json:"customer"`
	}
	viaPointer  struct{ *time.Time }
	onlyAmount  struct{ Amount }
	foreign     struct{ cents int }
	appendsOnly struct{ Cents int }
	appendsInt  int
	color       int
	intPointer  *int
	label       string
	unnamed     = struct {
		Customer
		Cents int
	}
)

func (c *Customer) UnmarshalJSON(data []byte) error {
	type fields Customer
	return json.Unmarshal(data, (*fields)(c))
}

func (s *Strict) UnmarshalJSON(data []byte) error {
	type fields Strict
	if err := json.Unmarshal(data, (*fields)(s)); err != nil || s.Name != "" {
		return err
	}
	return errors.New("no name")
}

func (a *Amount) UnmarshalJSON(data []byte) error { return json.Unmarshal(data, (*int)(a)) }
func (p *price) UnmarshalJSON(data []byte) error  { return json.Unmarshal(data, (*bare)(p)) }
func (v vanishes) IsZero() bool                   { return v.Cents == 0 }
func (e endpoint) MarshalText() ([]byte, error) {
	return fmt.Appendf(nil, "%s:%d", e.Addr, e.Port), nil
}
func (foreign) MarshalJSONTo(*strings.Builder) error { return nil }
func (c color) MarshalText() ([]byte, error)         { return fmt.Appendf(nil, "#%d", int(c)), nil }

func (c *color) UnmarshalText(text []byte) error {
	_, err := fmt.Sscanf(string(text), "#%d", (*int)(c))
	return err
}

func (a appendsOnly) AppendText(b []byte) ([]byte, error) {
	return strconv.AppendInt(b, int64(a.Cents), 10), nil
}

func (a appendsInt) AppendText(b []byte) ([]byte, error) { return fmt.Appendf(b, "#%d", int(a)), nil }

var declaredShapes = []any{
	Customer{}, Strict{}, Amount(0), Loop{}, endpoint{}, besideAddr{}, besideCustomer{}, besideStrict{}, belowCustomer{}, onlyAmount{}, viaPointer{},
	foreign{cents: 1}, appendsOnly{}, appendsInt(0), color(0), intPointer(nil), label(""), unnamed{},
	struct{ Customer }{}, struct{ *Customer }{}, struct{ Amount }{}, struct{ time.Time }{}, struct{ bare }{}, struct{ *bare }{}, struct{ label }{},
	struct{ json.Number }{},
	struct {
		json.Number
		Currency string
	}{},
	struct {
		time.Time
		N int
	}{},
	struct {
		Customer `json:"customer"`
	}{},
	struct {
		price `json:"price"`
	}{},
	struct {
		bare `json:"bare"`
	}{},
	struct {
		*bare `json:"bare"`
	}{},
	struct {
		vanishes `json:"vanishes,omitzero"`
	}{},
}
