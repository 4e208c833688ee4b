package destination

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/dev/tests3"
	"github.com/oprc/oprc-pm/storage/backup"
)

// partBytes is the size of the parts in which the library uploads.
const partBytes = 16 << 20

// inS3 returns a destination in the bucket of a test server.
func inS3(t testing.TB, s *tests3.Server) Destination {
	t.Helper()
	d, err := NewS3WithDialer(s.Config, s.DialContext)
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

// TestUploadIsInParts uploads more than a part.
func TestUploadIsInParts(t *testing.T) {
	t.Parallel()
	server := tests3.Start(t)
	d := inS3(t, server)
	want := bytes.Repeat([]byte("0123456789abcdef"), (2*partBytes+5000)/16)
	err := d.Put(t.Context(), "oprc-c-20260101T000000Z-7.backup", int64(len(want)), func(w io.Writer) error {
		_, err := io.Copy(w, bytes.NewReader(want))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if server.Parts() != 3 {
		t.Errorf("%d parts were uploaded, want 3", server.Parts())
	}
	r, err := d.Open(t.Context(), "oprc-c-20260101T000000Z-7.backup")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, want) {
		t.Errorf("read %d bytes back, %v, want what was written: %d", len(got), err, len(want))
	}
}

// TestLargeUploadToGoogle: that store takes no parts.
func TestLargeUploadToGoogle(t *testing.T) {
	t.Parallel()
	server := tests3.Start(t)
	server.Config.Endpoint, server.Config.PathStyle = "https://storage.googleapis.com", false
	const size = partBytes + 5000
	err := inS3(t, server).Put(t.Context(), "oprc-c-20260101T000000Z-7.backup", size, func(w io.Writer) error {
		_, err := w.Write(make([]byte, size))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if uploads := server.Requests(http.MethodPut); len(uploads) != 1 || uploads[0].ContentLength != size || server.Parts() != 0 {
		t.Errorf("%d uploads and %d parts, want one of %d bytes", len(uploads), server.Parts(), size)
	}
}

// Fault: Google's store answers the first two uploads with 503, or refuses each.
// Expected: The whole file is sent again after a 503, and not after a refusal.
func TestAnUploadToGoogleIsRepeated(t *testing.T) {
	t.Parallel()
	for status, attempts := range map[int]int{http.StatusServiceUnavailable: 3, http.StatusForbidden: 1} {
		server := tests3.Start(t)
		server.Config.Endpoint, server.Config.PathStyle = "https://storage.googleapis.com", false
		var uploads atomic.Int32
		server.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
			fails := r.Method == http.MethodPut && uploads.Add(1) <= 2
			if fails {
				w.WriteHeader(status)
			}
			return fails
		})
		const size = 1 << 20
		d := inS3(t, server)
		err := d.Put(t.Context(), "oprc-c-20260101T000000Z-7.backup", size, func(w io.Writer) error {
			_, err := w.Write(make([]byte, size))
			return err
		})
		files, _ := d.List(t.Context())
		isStored := err == nil && len(files) == 1 && files[0].Size == size
		if int(uploads.Load()) != attempts || isStored != (attempts > 1) {
			t.Errorf("status %d: got %v and %v after %d uploads, want %d uploads", status, err, files, uploads.Load(), attempts)
		}
	}
}

// TestKeysAreReadAgain changes the files that keys come from, as who rotates them does.
func TestKeysAreReadAgain(t *testing.T) {
	t.Parallel()
	server := tests3.Start(t)
	server.Config.AccessKey, server.Config.AccessKeyFile = "", writeFile(t, "access", "first\n")
	server.Config.SessionTokenFile = writeFile(t, "token", "one")
	d := inS3(t, server)
	for _, key := range []struct{ access, token string }{{"first", "one"}, {"second", "two"}} {
		for path, text := range map[string]string{server.Config.AccessKeyFile: key.access, server.Config.SessionTokenFile: key.token} {
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := d.List(t.Context()); err != nil {
			t.Fatal(err)
		}
		asked := server.Requests(http.MethodGet)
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
			server := tests3.Start(t)
			server.Config.AccessKey, server.Config.SecretKeyFile, server.Config.RoleEndpoint = "", "", roles.URL
			tt.change(&server.Config)
			d, err := NewS3WithDialer(server.Config, func(ctx context.Context, network, address string) (net.Conn, error) {
				if address == strings.TrimPrefix(roles.URL, "http://") {
					return new(net.Dialer).DialContext(ctx, network, address)
				}
				return server.DialContext(ctx, network, address)
			})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(d.Close)
			if _, err := d.List(t.Context()); err != nil {
				t.Fatal(err)
			}
			checkKeys(t, server.Requests(http.MethodGet)[0], tt.access, tt.access+"-token")
		})
	}
}

// TestStaleUploadsAreAborted: those of backups that were begun long ago, and no others.
func TestStaleUploadsAreAborted(t *testing.T) {
	t.Parallel()
	b := inS3(t, tests3.Start(t)).(*bucket)
	young := FileName("c", backup.Header{CreatedAt: time.Now(), Index: 8}, TriggerExplicit)
	for _, name := range []string{"oprc-c-20200101T000000Z-7.backup", young, "oprc-other.tar", "objects/20200101T000000Z-00000000" + ExportSuffix} {
		if _, err := (minio.Core{Client: b.client}).NewMultipartUpload(t.Context(), b.cfg.Bucket, b.key(name), minio.PutObjectOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	put(t, b, "next.backup", []byte("x"))
	put(t, b.Folder("objects"), "next"+ExportSuffix, []byte("x"))
	var left []string
	for upload := range b.client.ListIncompleteUploads(t.Context(), b.cfg.Bucket, "", true) {
		left = append(left, upload.Key)
	}
	if want := []string{b.key(young), b.key("oprc-other.tar")}; !slices.Equal(left, want) {
		t.Errorf("got uploads %q, want %q", left, want)
	}
}

func TestAFileInGlacierIsKnownAsSuch(t *testing.T) {
	t.Parallel()
	server := tests3.Start(t)
	for code, want := range map[string]bool{"InvalidObjectState": true, "AccessDenied": false} {
		server.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
			http.Error(w, "<Error><Code>"+code+"</Code></Error>", http.StatusForbidden)
			return true
		})
		file, err := inS3(t, server).Open(t.Context(), "name")
		if err == nil {
			_, err = io.ReadAll(file)
			_ = file.Close()
		}
		if err == nil || IsArchived(err) != want {
			t.Errorf("%s: got %v", code, err)
		}
	}
}
