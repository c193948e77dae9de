package idempg

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgconn/ctxwatch"

	"github.com/idembolt/idem/internal/core/retry"
)

const (
	// checkHostsEvery is how soon a promotion is noticed.
	checkHostsEvery = time.Second
	// awaitLaterHosts is how long the first choice waits for hosts that are listed after a writable one.
	awaitLaterHosts = 500 * time.Millisecond
	// noHost is the index of a choice that leaves the order of hosts to pgx.
	noHost = -1
)

// hostState is the latest that is known about a host.
type hostState struct {
	checked  bool
	writable bool
	cluster  string // the system identifier, or "" if the server withholds it; kept while the host is unreachable
	timeline uint64 // increases with every promotion in the cluster
}

// choosePrimary returns the first writable host that no promotion has superseded, or noHost.
func choosePrimary(states []hostState) int {
	return slices.IndexFunc(states, func(s hostState) bool {
		return s.writable && !slices.ContainsFunc(states, func(other hostState) bool {
			return s.cluster != "" && other.cluster == s.cluster && other.timeline > s.timeline
		})
	})
}

// choice is the period in which one host is the primary.
type choice struct {
	index int
	over  context.Context // ends when another host is chosen
	end   context.CancelFunc
}

func newChoice(index int) *choice {
	over, end := context.WithCancel(context.Background())
	return &choice{index, over, end}
}

// bound returns a context that also ends with the choice.
func (c *choice) bound(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(c.over, cancel)
	return ctx, func() { stop(); cancel() }
}

// hosts follows the primary among the hosts of a connection string. pgx alone cannot: it tries them in order and only when it connects,
// so it waits for a silent host and stays with one that was replaced. With a single host, hosts does nothing.
type hosts struct {
	config    *pgx.ConnConfig
	before    func(context.Context, *pgx.ConnConfig) error // the pool's BeforeConnect, or nil
	timeout   time.Duration
	addresses []string
	reported  chan struct{}
	stop      context.CancelFunc
	checking  sync.WaitGroup

	mu     sync.Mutex
	states []hostState
	chosen *choice // nil during the first checks
}

// followHosts returns after the first choice, which takes at most timeout. The caller calls close.
func followHosts(ctx context.Context, config *pgx.ConnConfig, before func(context.Context, *pgx.ConnConfig) error, timeout time.Duration) *hosts {
	life, stop := context.WithCancel(context.WithoutCancel(ctx))
	h := &hosts{config: config, before: before, timeout: timeout, reported: make(chan struct{}, 1), stop: stop}
	for _, target := range targetsOf(config) { // sslmode=prefer lists a host twice
		if address := addressOf(target); !slices.Contains(h.addresses, address) {
			h.addresses = append(h.addresses, address)
		}
	}
	if len(h.addresses) > 1 {
		h.states = make([]hostState, len(h.addresses))
		for i := range h.addresses {
			h.checking.Go(func() { h.watch(life, i) })
		}
		h.awaitFirstChecks(ctx)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.chosen = newChoice(choosePrimary(h.states))
	return h
}

func (h *hosts) close() {
	h.stop()
	h.checking.Wait()
}

// awaitFirstChecks gives a slow host more time if it is listed before the writable one, because it would take precedence.
func (h *hosts) awaitFirstChecks(ctx context.Context) {
	for began := time.Now(); ; {
		h.mu.Lock()
		pending, best := slices.IndexFunc(h.states, func(s hostState) bool { return !s.checked }), choosePrimary(h.states)
		h.mu.Unlock()
		patience := h.timeout / 2
		switch {
		case pending < 0:
			return
		case best == noHost:
			patience = h.timeout
		case best < pending:
			patience = min(patience, awaitLaterHosts)
		}
		select {
		case <-h.reported:
		case <-time.After(patience - time.Since(began)):
			return
		case <-ctx.Done():
			return
		}
	}
}

func (h *hosts) current() *choice {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.chosen
}

// watch checks one host until ctx ends. The primary is spared the connection while no other host is writable.
func (h *hosts) watch(ctx context.Context, index int) {
	var conn *pgconn.PgConn
	disconnect := func() {
		if conn != nil {
			closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
			defer cancel()
			_ = conn.Close(closing) // the server notices in any case
			conn = nil
		}
	}
	defer disconnect()
	for more := true; more; more = retry.Sleep(ctx, checkHostsEvery) {
		if h.unrivalled(index) {
			disconnect()
			continue
		}
		var state hostState
		var err error
		limited, cancel := context.WithTimeout(ctx, h.timeout)
		if conn == nil {
			conn, err = h.dial(limited, index)
		}
		if err == nil {
			state, err = h.check(limited, conn)
		}
		cancel()
		if ctx.Err() != nil {
			return
		}
		h.report(index, state, err == nil)
		if err != nil || h.unrivalled(index) {
			disconnect()
		}
	}
}

// unrivalled reports whether the host is the primary and the only writable one.
func (h *hosts) unrivalled(index int) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i, state := range h.states {
		if state.writable != (i == index) {
			return false
		}
	}
	return h.chosen != nil && h.chosen.index == index
}

func (h *hosts) report(index int, state hostState, answered bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !answered { // an outage of the new primary must not reinstate the old one
		state = hostState{cluster: h.states[index].cluster, timeline: h.states[index].timeline}
	}
	state.checked = true
	h.states[index] = state
	if best := choosePrimary(h.states); h.chosen != nil && best != noHost && best != h.chosen.index {
		h.chosen.end()
		h.chosen = newChoice(best)
	}
	select {
	case h.reported <- struct{}{}:
	default:
	}
}

func (h *hosts) dial(ctx context.Context, index int) (*pgconn.PgConn, error) {
	config, err := h.configFor(ctx, index)
	if err != nil {
		return nil, err
	}
	config.ValidateConnect, config.AfterConnect = nil, nil // they may fail on a standby; check applies the first
	config.BuildContextWatcherHandler = watchByDeadline
	return pgconn.ConnectConfig(ctx, &config.Config)
}

// watchByDeadline replaces the application's handler, which may delay timeouts.
func watchByDeadline(conn *pgconn.PgConn) ctxwatch.Handler {
	return &pgconn.DeadlineContextWatcherHandler{Conn: conn.Conn()}
}

const (
	readOnlySQL = "SHOW transaction_read_only"
	// The name of a WAL file starts with the timeline. That of the last checkpoint lags after a promotion.
	timelineSQL = "SELECT system_identifier || ' ' || left(pg_walfile_name(pg_current_wal_lsn()), 8) FROM pg_control_system()"
)

func (h *hosts) check(ctx context.Context, conn *pgconn.PgConn) (state hostState, err error) {
	if readOnly, err := queryText(ctx, conn, readOnlySQL); err != nil || readOnly != "off" {
		return state, err
	}
	if h.config.ValidateConnect != nil && h.config.ValidateConnect(ctx, conn) != nil { // target_session_attrs asks for a standby
		return state, conn.Ping(ctx)
	}
	state.writable = true
	position, err := queryText(ctx, conn, timelineSQL)
	if codeOf(err) != "" && !conn.IsClosed() { // a managed server may withhold these functions
		return state, nil
	}
	cluster, timeline, _ := strings.Cut(position, " ")
	if number, invalid := strconv.ParseUint(timeline, 16, 32); invalid == nil {
		state.cluster, state.timeline = cluster, number
	}
	return state, err
}

// queryText returns the first value of a query. It uses the simple protocol, which passes any pooler.
func queryText(ctx context.Context, conn *pgconn.PgConn, sql string) (string, error) {
	results, err := conn.Exec(ctx, sql).ReadAll()
	if err != nil || len(results) == 0 || len(results[0].Rows) == 0 {
		return "", err
	}
	return string(results[0].Rows[0][0]), nil
}

// configFor returns the configuration of one new connection to a host.
func (h *hosts) configFor(ctx context.Context, index int) (*pgx.ConnConfig, error) {
	config := h.config.Copy()
	return config, h.aim(ctx, config, index)
}

// aim applies the application's hook, and then removes all hosts but one. It leaves a configuration alone that lacks the host.
func (h *hosts) aim(ctx context.Context, config *pgx.ConnConfig, index int) error {
	if h.before != nil {
		if err := h.before(ctx, config); err != nil {
			return err
		}
	}
	if index == noHost {
		return nil
	}
	kept := slices.DeleteFunc(targetsOf(config), func(t *pgconn.FallbackConfig) bool { return addressOf(t) != h.addresses[index] })
	if len(kept) > 0 {
		config.Host, config.Port, config.TLSConfig, config.Fallbacks = kept[0].Host, kept[0].Port, kept[0].TLSConfig, kept[1:]
	}
	return nil
}

// connect opens a connection to the primary, and breaks it when another host takes over: a session that the old primary still
// confirmed would hide from its holder that the others consider it dead.
func (h *hosts) connect(ctx context.Context) (*pgx.Conn, error) {
	chosen := h.current()
	ctx, cancel := chosen.bound(ctx)
	defer cancel()
	config, err := h.configFor(ctx, chosen.index)
	if err != nil {
		return nil, err
	}
	config.OnNotification = nil // otherwise WaitForNotification returns nil
	config.BuildContextWatcherHandler = watchByDeadline
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil || len(h.addresses) == 1 {
		return conn, err
	}
	socket, closed := conn.PgConn().Conn(), conn.PgConn().CleanupDone()
	go func() { // it ends with the connection
		select {
		case <-chosen.over.Done():
			_ = socket.Close() // the connection's user gets the error
		case <-closed:
		}
	}()
	return conn, nil
}

func targetsOf(c *pgx.ConnConfig) []*pgconn.FallbackConfig {
	return append([]*pgconn.FallbackConfig{{Host: c.Host, Port: c.Port, TLSConfig: c.TLSConfig}}, c.Fallbacks...)
}

func addressOf(target *pgconn.FallbackConfig) string {
	return net.JoinHostPort(target.Host, strconv.Itoa(int(target.Port)))
}
