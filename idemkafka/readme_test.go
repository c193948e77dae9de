package idemkafka_test

import (
	"testing"

	"github.com/idembolt/idem/internal/testkit/brokertest"
	"github.com/idembolt/idem/internal/testkit/needs"
)

func TestReadmeProgram(t *testing.T) {
	needs.Markdown(t)
	brokertest.Readme(t, "o-17-placed handled <nil>", "o-17-placed duplicate <nil>")
}

func TestLinks(t *testing.T) {
	brokertest.Links(t, "github.com/klauspost/compress", "github.com/pierrec/lz4/v4", "github.com/twmb/franz-go", "github.com/twmb/franz-go/pkg/kmsg")
}
