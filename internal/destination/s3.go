package destination

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/internal/client/pings"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/wait"
)

// s3Timeout is how long the client waits for an S3 server that does not respond.
const s3Timeout = 30 * time.Second

// The S3 library can't repeat an upload that it streams in a single part, so Put does, after twice uploadPause at first.
const singlePartAttempts, uploadPause = 5, 100 * time.Millisecond

type bucket struct {
	cfg       config.S3
	client    *minio.Client
	transport *http.Transport
	options   minio.PutObjectOptions
	reading   minio.GetObjectOptions
	// uploadAttempts is 0 where the S3 library repeats each part of an upload by itself.
	uploadAttempts int
}

// Dialer connects to an address.
type Dialer func(ctx context.Context, network, address string) (net.Conn, error)

// NewS3 stores backups in a bucket, which must exist. It does no I/O except reading files.
func NewS3(cfg config.S3) (Destination, error) {
	return NewS3WithDialer(cfg, (&net.Dialer{Timeout: s3Timeout}).DialContext)
}

// NewS3WithDialer is like NewS3, but connects with dial. A test can then use any host name without leaving the machine.
func NewS3WithDialer(cfg config.S3, dial Dialer) (Destination, error) {
	endpoint, err := url.Parse(cfg.Endpoint)
	if err != nil || endpoint.Host == "" || endpoint.Scheme != "http" && endpoint.Scheme != "https" || strings.Trim(endpoint.Path, "/") != "" {
		return nil, errors.New("the endpoint must be http://HOST[:PORT] or https://HOST[:PORT]")
	}
	transport, err := newTransport(cfg.TLS, dial)
	if err != nil {
		return nil, err
	}
	cfg.Prefix = strings.Trim(cfg.Prefix, "/")
	client, err := minio.New(endpoint.Host, &minio.Options{
		Creds: newCredentials(cfg, transport), Secure: endpoint.Scheme == "https", Region: cfg.Region,
		BucketLookup: lookup(cfg), Transport: transport,
	})
	if err != nil {
		return nil, fmt.Errorf("create S3 client: %w", err)
	}
	b := &bucket{cfg: cfg, client: client, transport: transport, options: minio.PutObjectOptions{
		ContentType: "application/octet-stream",
		// Buckets with object lock require a checksum, so one is sent, except to Google Cloud Storage. That store does
		// not accept multipart uploads, and to compute the checksum of a single-part upload, the S3 library would hold
		// the whole file in memory.
		SendContentMd5: !s3utils.IsGoogleEndpoint(*endpoint),
	}}
	if s3utils.IsGoogleEndpoint(*endpoint) {
		b.uploadAttempts = singlePartAttempts
	}
	switch cfg.Encryption {
	case "AES256":
		b.options.ServerSideEncryption = encrypt.NewSSE()
	case "aws:kms":
		if b.options.ServerSideEncryption, err = encrypt.NewSSEKMS(cfg.EncryptionKeyID, nil); err != nil {
			return nil, fmt.Errorf("encryption: %w", err)
		}
	case "customer":
		key, err := customerKey(cfg.EncryptionKeyFile)
		if err != nil {
			return nil, err
		}
		b.options.ServerSideEncryption, b.reading.ServerSideEncryption = key, key
	}
	return b, nil
}

// lookup returns the addressing style, which decides whether the bucket name goes in the path or in the host of a URL.
func lookup(cfg config.S3) minio.BucketLookupType {
	switch {
	case cfg.PathStyle || cfg.AddressStyle == "path":
		return minio.BucketLookupPath
	case cfg.AddressStyle == "host":
		return minio.BucketLookupDNS
	}
	return minio.BucketLookupAuto
}

func newTransport(cfg config.S3TLS, dial Dialer) (*http.Transport, error) {
	tlsConfig := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: cfg.Insecure} //nolint:gosec // asked for
	if cfg.CACertPath != "" {
		pem, err := os.ReadFile(cfg.CACertPath)
		if err != nil {
			return nil, fmt.Errorf("read CA certificates: %w", err)
		}
		tlsConfig.RootCAs = x509.NewCertPool()
		if !tlsConfig.RootCAs.AppendCertsFromPEM(secretfile.PEM(pem)) {
			return nil, fmt.Errorf("%s holds no certificate", cfg.CACertPath)
		}
	}
	return pings.With(&http.Transport{
		Proxy:       http.ProxyFromEnvironment,
		DialContext: dial, TLSClientConfig: tlsConfig,
		TLSHandshakeTimeout: s3Timeout, ResponseHeaderTimeout: 2 * s3Timeout, IdleConnTimeout: s3Timeout,
		MaxIdleConnsPerHost: 4, ForceAttemptHTTP2: true,
		// Transparent decompression is off, because a download must return exactly the stored bytes.
		DisableCompression: true,
	}), nil
}

func (b *bucket) String() string {
	return strings.TrimRight(b.cfg.Endpoint, "/") + "/" + path.Join(b.cfg.Bucket, b.cfg.Prefix)
}

func (b *bucket) Close() { b.transport.CloseIdleConnections() }

func (b *bucket) Folder(name string) Destination {
	folder := *b
	folder.cfg.Prefix = b.key(name)
	return &folder
}

func (b *bucket) key(name string) string { return path.Join(b.cfg.Prefix, name) }

// Put streams the upload in parts, if the store supports that. The object appears only when it is
// complete.
func (b *bucket) Put(ctx context.Context, name string, size int64, write func(w io.Writer) error) error {
	mayPass, err := b.upload(ctx, name, size, write)
	for attempt := 1; mayPass && attempt < b.uploadAttempts && wait.For(ctx, uploadPause<<attempt); attempt++ {
		mayPass, err = b.upload(ctx, name, size, write)
	}
	if err != nil {
		return fmt.Errorf("upload backup: %w", err)
	}
	switch {
	case strings.HasSuffix(name, fileSuffix):
		b.abortStale(ctx, b.key("oprc-"))
	case strings.HasSuffix(name, ExportSuffix):
		b.abortStale(ctx, b.cfg.Prefix+"/")
	}
	return nil
}

// upload makes one attempt at Put. mayPass reports that the store or the network has failed in a way that another
// attempt may not meet.
func (b *bucket) upload(ctx context.Context, name string, size int64, write func(w io.Writer) error) (mayPass bool, _ error) {
	r, w := io.Pipe()
	written := make(chan error, 1)
	go func() { // ends with the pipe
		err := write(w)
		written <- err
		// If err is nil, the reading end of the pipe gets io.EOF.
		_ = w.CloseWithError(err)
	}()
	_, err := b.client.PutObject(ctx, b.cfg.Bucket, b.key(name), r, size, b.options)
	_ = r.Close() // the S3 library may have closed it already
	if werr := <-written; werr != nil && (err == nil || !errors.Is(werr, io.ErrClosedPipe)) {
		return false, werr
	}
	status := minio.ToErrorResponse(err).StatusCode
	isRefusal := status/100 == 4 && status != http.StatusRequestTimeout && status != http.StatusTooManyRequests
	return err != nil && !isRefusal, err
}

// abortStale aborts old multipart uploads that killed nodes left behind. Their parts are billed, but appear in no
// object listing. If the credentials don't allow the abort, the uploads are left to a lifecycle rule of the bucket.
func (b *bucket) abortStale(ctx context.Context, prefix string) {
	ctx, cancel := context.WithTimeout(ctx, s3Timeout)
	defer cancel()
	for upload := range b.client.ListIncompleteUploads(ctx, b.cfg.Bucket, prefix, true) {
		file, ours := ParseName(path.Base(upload.Key), 0)
		if stamp, _, _ := strings.Cut(path.Base(upload.Key), "-"); strings.HasSuffix(upload.Key, ExportSuffix) {
			at, err := time.Parse(NameTimeLayout, stamp)
			file, ours = File{Name: path.Base(upload.Key), CreatedAt: at}, err == nil
		}
		if ours && upload.Key == b.key(file.Name) && time.Since(file.CreatedAt) > stalePartial {
			_ = minio.Core{Client: b.client}.AbortMultipartUpload(ctx, b.cfg.Bucket, upload.Key, upload.UploadID) // tried again after the next backup
		}
	}
}

func (b *bucket) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	object, err := b.client.GetObject(ctx, b.cfg.Bucket, b.key(name), b.reading)
	if err != nil {
		return nil, fmt.Errorf("download backup: %w", err)
	}
	return object, nil
}

func (b *bucket) List(ctx context.Context) ([]File, error) {
	files, err := b.list(ctx, "oprc-", false)
	return slices.DeleteFunc(files, func(f File) bool { return f.ClusterID == "" }), err
}

func (b *bucket) ListAll(ctx context.Context) ([]File, error) { return b.list(ctx, "", false) }

func (b *bucket) Walk(ctx context.Context) ([]File, error) { return b.list(ctx, "", true) }

func (b *bucket) Folders(ctx context.Context) (names []string, _ error) {
	err := b.each(ctx, "", false, func(name string, _ int64) {
		if folder, is := strings.CutSuffix(name, "/"); is && folder != "" {
			names = append(names, folder)
		}
	})
	return names, err
}

// list returns the objects whose names start with begin.
func (b *bucket) list(ctx context.Context, begin string, recursive bool) (files []File, _ error) {
	err := b.each(ctx, begin, recursive, func(name string, size int64) {
		if name != "" && !strings.HasSuffix(name, "/") {
			files = append(files, anyFile(name, size))
		}
	})
	if err != nil {
		return nil, err
	}
	return files, nil
}

// each calls visit for every object or folder whose name starts with begin. The name of a folder ends in a slash.
func (b *bucket) each(ctx context.Context, begin string, recursive bool, visit func(name string, size int64)) error {
	prefix := b.cfg.Prefix
	if prefix != "" {
		prefix += "/"
	}
	for object := range b.client.ListObjectsIter(ctx, b.cfg.Bucket, minio.ListObjectsOptions{Prefix: prefix + begin, Recursive: recursive}) {
		if object.Err != nil {
			return fmt.Errorf("list backups: %w", object.Err)
		}
		visit(strings.TrimPrefix(object.Key, prefix), object.Size)
	}
	return ctx.Err()
}

// IsArchived reports whether a read has failed because the file is in an archive, such as Glacier. It will fail
// until a person has restored the file.
func IsArchived(err error) bool {
	refusal, is := errors.AsType[minio.ErrorResponse](err)
	return is && refusal.Code == "InvalidObjectState"
}

func (b *bucket) Remove(ctx context.Context, name string) error {
	if err := b.client.RemoveObject(ctx, b.cfg.Bucket, b.key(name), minio.RemoveObjectOptions{}); err != nil {
		return fmt.Errorf("remove backup: %w", err)
	}
	return nil
}
