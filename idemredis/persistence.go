package idemredis

import (
	"context"
	"fmt"
	"strings"

	"github.com/redis/rueidis"
)

// durableSettings make a server sync each write before it acknowledges it. Replicas are no
// substitute, because they copy a primary that restarts without its latest writes.
var durableSettings = []struct{ name, value string }{
	{"appendonly", "yes"}, {"appendfsync", "always"}, {"no-appendfsync-on-rewrite", "no"},
}

// crashLoss describes the settings with which a crash loses acknowledged writes, and how to change
// them. It returns "" if the server reveals none. After an error, it describes what INFO shows.
func (s *Store) crashLoss(ctx context.Context, node rueidis.Client, info string) (string, error) {
	var names, wrong, right []string
	for _, durable := range durableSettings {
		names = append(names, durable.name)
		right = append(right, durable.name, durable.value)
	}
	values, err := s.settings(ctx, node, names...)
	if values["appendonly"] == "" && lacksAppendOnlyFile(info) {
		wrong = append(wrong, "appendonly no")
	}
	for _, durable := range durableSettings {
		if value := values[durable.name]; value != "" && value != durable.value {
			wrong = append(wrong, durable.name+" "+value)
		}
	}
	if len(wrong) == 0 {
		return "", err
	}
	return fmt.Sprintf("has %s: after a crash, the latest keys run again. Run `CONFIG SET %s` on every node, "+
		"and only then add these settings to its configuration file, because turning on appendonly by a restart discards the data",
		strings.Join(wrong, " and "), strings.Join(right, " ")), err
}

// lacksAppendOnlyFile judges by INFO, which reports the file as off while a server loads its data.
func lacksAppendOnlyFile(info string) bool {
	loading := infoField(info, "loading") == "1" || infoField(info, "async_loading") == "1"
	return infoField(info, "aof_enabled") == "0" && !loading
}

// unacceptedCrashLoss is crashLoss, unless the configuration accepts that loss.
func (s *Store) unacceptedCrashLoss(ctx context.Context, node rueidis.Client, info string) (string, error) {
	if s.config.AcceptLoss || s.config.AcceptCrashLoss {
		return "", nil
	}
	loss, err := s.crashLoss(ctx, node, info)
	if loss == "" {
		return "", err
	}
	return loss + ". To accept the risk instead, set Config.AcceptCrashLoss (accept_crash_loss=true in the URL of idemctl-cluster)", err
}
