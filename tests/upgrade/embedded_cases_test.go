package upgrade_test

import (
	"context"
	"testing"

	"github.com/idembolt/idem"
)

type (
	embeddedPrice struct {
		Amount  int `json:"amount,omitempty"`
		Attempt int `json:"attempt"`
	}
	embeddingOrder struct {
		ID            string `json:"id"`
		Note          string `json:"note"`
		embeddedPrice `json:"price"`
	}
)

var embeddedOrder = embeddingOrder{"a", "gift", embeddedPrice{Amount: 120, Attempt: 1}}

// embeddedChoices are the keys of the recorded file embedded.db, with the options that stored embeddedOrder under each.
var embeddedChoices = map[string][]idem.CallOption{
	"whole":        nil,
	"compared":     {idem.WithCompareFields("id", "amount")},
	"only amount":  {idem.WithCompareFields("amount")},
	"with note":    {idem.WithCompareFields("id", "amount", "note")},
	"ignored":      {idem.WithIgnoreFields("attempt")},
	"full path":    {idem.WithCompareFields("id", "price.amount")},
	"ignored path": {idem.WithIgnoreFields("price.attempt")},
}

func chargeEmbedded(t *testing.T, g *idem.Guard, id string, order embeddingOrder, opts ...idem.CallOption) (idem.Result[int], error) {
	return idem.Do(t.Context(), g, idem.Key{Scope: "embedded", ID: id}, order,
		func(context.Context, *idem.Attempt) (int, error) { return order.Amount, nil }, opts...)
}
