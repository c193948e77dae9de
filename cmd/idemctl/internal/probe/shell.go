package probe

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/idembolt/idem/cmd/idemctl/internal/charset"
)

// shell is a command line of the user for the shell of the system. What it starts in the background may go on.
func shell(ctx context.Context, line string) *exec.Cmd {
	if runtime.GOOS == "windows" {
		return exec.CommandContext(ctx, "cmd", "/c", line)
	}
	return exec.CommandContext(ctx, "sh", "-c", line)
}

// act runs a command line for its effect. Nothing holds its output, which a service that it starts would write to.
func act(ctx context.Context, flag, line string) error {
	if err := shell(ctx, line).Run(); err != nil {
		return fmt.Errorf("the command of --%s: %w", flag, err)
	}
	return nil
}

// count asks a command line or a URL how much has been done.
func count(ctx context.Context, source string) (int64, error) {
	ask := countByCommand
	if strings.HasPrefix(source, "http://") || strings.HasPrefix(source, "https://") {
		ask = countByURL
	}
	text, err := ask(ctx, source)
	if err != nil {
		return 0, err
	}
	return parseCount(text)
}

func countByCommand(ctx context.Context, line string) ([]byte, error) {
	cmd := shell(ctx, line)
	cmd.WaitDelay = time.Second
	stdout, stderr := capped{limit: maxCount}, capped{limit: maxCount}
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	if tooLarge := cmp.Or(stdout.err, stderr.err); tooLarge != nil {
		return nil, tooLarge
	}
	if err != nil && len(stderr.data) > 0 {
		return nil, fmt.Errorf("%w: %.2000s", err, bytes.TrimSpace(stderr.data))
	}
	return stdout.data, err
}

func countByURL(ctx context.Context, url string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return nil, errors.New("the URL cannot be read")
	}
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the URL returned status %d", resp.StatusCode)
	}
	return readAll(resp.Body, maxCount)
}

// parseCount reads a whole number, a JSON array, whose elements count, or a JSON object with one whole number in it.
func parseCount(text []byte) (int64, error) {
	text = bytes.TrimSpace(charset.Text(text))
	if n, err := strconv.ParseInt(string(text), 10, 64); err == nil {
		return n, nil
	}
	var list []json.RawMessage
	if err := json.Unmarshal(text, &list); err == nil && list != nil {
		return int64(len(list)), nil
	}
	var object map[string]json.RawMessage
	var numbers []int64
	if json.Unmarshal(text, &object) == nil {
		for _, member := range object {
			if n, err := strconv.ParseInt(string(member), 10, 64); err == nil {
				numbers = append(numbers, n)
			}
		}
	}
	if len(numbers) != 1 {
		return 0, errors.New("the output is not an integer, a JSON array, or a JSON object with one number")
	}
	return numbers[0], nil
}
