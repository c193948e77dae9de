//go:build !linux && !darwin

package onceper

import "errors"

func bootID() (string, error) { return "", errors.New("only Linux and macOS provide one") }
