package statebackup

import (
	"bytes"
	"encoding/base64"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/dev/tests3"
)

const customerKeyHeader = "X-Amz-Server-Side-Encryption-Customer-Key"

// inS3 returns a destination in the bucket of a test server.
func inS3(t testing.TB, s *tests3.Server) destination.Destination {
	t.Helper()
	d, err := destination.NewS3WithDialer(s.Config, s.DialContext)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Close)
	return d
}

func writeFile(t testing.TB, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestStoresOfOtherMakers creates a backup, reads it back and removes an old one, in each vendor's
// dialect of S3.
func TestStoresOfOtherMakers(t *testing.T) {
	t.Parallel()
	type store struct {
		name   string
		change func(*config.S3)
		// host and path are those of the upload.
		host, path string
		// headers that the upload must have, or must not where they are empty.
		headers map[string]string
	}
	tests := []store{
		{"bucket in the path", func(c *config.S3) { c.Endpoint, c.PathStyle, c.AddressStyle = "https://s3.test", false, "path" },
			"s3.test", "/backups/oprc/east/", map[string]string{"X-Amz-Security-Token": ""}},
		{"unknown store", func(c *config.S3) { c.Endpoint, c.PathStyle, c.AddressStyle = "https://s3.test", false, "auto" },
			"s3.test", "/backups/oprc/east/", nil},
		{"bucket in the host's name", func(c *config.S3) { c.Endpoint, c.PathStyle, c.AddressStyle = "https://s3.test", false, "host" },
			"backups.s3.test", "/oprc/east/", nil},
		{"Google", func(c *config.S3) {
			c.Endpoint, c.PathStyle, c.AddressStyle = "https://storage.googleapis.com", false, "auto"
		},
			"backups.storage.googleapis.com", "/oprc/east/", map[string]string{"Content-Md5": "", "Transfer-Encoding": ""}},
		{"temporary keys", func(c *config.S3) { c.SessionToken = "session" },
			"", "/backups/oprc/east/", map[string]string{"X-Amz-Security-Token": "session"}},
		{"encrypted with the store's key", func(c *config.S3) { c.Encryption = "AES256" },
			"", "/backups/oprc/east/", map[string]string{"X-Amz-Server-Side-Encryption": "AES256"}},
		{"encrypted with a key of a service", func(c *config.S3) { c.Encryption, c.EncryptionKeyID = "aws:kms", "k1" },
			"", "/backups/oprc/east/", map[string]string{"X-Amz-Server-Side-Encryption": "aws:kms", "X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id": "k1"}},
	}
	key := base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{7}, 32))
	keyFile := writeFile(t, "encryption.key", key+"\n")
	tests = append(tests, store{"encrypted with a key of ours", func(c *config.S3) { c.Encryption, c.EncryptionKeyFile = "customer", keyFile },
		"", "/backups/oprc/east/", map[string]string{customerKeyHeader: key, "X-Amz-Server-Side-Encryption": ""}})
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			server := tests3.Start(t)
			tt.change(&server.Config)
			store := newStore(t, 3)
			m := newManager(t, store, func(c *Config) { c.Count = 1 }, inS3(t, server))
			for range 2 {
				if _, err := m.Run(t.Context()); err != nil {
					t.Fatal(err)
				}
				noise(t, store, 100)
			}
			if list, err := m.List(t.Context()); err != nil || len(list) != 1 {
				t.Errorf("there are %v, %v, want the newest", list, err)
			}
			upload := server.Requests(http.MethodPut)[0]
			downloads := slices.DeleteFunc(server.Requests(http.MethodGet), func(r *http.Request) bool { return r.URL.Path != upload.URL.Path })
			if key := upload.Header.Get(customerKeyHeader); key != downloads[0].Header.Get(customerKeyHeader) {
				t.Errorf("written with the key %q, and not read with it", key)
			}
			if tt.host != "" && upload.Host != tt.host || !strings.HasPrefix(upload.URL.Path, tt.path) {
				t.Errorf("uploaded to %s%s, want %s%s", upload.Host, upload.URL.Path, tt.host, tt.path)
			}
			if upload.ContentLength <= 0 {
				t.Errorf("the upload has length %d, want a known one", upload.ContentLength)
			}
			for name, want := range tt.headers {
				if got := upload.Header.Get(name); got != want {
					t.Errorf("header %s is %q, want %q", name, got, want)
				}
			}
		})
	}
}

// TestNoRightToDelete: the backup is there, whatever becomes of old ones.
func TestNoRightToDelete(t *testing.T) {
	t.Parallel()
	server := tests3.Start(t)
	server.Refuse(func(r *http.Request) bool { return r.Method == http.MethodDelete })
	store := newStore(t, 3)
	m := newManager(t, store, func(c *Config) { c.Count = 1 }, inS3(t, server))
	for range 2 {
		if _, err := m.Run(t.Context()); err != nil {
			t.Errorf("run: %v", err)
		}
		noise(t, store, 100)
	}
	if ok, failures := m.metrics.ok.Get(), m.metrics.unremoved.Get(); ok != 2 || failures != 1 {
		t.Errorf("%d backups and %d failures to remove, want 2 and 1", ok, failures)
	}
}

// TestReadBackThatIsCutOff ends answers early. That says nothing about the backup.
func TestReadBackThatIsCutOff(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name string
		// cuts is how many readings are cut off.
		cuts int
		ok   bool
	}{
		{"once", 1, true},
		{"always", 1000, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			server := tests3.Start(t)
			var cuts atomic.Int64
			server.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
				if r.Method != http.MethodGet || !strings.HasSuffix(r.URL.Path, ".backup") || cuts.Add(1) > int64(tt.cuts) {
					return false
				}
				w.Header().Set("Content-Length", "5000")
				w.Header().Set("ETag", `"x"`)
				w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
				_, _ = io.WriteString(w, "OPRCBKUP")
				w.(http.Flusher).Flush()
				panic(http.ErrAbortHandler)
			})
			m := newManager(t, newStore(t, 3), nil, inS3(t, server))
			if _, err := m.Run(t.Context()); (err == nil) != tt.ok {
				t.Errorf("run: %v, want success: %t", err, tt.ok)
			}
			if list, err := m.List(t.Context()); err != nil || len(list) != 1 {
				t.Errorf("left: %v, %v, want the backup", list, err)
			}
		})
	}
}
