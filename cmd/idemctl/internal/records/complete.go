package records

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/shown"
)

const (
	// CompletionNames bounds what a shell is offered.
	CompletionNames = 50
	// hungTime is how long a shell waits for a service that does not answer.
	hungTime = 500 * time.Millisecond
	// searchTime is for how long a shell waits for records that may be rare. It is looked at after every searchPart of them, so
	// that a small store is read to its end on a busy machine, too.
	searchTime = 50 * time.Millisecond
	searchPart = 256
)

// CompleteKeys offers keys as a shell offers files: first the scopes, then what is in one.
func CompleteKeys(a *app.App) cobra.CompletionFunc {
	return completeArgs(a, func(ctx context.Context, s app.Store, prefix string) []string {
		if !strings.Contains(prefix, "/") {
			scopes := firstScopes(ctx, s, prefix)
			if len(scopes) != 1 {
				return scopes
			}
			prefix = scopes[0]
		}
		return firstKeys(ctx, s, prefix, CompletionNames)
	})
}

// CompleteKind offers the keys of records of a kind.
func CompleteKind(a *app.App, kind string) cobra.CompletionFunc {
	return completeArgs(a, func(ctx context.Context, s app.Store, prefix string) []string {
		return searchKeys(ctx, s, prefix, func(rec *idem.Record) bool { return rec.Kind == kind })
	})
}

// CompleteInterrupted offers the keys that wait for a person.
func CompleteInterrupted(a *app.App) cobra.CompletionFunc {
	return completeArgs(a, func(ctx context.Context, s app.Store, prefix string) []string {
		judge := shown.NewJudge(s)
		return searchKeys(ctx, s, prefix, func(rec *idem.Record) bool {
			return !rec.State.Finished() && judge.Look(ctx, *rec, nil).State == idem.Interrupted.String()
		})
	})
}

// searchKeys returns the first keys of the records that are wanted, or what it has found in searchTime.
func searchKeys(ctx context.Context, s app.Store, prefix string, wanted func(*idem.Record) bool) (keys []string) {
	began, read := time.Now(), 0
	for rec, err := range s.Scan(ctx, idem.Query{Prefix: prefix, OmitValues: true}) {
		if err == nil && wanted(&rec) {
			keys = append(keys, rec.Key.String())
		}
		if read++; len(keys) == CompletionNames || read%searchPart == 0 && time.Since(began) > searchTime {
			break
		}
	}
	return keys
}

// CompleteScopes offers scopes as the value of a flag.
func CompleteScopes(a *app.App) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
		return Complete(a, cmd, func(ctx context.Context, s app.Store) []string {
			scopes := firstScopes(ctx, s, prefix)
			for i, scope := range scopes {
				scopes[i] = strings.TrimSuffix(scope, "/")
			}
			return scopes
		})
	}
}

// completeArgs completes the argument of a command, or every one of purge.
func completeArgs(a *app.App, find func(ctx context.Context, s app.Store, prefix string) []string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 && cmd.Name() != "purge" && cmd.Name() != "extend" {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return Complete(a, cmd, func(ctx context.Context, s app.Store) []string {
			return slices.DeleteFunc(find(ctx, s, prefix), func(name string) bool { return slices.Contains(args, name) })
		})
	}
}

// Complete offers what is found in the store. It never waits for a file that is held: a shell without an answer is better than
// one that hangs.
//
// Names that a shell would act on are left out, however they are quoted: bash puts what several names begin with on the command line
// as it is, and runs what stands there when it completes the next time.
func Complete(a *app.App, cmd *cobra.Command, find func(context.Context, app.Store) []string) ([]string, cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(cmd.Context(), hungTime)
	defer cancel()
	a.Flags.LockTimeout = 0
	var names []string
	_ = a.Use(ctx, app.Read, func(s app.Store) error { names = find(ctx, s); return nil }) // a shell cannot show an error
	names = slices.DeleteFunc(names, func(name string) bool { return render.ShellQuote(name) != name })
	if slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, "/") }) {
		return names, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// firstScopes returns the first scopes with the prefix, each with the slash that follows it in a key. It reads one record of each.
func firstScopes(ctx context.Context, s app.Store, prefix string) (scopes []string) {
	for q := (idem.Query{Prefix: prefix, OmitValues: true}); len(scopes) < CompletionNames; {
		p, err := admin.Internal.Searcher(s).Search(ctx, q, nil, 1)
		if err != nil || len(p.Found) == 0 {
			break
		}
		scope := p.Found[0].Key.Scope + "/"
		if !kind.Unlisted(p.Found[0].BuiltinKind()) {
			scopes = append(scopes, scope)
		}
		q.After = scope + "\xff" // no id has this byte
	}
	return scopes
}
