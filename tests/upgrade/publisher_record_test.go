//go:build record

package upgrade_test

import "testing"

func TestRecordPublisher(t *testing.T) { publisherKeys().Record(t, nil, "publisher.json") }
