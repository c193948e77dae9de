package gorm_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/glebarez/sqlite"
	"gorm.io/gorm"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemsql"
)

type Order struct {
	ID   uint
	Item string
}

// within returns a session whose statements run in tx. Setting Context gives the session its own Statement.
func within(ctx context.Context, orm *gorm.DB, tx *sql.Tx) *gorm.DB {
	session := orm.Session(&gorm.Session{Context: ctx, SkipDefaultTransaction: true})
	session.Statement.ConnPool = tx
	return session
}

func Example() {
	ctx := context.Background()
	dir := must(os.MkdirTemp("", "gorm"))
	defer func() { _ = os.RemoveAll(dir) }()
	orm := must(gorm.Open(sqlite.Open(filepath.Join(dir, "shop.db"))))
	db := must(orm.DB())
	defer func() { _ = db.Close() }()
	if err := errors.Join(orm.AutoMigrate(&Order{}), idemsql.CreateTable(ctx, db)); err != nil {
		panic(err)
	}
	g := must(idem.Open(filepath.Join(dir, "idem.db")))
	defer func() { _ = g.Close() }()

	for _, failure := range []error{errors.New("out of stock"), nil, nil} {
		res, err := idemsql.DoTx(ctx, g, db, idem.Key{Scope: "order", ID: "a"}, "book",
			func(ctx context.Context, tx *sql.Tx) (Order, error) {
				order := Order{Item: "book"} // created here, because Create sets its ID and the function may be retried
				if err := within(ctx, orm, tx).Create(&order).Error; err != nil {
					return Order{}, err
				}
				return order, failure
			})
		var rows int64
		orm.Model(&Order{}).Count(&rows)
		fmt.Println(res.Value, res.Replayed, err, "rows:", rows)
	}
	// Output:
	// {0 } false out of stock rows: 0
	// {1 book} false <nil> rows: 1
	// {1 book} true <nil> rows: 1
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
