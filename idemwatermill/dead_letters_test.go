package idemwatermill_test

import (
	"errors"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemwatermill"
)

// selective is a publisher that accepts only some messages.
type selective func(*message.Message) bool

func (accepts selective) Publish(_ string, messages ...*message.Message) error {
	if !accepts(messages[0]) {
		return errors.New("refused")
	}
	return nil
}

func (selective) Close() error { return nil }

// TestDeadLetterMetadata checks that a letter in parts goes without its metadata only if the broker
// rejects the metadata itself.
func TestDeadLetterMetadata(t *testing.T) {
	t.Parallel()
	msg := message.NewMessage("e-1", []byte("{}"))
	msg.Metadata.Set("region", "north")

	calls := 0
	roomForOnePart := selective(func(*message.Message) bool { calls++; return calls == 2 })
	require.Error(t, idemwatermill.DeadLetters(roomForOnePart, "dead")(t.Context(), msg, errHandler))

	noMetadata := selective(func(letter *message.Message) bool { return letter.Metadata.Get("region") == "" })
	require.NoError(t, idemwatermill.DeadLetters(noMetadata, "dead")(t.Context(), msg, errHandler))
}
