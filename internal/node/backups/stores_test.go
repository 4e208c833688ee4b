package backups

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/config"
)

const customerKeyHeader = "X-Amz-Server-Side-Encryption-Customer-Key"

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
			server := startS3(t)
			tt.change(&server.cfg)
			store := newStore(t, 3)
			m := newManager(t, store, func(c *Config) { c.Count = 1 }, server.destination(t))
			for range 2 {
				if _, err := m.Run(t.Context()); err != nil {
					t.Fatal(err)
				}
				noise(t, store, 100)
			}
			if list, err := m.List(t.Context()); err != nil || len(list) != 1 {
				t.Errorf("there are %v, %v, want the newest", list, err)
			}
			upload := server.requests(http.MethodPut)[0]
			downloads := slices.DeleteFunc(server.requests(http.MethodGet), func(r *http.Request) bool { return r.URL.Path != upload.URL.Path })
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

// TestLargeUploadToGoogle: that store takes no parts.
func TestLargeUploadToGoogle(t *testing.T) {
	t.Parallel()
	server := startS3(t)
	server.cfg.Endpoint, server.cfg.PathStyle = "https://storage.googleapis.com", false
	const size = partBytes + 5000
	err := server.destination(t).Put(t.Context(), "oprc-c-20260101T000000Z-7.backup", size, func(w io.Writer) error {
		_, err := w.Write(make([]byte, size))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if uploads := server.requests(http.MethodPut); len(uploads) != 1 || uploads[0].ContentLength != size || server.parts != 0 {
		t.Errorf("%d uploads and %d parts, want one of %d bytes", len(uploads), server.parts, size)
	}
}

// TestKeysAreReadAgain changes the files that keys come from, as who rotates them does.
func TestKeysAreReadAgain(t *testing.T) {
	t.Parallel()
	server := startS3(t)
	server.cfg.AccessKey, server.cfg.AccessKeyFile = "", writeFile(t, "access", "first\n")
	server.cfg.SessionTokenFile = writeFile(t, "token", "one")
	d := server.destination(t)
	for _, key := range []struct{ access, token string }{{"first", "one"}, {"second", "two"}} {
		for path, text := range map[string]string{server.cfg.AccessKeyFile: key.access, server.cfg.SessionTokenFile: key.token} {
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := d.List(t.Context()); err != nil {
			t.Fatal(err)
		}
		asked := server.requests(http.MethodGet)
		checkKeys(t, asked[len(asked)-1], key.access, key.token)
	}
}

// checkKeys checks whose keys a request was signed with.
func checkKeys(t *testing.T, r *http.Request, access, token string) {
	t.Helper()
	if got := r.Header.Get("Authorization"); !strings.Contains(got, "Credential="+access+"/") {
		t.Errorf("signed by %q, want %s", got, access)
	}
	if got := r.Header.Get("X-Amz-Security-Token"); got != token {
		t.Errorf("session token %q, want %q", got, token)
	}
}

// TestKeysOfRoles takes keys from services like those of clouds, on this machine.
func TestKeysOfRoles(t *testing.T) {
	t.Parallel()
	end := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	roles := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodPut && r.URL.Path == "/latest/api/token":
			_, _ = io.WriteString(w, "t1")
		case r.Method == http.MethodPost:
			if r.FormValue("WebIdentityToken") != "jwt" || r.FormValue("RoleArn") != "arn:aws:iam::1:role/backup" {
				http.Error(w, "who are you?", http.StatusForbidden)
				return
			}
			_, _ = fmt.Fprintf(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult><Credentials>`+
				`<AccessKeyId>web</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>web-token</SessionToken><Expiration>%s</Expiration>`+
				`</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`, end)
		case strings.HasSuffix(r.URL.Path, "/security-credentials/"):
			_, _ = io.WriteString(w, "backup\n")
		case strings.HasSuffix(r.URL.Path, "/security-credentials/backup"):
			_, _ = fmt.Fprintf(w, `{"Code":"Success","AccessKeyId":"instance","SecretAccessKey":"s","Token":"instance-token","Expiration":%q}`, end)
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(roles.Close)
	for _, tt := range []struct {
		name, access string
		change       func(*config.S3)
	}{
		{"of an instance", "instance", func(c *config.S3) { c.InstanceRole = true }},
		{"by web identity", "web", func(c *config.S3) {
			c.WebIdentityTokenFile, c.RoleARN = writeFile(t, "jwt", "jwt\n"), "arn:aws:iam::1:role/backup"
		}},
		{"own keys first", "key", func(c *config.S3) {
			c.AccessKey, c.SecretKey, c.SessionToken, c.WebIdentityTokenFile = "key", "s", "key-token", "/nowhere"
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			server := startS3(t)
			server.cfg.AccessKey, server.cfg.SecretKeyFile, server.cfg.RoleEndpoint = "", "", roles.URL
			tt.change(&server.cfg)
			d, err := newS3(server.cfg, func(ctx context.Context, network, address string) (net.Conn, error) {
				if address == strings.TrimPrefix(roles.URL, "http://") {
					return new(net.Dialer).DialContext(ctx, network, address)
				}
				return server.connect(ctx, network, address)
			})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(d.Close)
			if _, err := d.List(t.Context()); err != nil {
				t.Fatal(err)
			}
			checkKeys(t, server.requests(http.MethodGet)[0], tt.access, tt.access+"-token")
		})
	}
}

// TestNoRightToDelete: the backup is there, whatever becomes of old ones.
func TestNoRightToDelete(t *testing.T) {
	t.Parallel()
	server := startS3(t)
	server.failing(func(r *http.Request) bool { return r.Method == http.MethodDelete })
	store := newStore(t, 3)
	m := newManager(t, store, func(c *Config) { c.Count = 1 }, server.destination(t))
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
			server := startS3(t)
			left := tt.cuts
			server.answering(func(w http.ResponseWriter, r *http.Request) bool {
				server.mu.Lock()
				defer server.mu.Unlock()
				if r.Method != http.MethodGet || !strings.HasSuffix(r.URL.Path, ".backup") || left == 0 {
					return false
				}
				left--
				w.Header().Set("Content-Length", "5000")
				w.Header().Set("ETag", `"x"`)
				w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
				_, _ = io.WriteString(w, "OPRCBKUP")
				w.(http.Flusher).Flush()
				panic(http.ErrAbortHandler)
			})
			m := newManager(t, newStore(t, 3), nil, server.destination(t))
			if _, err := m.Run(t.Context()); (err == nil) != tt.ok {
				t.Errorf("run: %v, want success: %t", err, tt.ok)
			}
			if list, err := m.List(t.Context()); err != nil || len(list) != 1 {
				t.Errorf("left: %v, %v, want the backup", list, err)
			}
		})
	}
}

// Retention uses List, and restore_if_empty uses ListAll.
func TestOnlyWalkFindsTheBackupsOfObjects(t *testing.T) {
	t.Parallel()
	eachDestination(t, func(t *testing.T, d Destination) {
		const name = "20200101T000000Z-00000000" + ExportSuffix
		put(t, d.Folder("objects/cart/default/edge"), name, []byte("x"))
		put(t, d.Folder("objects/cart2/default/edge"), name, []byte("x"))
		for _, list := range []func(context.Context) ([]File, error){d.List, d.ListAll, d.Folder("objects/none").Walk} {
			if got, err := list(t.Context()); err != nil || len(got) > 0 {
				t.Errorf("got %v, %v, want no file", got, err)
			}
		}
		if got, err := d.Folder("objects/cart").Walk(t.Context()); err != nil || !slices.Equal(got, []File{{Name: "default/edge/" + name, Size: 1}}) {
			t.Errorf("got %v, %v, want the file of cart", got, err)
		}
		for folder, want := range map[string][]string{"objects": {"cart", "cart2"}, "objects/cart/default/edge": nil, "none": nil} {
			if got, err := d.Folder(folder).Folders(t.Context()); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s has the folders %q, %v, want %q", folder, got, err, want)
			}
		}
	})
}
