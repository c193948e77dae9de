package protocol

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWait(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name  string
		lines []string
		want  time.Duration
	}{
		{"none", nil, 0},
		{"plain", []string{"wait=7"}, 7 * time.Second},
		{"bounded", []string{"wait=100"}, 30 * time.Second},
		{"among others", []string{"respond-async, WAIT = 7; foo=bar"}, 7 * time.Second},
		{"second line", []string{"return=minimal", "wait=7"}, 7 * time.Second},
		{"quoted", []string{`wait="7"`}, 7 * time.Second},
		{"the first counts", []string{"wait=7, wait=9"}, 7 * time.Second},
		{"negative", []string{"wait=-7"}, 0},
		{"no number", []string{"wait=soon"}, 0},
		{"no value", []string{"wait"}, 0},
		{"overflow", []string{"wait=99999999999999999999"}, 0},
		{"other name", []string{"waiting=7"}, 0},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			require.Equal(t, tt.want, PreferredWait(http.Header{"Prefer": tt.lines}, 30*time.Second))
		})
	}
}

func TestTraceID(t *testing.T) {
	t.Parallel()
	tests := []struct{ header, want string }{
		{"00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01", "4bf92f3577b34da6a3ce929d0e0e4736"},
		{"00-4bf92f3577b34da6a3ce929d0e0e473X-00f067aa0ba902b7-01", ""},
		{"00-4bf92f3577b34da6a3ce929d0e0e4736", ""},
		{"", ""},
	}
	for _, tt := range tests {
		require.Equal(t, tt.want, TraceID(http.Header{"Traceparent": {tt.header}}))
	}
}
