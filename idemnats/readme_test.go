package idemnats_test

import (
	"testing"

	"github.com/idembolt/idem/internal/testkit/brokertest"
	"github.com/idembolt/idem/internal/testkit/needs"
)

func TestReadmeProgram(t *testing.T) {
	needs.Markdown(t)
	brokertest.Readme(t, "o-17-placed handled <nil>")
}

func TestLinks(t *testing.T) {
	brokertest.Links(t, "github.com/klauspost/compress", "github.com/nats-io/nats.go", "github.com/nats-io/nkeys", "github.com/nats-io/nuid", "golang.org/x/crypto")
}
