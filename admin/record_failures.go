package admin

import "github.com/idembolt/idem"

// FailureHistory is an idem.FailureHistory in JSON, with times as in Record.
type FailureHistory struct {
	Count     int     `json:"count"`
	Since     *string `json:"since"`
	LastAt    *string `json:"last_at"`
	LastError string  `json:"last_error"`
	RetryAt   *string `json:"retry_at"` // null without a back-off
}

func newFailureHistory(h *idem.FailureHistory) *FailureHistory {
	if h == nil {
		return nil
	}
	return &FailureHistory{
		Count: h.Count, Since: Time(h.Since), LastAt: Time(h.LastAt), LastError: h.LastError, RetryAt: Time(h.RetryAt),
	}
}
