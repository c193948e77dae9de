package table

import (
	"fmt"
	"reflect"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/input/jsontype"
)

// WithLossyJSON accepts a type of which encoding/json leaves something out, such as an unexported
// field. Rows are then stored without that. It follows the rules of idem.WithLossyJSON for results.
func WithLossyJSON() Option { return func(o *options) { o.lossy = true } }

// checkType returns an error if rows of a type would not be stored whole.
func checkType(t reflect.Type, lossy bool) error {
	if err := jsontype.Check(t); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalidValue, err)
	}
	if lost := jsontype.CheckStored(t, lossy); lost != nil {
		return lossyRow(lost)
	}
	return nil
}

// lossyRow is the error for a row of which JSON leaves something out.
func lossyRow(lost error) error {
	const advice = "Stored rows may not fit a changed type. To keep only what JSON has, pass table.WithLossyJSON instead"
	return rules.Misuse(fmt.Errorf("%w: %w: JSON cannot store the whole row: %w", idem.ErrInvalidInput, ErrInvalidValue, jsontype.Advise(lost, advice)))
}
