package patterns

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/charset"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/stores/capability"
	"github.com/idembolt/idem/token"
)

// issued is a new token in JSON.
type issued struct {
	Token     string  `json:"token"`
	Scope     string  `json:"scope"`
	ExpiresAt *string `json:"expires_at"`
}

func (c *tokenCommand) issue(ctx context.Context) error {
	pr, err := c.begin("issue")
	if err != nil {
		return err
	}
	if c.ttl < token.MinTTL || c.ttl > token.MaxTTL {
		return app.Usage("--ttl must be %s to %s", token.MinTTL, token.MaxTTL)
	}
	store, err := c.Open(ctx, app.Write|app.Create|app.Shared)
	if err != nil {
		return err
	}
	tokens, err := token.New(store, c.scope, token.WithTTL(c.ttl))
	if err != nil {
		return err
	}
	made, err := tokens.Issue(ctx, c.subject)
	if err != nil {
		return err
	}
	if pr.Offset = shown.MeasureOffset(store); pr.IsJSON() {
		return pr.WriteJSON(c.Out, issued{made.Value, c.scope, pr.JSONTime(made.ExpiresAt)})
	}
	_, err = fmt.Fprintln(c.Out, made.Value)
	return err
}

func (c *tokenCommand) consume(ctx context.Context, arg string) error {
	if _, err := c.begin("consume"); err != nil {
		return err
	}
	if _, _, err := c.ExistingPath(); err != nil { // before it waits for a token on standard input
		return err
	}
	value, err := c.readToken(arg)
	if err != nil {
		return err
	}
	store, err := c.Open(ctx, app.Write|app.Shared)
	if err != nil {
		return err
	}
	tokens, err := token.New(store, c.scope)
	if err != nil {
		return err
	}
	if err := tokens.Consume(ctx, value, c.subject); err != nil {
		return c.refusal(err)
	}
	c.Note("Token accepted.")
	return nil
}

// refusal gives the answers of package token their exit codes, and keeps the hash
// out of the message, which says nothing to whoever has the token.
func (c *tokenCommand) refusal(err error) error {
	var used *token.UsedError
	switch {
	case errors.As(err, &used):
		return app.Fail(app.ExitFailure, "", "%w", used)
	case errors.Is(err, token.ErrExpired):
		return app.Fail(app.ExitFailure, "", "%w", token.ErrExpired)
	case errors.Is(err, token.ErrSubject) && c.subject == "":
		return app.Fail(app.ExitFailure, "specify the token's subject with --subject", "%w", token.ErrSubject)
	case errors.Is(err, token.ErrSubject):
		return app.Fail(app.ExitFailure, "", "%w", token.ErrSubject)
	case errors.Is(err, token.ErrUnknown):
		return app.Fail(app.ExitNotFound, "", "%w in scope %q", token.ErrUnknown, c.scope)
	}
	return err
}

// inspected is a token in JSON.
type inspected struct {
	Scope     string  `json:"scope"`
	State     string  `json:"state"`
	IssuedAt  *string `json:"issued_at"`
	ExpiresAt *string `json:"expires_at"`
	UsedAt    *string `json:"used_at"`
	Bound     bool    `json:"bound"`
}

func (c *tokenCommand) inspect(ctx context.Context, arg string) error {
	pr, err := c.begin("inspect")
	if err != nil {
		return err
	}
	value, err := c.readToken(arg)
	if err != nil {
		return err
	}
	status, info, err := c.status(ctx, value)
	if err != nil {
		return c.refusal(err)
	}
	pr.Offset = shown.OffsetOf(&info)
	if pr.IsJSON() {
		return pr.WriteJSON(c.Out, inspected{
			c.scope, status.State.String(), pr.JSONTime(status.IssuedAt), pr.JSONTime(status.ExpiresAt), pr.JSONTime(status.UsedAt), status.Bound,
		})
	}
	b := app.NewBlock(pr, info.Now)
	b.Line("Scope", c.scope)
	b.Add("State", render.Bold.Text(status.State.String()))
	b.Moment("Issued", status.IssuedAt)
	b.Moment("Expires", status.ExpiresAt)
	b.Moment("Used", status.UsedAt)
	b.Line("Subject", map[bool]string{true: "bound to one", false: "none"}[status.Bound])
	return b.Render(c.Out, pr.Term)
}

func (c *tokenCommand) status(ctx context.Context, value string) (status token.Status, info idem.BoltInfo, err error) {
	err = c.Use(ctx, app.Read, func(s app.Store) error {
		tokens, err := token.New(s, c.scope)
		if err != nil {
			return err
		}
		if info, err = capability.BriefInfo(ctx, s); err == nil {
			status, err = tokens.Inspect(ctx, value)
		}
		return err
	})
	return status, info, err
}

// maxTokenText bounds what is read of a token on standard input.
const maxTokenText = 1024

// readToken returns the token of the argument. On standard input it is the first line
// that is not empty, with those that mail has made of it. It reads no further, so that
// a script can go on reading its input.
func (c *tokenCommand) readToken(arg string) (string, error) {
	if strings.TrimSpace(arg) != "-" {
		return string(charset.Text([]byte(arg))), nil
	}
	var read, text []byte
	char := make([]byte, 1)
	for len(read) <= maxTokenText {
		_, err := io.ReadFull(c.In, char)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return "", fmt.Errorf("read the token: %w", err)
		}
		if read = append(read, char[0]); read[0] >= 0xfe && len(read)%2 == 1 {
			continue // half of a UTF-16 unit
		}
		text = charset.Text(read)
		if line := bytes.TrimSpace(text); bytes.HasSuffix(text, []byte("\n")) && len(line) > 0 && line[len(line)-1] != '=' {
			break
		}
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return "", app.Usage("there is no token on standard input")
	}
	return string(text), nil
}
