package idemwatermill_test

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
	brokertest.Links(t, "github.com/ThreeDotsLabs/watermill", "github.com/google/uuid", "github.com/lithammer/shortuuid/v3", "github.com/oklog/ulid", "github.com/pkg/errors")
}
