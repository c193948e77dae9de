# Alert rules for the metrics of idem. Load them with rule_files in prometheus.yml.
groups:
  - name: idem
    rules:
      - alert: IdemInterrupted
        expr: time() - idem_oldest_interrupted_timestamp_seconds > 600
        labels:
          severity: warning
        annotations:
          summary: Nobody knows whether some work was done
          description: >-
            An attempt was interrupted more than 10 minutes ago, and repeats of its key are refused until somebody settles it.
            Find it with "idemctl ls --state interrupted", then see "idemctl resolve --help".
      - alert: IdemStoreErrors
        expr: increase(idem_calls_total{outcome="store-error"}[5m]) > 0
        labels:
          severity: critical
        annotations:
          summary: The store fails
          description: Calls fail because the store cannot be read or written. The log of the service says why; "idemctl check" looks for damage.
      - alert: IdemLeaseLost
        expr: increase(idem_calls_total{outcome="lease-lost"}[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: Work went on after its key was lost
          description: >-
            An attempt could not renew its lease, so that another one may have done the same work. The disk or the machine was stuck for
            longer than the lease, or the record was removed.
      - alert: IdemSlowFunctions
        expr: >-
          histogram_quantile(0.95, rate(idem_function_duration_seconds_bucket[15m]))
          > 3 * histogram_quantile(0.95, rate(idem_function_duration_seconds_bucket[1h] offset 1d))
          and increase(idem_function_duration_seconds_count[15m]) > 20
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Work takes much longer than a day ago
          description: >-
            One function in 20 takes more than three times as long as yesterday. Callers may give up before it ends, and retry.
            "idemctl stats" shows which scope it is.
      - alert: IdemManyMismatches
        expr: >-
          sum without (outcome) (rate(idem_calls_total{outcome="mismatch"}[15m]))
          / sum without (outcome) (rate(idem_calls_total[15m])) > 0.05
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Clients use keys again for something else
          description: More than 5 % of the calls come with a key that was used with other content. "idemctl report" names the keys.
      # The severity is info, because a replay does no work twice. A few calls can make any share look
      # large, so this rule and IdemMissingKeys need 100 calls in 15 minutes.
      - alert: IdemReplaySurge
        expr: >-
          sum without (outcome) (increase(idem_calls_total{outcome="replayed"}[15m]))
          / (sum without (outcome) (increase(idem_calls_total[15m])) >= 100)
          - sum without (outcome) (increase(idem_calls_total{outcome="replayed"}[1d] offset 15m))
          / sum without (outcome) (increase(idem_calls_total[1d] offset 15m)) > 0.25
        for: 5m
        labels:
          severity: info
        annotations:
          summary: The share of replays has risen suddenly
          description: >-
            The share of calls that are replays is more than 25 percentage points above that of the preceding day. Clients may be retrying
            after timeouts, or sending one key for separate operations. "idemctl stats" lists the most replayed keys.
      - alert: IdemMissingKeys
        expr: >-
          sum without (reason) (increase(idem_rejected_calls_total{reason="missing"}[15m]))
          / (sum without (outcome) (increase(idem_calls_total[15m])) >= 100) > 0.05
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Clients send no idempotency key
          description: >-
            More than 5 % of the calls are rejected because they have no key, so their work is not done. Check whether a new version of a
            client omits the key, or a gateway removes its header.
      - alert: IdemStoreWarning
        expr: idem_store_warnings > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Something about the store needs a look
          description: 'For instance the file can be read by other users, or the service has no journal. "idemctl info" says what it is.'
      - alert: IdemParkedEvents
        expr: idem_outbox_parked_events > 0
        labels:
          severity: warning
        annotations:
          summary: Events are not published
          description: >-
            Publishing them has failed too often, and the relay does not try them again by itself. "idemctl outbox ls --parked" says why;
            "idemctl outbox retry --all" puts them back in order, behind any newer events.
      - alert: IdemOutboxLag
        expr: idem_outbox_lag_seconds > 600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Events wait for long
          description: The broker cannot be reached, or no relay runs. The log of the service says why.
