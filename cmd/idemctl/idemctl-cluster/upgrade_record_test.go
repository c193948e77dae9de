//go:build record

package main

import (
	"os"
	"testing"

	"github.com/idembolt/idem/internal/testkit/stored"
)

// tests/upgrade/record runs these steps in the tree of a release.

func recordedBatches() stored.Cases {
	return stored.Batches(os.Getenv("RECORD_IDEMCTL"), os.Getenv("RECORD_STORE"))
}

func TestRecordStore(t *testing.T) { recordedBatches().Write(t, nil) }

func TestRecordAnswers(t *testing.T) { recordedBatches().Record(t, nil, os.Getenv("RECORD_ANSWERS")) }
