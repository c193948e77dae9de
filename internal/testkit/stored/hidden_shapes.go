package stored

import (
	"math/big"
	"net/netip"
	"net/url"
	"reflect"
	"strings"
	"time"

	"github.com/idembolt/idem"
)

func leapDay() time.Time { return time.Date(2020, 2, 29, 12, 0, 0, 0, time.UTC) }

// hiddenShapes returns a case for each way in which JSON can hide a value of an input. Most of
// these values are hashed into the fingerprint: see "Hidden values" in docs/format.md.
func hiddenShapes() Cases {
	cases := hiddenChoices()
	for group, shapes := range map[string]map[string]any{
		"method":    skippedMethods(),
		"beside":    besideEmbeddedMethods(),
		"competing": competingNames(),
		"within":    hiddenInContainers(),
		"unhashed":  unhashedValues(),
	} {
		for name, value := range shapes {
			cases["hidden-"+group+"-"+name] = everywhere(value)
		}
	}
	return cases
}

// everywhere retries a value as the whole input, and as a field with each choice of fields.
func everywhere(value any) func(*Run) {
	return func(r *Run) {
		id, field := r.Key.ID, inField(value)
		Cases{
			id + "/whole":          retried(value),
			id + "/all":            retried(field("shop")),
			id + "/compare-amount": retried(field("shop"), idem.WithCompareFields("Amount")),
			id + "/ignore-amount":  retried(field("shop"), idem.WithIgnoreFields("Amount")),
			id + "/ignore-to":      retried(field("shop"), idem.WithIgnoreFields("To")),
		}.Within(r)
		if !r.Writing {
			r.Key.ID = id + "/all"
			input(field("another shop"))(r)
		}
	}
}

// inField returns a constructor of transfers whose field Amount has the type of value itself.
// With a field of type any, the type of the input would reveal nothing.
func inField(value any) func(to string) any {
	t := reflect.StructOf([]reflect.StructField{
		{Name: "To", Type: reflect.TypeFor[string]()},
		{Name: "Amount", Type: reflect.TypeOf(value)},
	})
	return func(to string) any {
		v := reflect.New(t).Elem()
		v.Field(0).SetString(to)
		v.Field(1).Set(reflect.ValueOf(value))
		return v.Interface()
	}
}

func skippedMethods() map[string]any {
	return map[string]any{
		"int":         *big.NewInt(10),
		"zero":        big.Int{},
		"float":       *big.NewFloat(1.5),
		"object":      scripted{"a", `{"Name":"b","net":{"cents":[1.0,2]},"":3}`},
		"list":        scripted{"a", `[1,{"a":2}]`},
		"null":        scripted{"a", `null`},
		"empty":       scripted{"a", `{}`},
		"odd-names":   scripted{"a", oddJSON},
		"wide":        scripted{"a", "{" + wide(`"f%d":1,`) + `"z":1}`},
		"untagged":    untagged{"EUR", 10},
		"inner-state": wrapping{private{"EUR", 10}},
		"two":         twoMethods{10},
		"unordered":   unordered{map[string]bool{"a": true, "b": true, "c": true}},
		"interface":   boxed{[]string{"b, a", "a"}},
		"own-lock":    locked{cents: 10},
		"of-array":    wallets{{"EUR", 10}},
		"login":       signedIn{&login{"ann", "secret"}, 10},
	}
}

func besideEmbeddedMethods() map[string]any {
	at, ten := leapDay(), *big.NewInt(10)
	cycle := &node{Time: at, Amount: 10}
	cycle.Links = []*node{cycle}
	type intAndCurrency struct {
		big.Int
		Currency string
	}
	type intAndTime struct {
		big.Int
		time.Time
	}
	type clock struct{ time.Time }
	return map[string]any{
		"zero":           dated{at, 0},
		"struct":         stamped[order]{at, order{"a", 5, at}},
		"list":           stamped[[]int]{at, []int{1, 2}},
		"map":            stamped[map[string]int]{at, map[string]int{"net": 1}},
		"nil":            stamped[*int]{at, nil},
		"interface":      stamped[any]{at, ten},
		"skipped":        stamped[big.Int]{at, ten},
		"hiding":         stamped[dated]{at, dated{at, 10}},
		"function":       stamped[func()]{Time: at},
		"tree":           node{at, 1, []*node{{at, 10, nil}}},
		"cycle":          cycle,
		"63-members":     wideRow{63, 10},
		"64-members":     wideRow{64, 10},
		"70-members":     wideRow{70, 10},
		"skipped-method": intAndCurrency{ten, "EUR"},
		"pointer-method": &intAndCurrency{ten, "EUR"},
		"two-methods":    intAndTime{ten, at},
		"two-by-pointer": &intAndTime{ten, at},
		"json-and-text": struct {
			big.Rat
			time.Time
		}{*big.NewRat(1, 3), at},
		"unordered": &struct {
			unordered
			Amount int
		}{unordered{map[string]bool{"a": true}}, 10}, // with more members, the JSON itself would vary
		"text": struct {
			netip.Addr
			Port int
		}{netip.AddrFrom4([4]byte{192, 0, 2, 1}), 80},
		"embedded-pointer": struct {
			*big.Int
			Currency string
		}{&ten, "EUR"},
		"deep": struct {
			clock
			price
		}{clock{at}, price{10}},
		"twice": struct {
			dated
			Fee int
		}{dated{at, 10}, 1},
		"tagged": struct {
			time.Time
			Amount int `json:"amount,string"`
			Tip    int `json:"tip,omitempty"`
			Fee    int `json:"fee,omitzero"`
		}{Time: at, Amount: 10},
	}
}

func competingNames() map[string]any {
	return map[string]any{
		"pointer":          &competing{price{10}, fee{1}, "shop"},
		"zero":             competing{To: "shop"},
		"shadowed":         shadowing[int]{model[int]{7, 1}, "a"},
		"shadowed-skipped": shadowing[big.Int]{model[big.Int]{*big.NewInt(7), 1}, "a"},
		"shadowed-struct":  shadowing[login]{model[login]{login{"ann", "secret"}, 1}, "a"},
		"tagged": struct {
			price
			taggedPrice
		}{price{10}, taggedPrice{8}},
		"nil-pointer": struct {
			*price
			*fee
			To string
		}{fee: &fee{1}, To: "shop"},
	}
}

func hiddenInContainers() map[string]any {
	ten, noon := *big.NewInt(10), dated{leapDay(), 10}
	oddNames := map[string]big.Int{}
	for _, name := range []string{"", "input", "other members", "sha256:x", "a.b", "\xff", strings.Repeat("n", 70)} {
		oddNames[name] = ten
	}
	return map[string]any{
		"slice":         []dated{noon, noon},
		"pointers":      []*dated{nil, &noon},
		"interfaces":    []any{1, ten, []any{noon}},
		"lists":         [][]dated{{noon}, {}},
		"competing":     []competing{{price{10}, fee{1}, "shop"}},
		"nested":        transfer[transfer[money]]{"bank", transfer[money]{"shop", money{"EUR", 10}}},
		"pointer-map":   &transfer[map[string]big.Int]{"shop", map[string]big.Int{"net": ten}},
		"pointer-any":   &transfer[any]{"shop", ten},
		"named-map":     attributes{"net": ten, "note": "a", "\xff": noon},
		"number-keys":   map[int]big.Int{7: ten},
		"text-keys":     map[time.Time]big.Int{leapDay(): ten},
		"odd-names":     oddNames,
		"64-members":    numbered(64, ten),
		"70-members":    numbered(70, ten),
		"named-embed":   invoice{priced{ten, "gift"}, "a"},
		"promoted":      struct{ priced }{priced{ten, "gift"}},
		"only-embedded": struct{ big.Int }{ten},
	}
}

// unhashedValues are those that no release compared, although JSON leaves something out of them.
func unhashedValues() map[string]any {
	return map[string]any{
		"unexported":         private{"EUR", 10},
		"unexported-pointer": &private{"EUR", 10},
		"url":                url.URL{Scheme: "https", Host: "shop.test", Path: "/pay"},
		"declared":           declared{leapDay(), 10, 1},
		"fails":              computed{func() ([]byte, error) { return nil, errWork }},
		"panics":             computed{},
		"malformed":          scripted{"a", "{"},
		"encrypts":           computed{encrypt},
		"shared-lock":        lockedView{&locked{cents: 10}},
		"reader":             upload{strings.NewReader("hello")},
		"masked": struct {
			login
			Password any `json:",omitempty"`
		}{login: login{"ann", "secret"}},
		"omitted": struct {
			To     string
			Amount big.Int `json:",omitzero"`
		}{To: "shop"},
	}
}

// hiddenChoices returns the cases whose choice of fields names a hidden value, or reaches into one.
func hiddenChoices() Cases {
	compare, ignore := idem.WithCompareFields, idem.WithIgnoreFields
	ten, noon := *big.NewInt(10), dated{leapDay(), 10}
	cash := transfer[money]{"shop", money{"EUR", 10}}
	rates := transfer[map[string]big.Int]{"shop", map[string]big.Int{"net": ten, "tax": ten}}
	days := transfer[[]dated]{"shop", []dated{noon, noon}}
	lines := []transfer[any]{{"shop", ten}, {"bank", ten}}
	bill := invoice{priced{ten, "gift"}, "a"}
	row := shadowing[int]{model[int]{7, 1}, "a"}
	return Cases{
		"hidden-too-many-fields":          retried(scripted{"a", "[" + strings.Repeat("0,", 100_000) + "0]"}),
		"hidden-choice-none":              retried(cash, compare()),
		"hidden-choice-both":              retried(cash, compare("Amount"), ignore("Amount.Currency")),
		"hidden-choice-path-compared":     retried(cash, compare("To", "Amount.Currency")),
		"hidden-choice-path-ignored":      retried(cash, ignore("Amount.Currency")),
		"hidden-choice-output-compared":   retried(transfer[any]{"shop", cash.Amount}, compare("To", "Amount.Cents")),
		"hidden-choice-output-ignored":    retried(transfer[any]{"shop", cash.Amount}, ignore("Amount.Cents")),
		"hidden-choice-entry-compared":    retried(rates, compare("Amount.net")),
		"hidden-choice-entry-ignored":     retried(rates, ignore("Amount.net")),
		"hidden-choice-element-compared":  retried(days, compare("Amount.0")),
		"hidden-choice-element-ignored":   retried(days, ignore("Amount.0")),
		"hidden-choice-list-compared":     retried(lines, compare("0.Amount")),
		"hidden-choice-list-ignored":      retried(lines, ignore("0.To")),
		"hidden-choice-beside-compared":   retried(transfer[dated]{"shop", noon}, compare("To", "Amount.Amount")),
		"hidden-choice-beside-ignored":    retried(transfer[dated]{"shop", noon}, ignore("Amount.Amount")),
		"hidden-choice-row-compared":      retried(wideRow{2, 10}, compare("f0", "Amount")),
		"hidden-choice-row-ignored":       retried(wideRow{2, 10}, ignore("f0")),
		"hidden-choice-shadowed-compared": retried(row, compare("ID")),
		"hidden-choice-shadowed-ignored":  retried(row, ignore("ID")),
		"hidden-choice-shadowed-kept":     retried(row, ignore("Version")),
		"hidden-choice-competing-ignored": retried(competing{price{10}, fee{1}, "shop"}, ignore("Amount")),
		"hidden-choice-promoted-compared": retried(bill, compare("Total")),
		"hidden-choice-promoted-ignored":  retried(bill, ignore("Note")),
		"hidden-choice-cleared":           retried(signedIn{&login{"ann", "secret"}, 10}, ignore("Password")),
		"hidden-choice-nil-cleared":       retried(signedIn{cents: 10}, ignore("Password")),
		"hidden-choice-array-ignored":     retried(wallets{{"EUR", 10}}, ignore("0.Currency")),
		"hidden-choice-added-compared":    chosenLater(cash, compare("Amount")),
		"hidden-choice-added-ignored":     chosenLater(cash, ignore("To")),
	}
}

// chosenLater stores an input whole, and retries it with a choice of fields.
func chosenLater(in any, choice idem.CallOption) func(*Run) {
	return func(r *Run) {
		if r.Writing {
			retried(in)(r)
			return
		}
		retried(in, choice)(r)
	}
}
