package idemhttp

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/protocol"
)

// config is all that Options can set.
type config struct {
	choice                 // as written
	compared       choice  // with every spelling of its paths
	key            keySpec // parsed from keyFields
	methods        []string
	methodsChosen  bool // Methods replaced the default
	keyHeader      string
	keyFields      []string
	webhook        bool
	accepted       func(status int, body []byte) bool
	requireUUID    bool
	missing        Missing
	policy         *idem.Policy
	route          func(*http.Request) string
	compareRoute   bool
	compareHost    bool
	ignoreHost     bool // it is recorded all the same, like an ignored query
	ignoreQuery    bool
	headers        headerChoice
	callerHeaders  []string
	credentials    protocol.Credentials // parsed from callerHeaders
	traceID        func(*http.Request) string
	maxWait        time.Duration
	bodyMemory     int64
	loading        chan struct{} // has an element for each body that is read back into memory
	maxBody        int64
	bodyTimeout    time.Duration
	spoolDir       string
	freeOn         []int
	maxResponse    int
	maxStored      int64
	keep           Keep
	storeHeaders   []string
	writeProblem   func(http.ResponseWriter, *http.Request, *Problem)
	handlerTimeout time.Duration
	failOpen       bool
	onAnswer       func(*http.Request, Status)
	logger         *slog.Logger // nil: none
}

func newConfig(opts []Option) (config, error) {
	c := config{
		methods: []string{http.MethodPost, http.MethodPatch}, keyHeader: HeaderKey,
		route: func(r *http.Request) string { return r.Pattern }, compareRoute: true, compareHost: true, traceID: func(r *http.Request) string { return protocol.TraceID(r.Header) },
		freeOn: protocol.FreeingStatuses(), writeProblem: func(w http.ResponseWriter, _ *http.Request, p *Problem) { p.WriteTo(w) },
		maxWait: 30 * time.Second, bodyMemory: 64 << 10, loading: make(chan struct{}, maxLoading), maxBody: 10 << 20, bodyTimeout: 2 * time.Minute,
		maxResponse: 1 << 20, maxStored: 16 << 20, handlerTimeout: 5 * time.Minute, onAnswer: func(*http.Request, Status) {},
	}
	for _, o := range opts {
		o(&c)
	}
	err := c.validate() // it completes c
	return c, err
}

const maxResponseLimit = idem.MaxValueBytes - 64<<10

func (c *config) validate() error {
	if err := c.validateLists(); err != nil {
		return err
	}
	if err := c.parseFields(); err != nil {
		return err
	}
	switch {
	case len(c.methods) == 0:
		return errors.New("Methods: at least one is needed")
	case !protocol.IsToken(c.keyHeader):
		return fmt.Errorf("KeyHeader: %q is not the name of a header", c.keyHeader)
	case c.missing != Require && c.missing != Allow:
		return fmt.Errorf("MissingKey: must be Require or Allow, it is %d", c.missing)
	case c.keep != Always && c.keep != Never:
		return fmt.Errorf("StoreBody: must be Always or Never, it is %d", c.keep)
	case c.route == nil || c.traceID == nil || c.onAnswer == nil || c.writeProblem == nil:
		return errors.New("Route, TraceID, OnAnswer and WithProblem: the function must not be nil")
	case c.maxWait < 0 || c.bodyTimeout < 0:
		return fmt.Errorf("MaxWait and BodyTimeout: must not be negative, they are %s and %s", c.maxWait, c.bodyTimeout)
	case cap(c.loading) == 0:
		return errors.New("ParseSlots: the channel needs room for at least one body")
	case c.handlerTimeout <= 0:
		return fmt.Errorf("HandlerTimeout: must be positive, it is %s", c.handlerTimeout)
	case c.bodyMemory < 0 || c.maxBody < 0:
		return fmt.Errorf("BodyMemory and MaxBody: must not be negative, they are %d and %d", c.bodyMemory, c.maxBody)
	case c.maxResponse < 0 || c.maxResponse > maxResponseLimit:
		return fmt.Errorf("MaxResponse: must be 0 to %d bytes, it is %d", maxResponseLimit, c.maxResponse)
	case c.maxStored < 0:
		return fmt.Errorf("MaxStored: must not be negative, it is %d", c.maxStored)
	}
	if c.policy != nil {
		if err := c.policy.Validate(); err != nil {
			return err
		}
	}
	return c.checkSpoolDir()
}

func (c *config) validateLists() error {
	for _, m := range c.methods {
		if m == "ALL" || m == "ANY" || strings.ContainsAny(m, "*|") {
			return fmt.Errorf(`Methods: %q matches no request: list each method, as in Methods("POST", "PUT")`, m)
		}
		if !protocol.IsToken(m) || isSafe(m) && (m != http.MethodGet || len(c.keyFields) == 0) {
			return fmt.Errorf("Methods: %q cannot be protected", m)
		}
	}
	for _, status := range c.freeOn {
		if !keepsMethod(status) && (status < 400 || status > 599) {
			return fmt.Errorf("FreeOn: %d does not indicate a rejected request: it must be 400 to 599, 307 or 308", status)
		}
	}
	var err error
	if c.credentials, err = protocol.ParseCredentials(c.callerHeaders); err != nil {
		return fmt.Errorf("Credentials: %w", err)
	}
	return nil
}

func (c *config) checkSpoolDir() error {
	if c.spoolDir == "" {
		return nil
	}
	info, err := os.Stat(c.spoolDir)
	if err != nil {
		return fmt.Errorf("SpoolDir: %w", err)
	}
	if !info.IsDir() {
		return fmt.Errorf("SpoolDir: %s is not a directory", c.spoolDir)
	}
	return nil
}

// withUpperCase adds the upper-case spelling of each method: "post" alone would match no POST request.
func withUpperCase(methods []string) []string {
	all := slices.Clone(methods)
	for _, m := range methods {
		if upper := strings.ToUpper(m); upper != m {
			all = append(all, upper)
		}
	}
	return all
}

func isSafe(method string) bool {
	switch method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace:
		return true
	}
	return false
}
