package fields

import (
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPromotedPaths(t *testing.T) {
	type (
		Price struct{ Cents int }
		Order struct {
			Price `json:"price"`
		}
		Sale struct {
			*Order `json:"order"`
		}
		Flat     struct{ Price }
		Shadowed struct {
			Price `json:"price"`
			Flat
		}
		Cart struct {
			Items  []Order
			ByName map[string]Order
		}
		Loop struct {
			*Loop `json:"loop"`
			Order
		}
	)
	for _, tt := range []struct {
		of          reflect.Type
		path, added string
	}{
		{reflect.TypeFor[Order](), "Cents", "price.Cents"},
		{reflect.TypeFor[[]*Order](), "Cents", "price.Cents"},
		{reflect.TypeFor[Sale](), "Cents", "order.price.Cents"},
		{reflect.TypeFor[Sale](), "price", "order.price"},
		{reflect.TypeFor[Cart](), "Items.Cents", "Items.price.Cents"},
		{reflect.TypeFor[Cart](), "Items.2.Cents", "Items.2.price.Cents"},
		{reflect.TypeFor[Cart](), "ByName.a.Cents", "ByName.a.price.Cents"},
		{reflect.TypeFor[Loop](), "Cents", "price.Cents"},
		{reflect.TypeFor[Order](), "price.Cents", ""},
		{reflect.TypeFor[Flat](), "Cents", ""},
		{reflect.TypeFor[Shadowed](), "Cents", ""},
		{reflect.TypeFor[Cart](), "Cents", ""},
	} {
		choice := Choice{Limited: true, Only: []string{tt.path}, Ignore: []string{tt.path}}
		want := strings.Fields(tt.path + " " + tt.added)
		require.Equal(t, Choice{Limited: true, Only: want, Ignore: want}, choice.WithPromoted(tt.of), "%s in %s", tt.path, tt.of)
		require.LessOrEqual(t, testing.AllocsPerRun(100, func() { choice.WithPromoted(tt.of) }), 2.0, "a path is resolved once")
	}
}

// Concurrent calls share the paths of one option.
func TestPromotedPathsLeaveTheChoiceAlone(t *testing.T) {
	type Price struct{ Cents int }
	type Order struct {
		Price `json:"price"`
	}
	shared := []string{"Cents", "spare"}
	require.Equal(t, []string{"Cents", "price.Cents"}, withPromoted(reflect.TypeFor[Order](), shared[:1]))
	require.Equal(t, []string{"Cents", "spare"}, shared)
}

func TestOneNameSelectsEveryPromotedField(t *testing.T) {
	type Meta struct{ ID int }
	type Order struct{ ID int }
	type Event struct {
		Meta  `json:"meta"`
		Order `json:"order"`
		Extra any
	}
	require.Equal(t, []string{"ID", "Extra.ID", "meta.ID", "order.ID"}, withPromoted(reflect.TypeFor[Event](), []string{"ID", "Extra.ID"}))
}
