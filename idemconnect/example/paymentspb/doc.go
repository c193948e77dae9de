// Package paymentspb is the service of the example and the tests.
package paymentspb

//go:generate protoc --go_out=. --go_opt=paths=source_relative --connect-go_out=. --connect-go_opt=paths=source_relative payments.proto
