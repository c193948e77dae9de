package patterns

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/token"
)

type tokenCommand struct {
	*app.App
	scope   string
	subject string
	ttl     time.Duration
}

func newTokenCommand(a *app.App) *cobra.Command {
	return app.NewFamily(&cobra.Command{
		Use:   "token",
		Short: "Issue, consume and inspect one-time tokens",
		Long: `Manages the one-time tokens of package token. A token can be consumed once, in
its scope, which names the form or the operation.

An unused token is a secret. Pass - to read it from standard input, which keeps
it out of the shell history and the process list. Case, spaces, quotes, line
breaks and other changes made by mail, URLs or word processors are ignored.`,
		Example: `  idemctl token issue --scope signup --ttl 15m
  idemctl token inspect - --scope signup < token.txt
  idemctl token consume - --scope signup < token.txt && ./sign-up.sh`,
	}, newTokenIssueCommand(a), newTokenConsumeCommand(a), newTokenInspectCommand(a))
}

func newTokenIssueCommand(a *app.App) *cobra.Command {
	c := &tokenCommand{App: a}
	cmd := &cobra.Command{
		Use:   "issue --scope SCOPE",
		Short: "Issue a token and print it",
		Long: `Issues a token and prints it to standard output, creating the store if needed.
Only the token's hash is stored.`,
		Example: `  idemctl token issue --scope signup
  idemctl token issue --scope invite --ttl 24h --subject ada@example.com`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.issue(cmd.Context()) },
	}
	c.addFlags(cmd)
	cmd.Flags().StringVar(&c.subject, "subject", "", "who may consume it, as `TEXT`, such as a user's id")
	cmd.Flags().Var(app.NewDurationFlag(&c.ttl, token.DefaultTTL), "ttl", fmt.Sprintf("how long it is valid, %s to %s", token.MinTTL, token.MaxTTL))
	return cmd
}

func newTokenConsumeCommand(a *app.App) *cobra.Command {
	c := &tokenCommand{App: a}
	cmd := &cobra.Command{
		Use:   "consume {TOKEN | -} --scope SCOPE",
		Short: "Consume a token",
		Long: `Consumes a token. Exactly one caller gets exit code 0.

Exit code 1 means that the token was used before, has expired or was issued to
another subject, 3 that it is unknown in this scope.`,
		Example: `  idemctl token consume - --scope signup < token.txt && ./sign-up.sh
  idemctl token consume "$TOKEN" --scope invite --subject ada@example.com`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.consume(cmd.Context(), strings.Join(args, " "))
		},
	}
	c.addFlags(cmd)
	cmd.Flags().StringVar(&c.subject, "subject", "", "whom it was issued to, as `TEXT`")
	return cmd
}

func newTokenInspectCommand(a *app.App) *cobra.Command {
	c := &tokenCommand{App: a}
	cmd := &cobra.Command{
		Use:               "inspect {TOKEN | -} --scope SCOPE",
		Short:             "Describe a token without consuming it",
		Long:              "Shows whether a token is open, used or expired, and whether it has a subject.",
		Example:           `  idemctl token inspect - --scope signup < token.txt`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.inspect(cmd.Context(), strings.Join(args, " "))
		},
	}
	c.addFlags(cmd)
	return cmd
}

func (c *tokenCommand) addFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&c.scope, "scope", "", "the token's `SCOPE` (required)")
	_ = cmd.RegisterFlagCompletionFunc("scope", records.CompleteScopes(c.App))
}

// begin checks what all three need, before anything is read.
func (c *tokenCommand) begin(name string) (app.Printer, error) {
	pr, err := c.NewPrinter("token " + name)
	switch {
	case err != nil:
		return pr, err
	case c.scope == "":
		return pr, app.Usage("--scope is required: it names the form or the operation")
	}
	return pr, idem.Key{Scope: c.scope, ID: "any"}.Validate()
}
