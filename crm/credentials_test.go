package crm

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"
)

// The cluster's status names what is missing and which file to check.
func TestCredentialsReason(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		err  error
		want string
	}{
		{errNoToken, "no bearer token is known"},
		{fmt.Errorf("read: %w", errNoPassword), "no password is known"},
		{errBadSecret, "cannot be sent"},
		{fmt.Errorf("read /secret/place/token: %w", fs.ErrPermission), "read /secret/place/token: permission denied"},
		{errors.New("anything"), "credentials cannot be used"},
	} {
		if got := credentialsReason(test.err); !strings.Contains(got, test.want) {
			t.Errorf("reason of %v: %q, want %q in it", test.err, got, test.want)
		}
	}
}
