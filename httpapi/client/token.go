package client

import (
	"context"
	"fmt"

	"github.com/oprc/oprc-pm/internal/auth/secretfile"
)

// TokenSource returns the token for a request. It is called for every request, possibly
// concurrently. If it fails, the call returns its error.
type TokenSource func(ctx context.Context) (string, error)

// StaticToken is a token that never changes.
func StaticToken(token string) TokenSource {
	return func(context.Context) (string, error) { return token, nil }
}

// TokenFile is a token in a file, which is read again when it changes.
func TokenFile(path string) TokenSource {
	file := secretfile.New(path)
	return func(context.Context) (string, error) {
		content, err := file.Read()
		if err != nil {
			return "", err
		}
		if content.Text() == "" {
			return "", fmt.Errorf("%s is empty", path)
		}
		return content.Text(), nil
	}
}
