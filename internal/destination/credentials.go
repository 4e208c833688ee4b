package destination

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/internal/config"
)

// instanceTimeout is the timeout for fetching the credentials of an instance role from the machine's metadata service.
const instanceTimeout = 10 * time.Second

// newCredentials selects the source of the S3 credentials: an instance role, a web identity, or the configured keys.
// The credentials of a role are refreshed before they expire.
func newCredentials(cfg config.S3, transport *http.Transport) *credentials.Credentials {
	keys := cfg.AccessKey != "" || cfg.AccessKeyFile != ""
	switch {
	case cfg.InstanceRole:
		direct := transport.Clone()
		direct.Proxy, direct.DisableKeepAlives = nil, true
		return credentials.New(&credentials.IAM{
			Client: &http.Client{Transport: direct, Timeout: instanceTimeout}, Endpoint: cfg.RoleEndpoint, Region: cfg.Region,
		})
	case cfg.WebIdentityTokenFile != "" && !keys:
		return credentials.New(&credentials.STSWebIdentity{
			Client: &http.Client{Transport: transport, Timeout: s3Timeout}, STSEndpoint: stsEndpoint(cfg), RoleARN: cfg.RoleARN,
			GetWebIDTokenExpiry: func() (*credentials.WebIdentityToken, error) {
				token, err := readKey("", cfg.WebIdentityTokenFile)
				return &credentials.WebIdentityToken{Token: token}, err
			},
		})
	}
	return credentials.New(&keyProvider{cfg})
}

// stsEndpoint returns the endpoint at which a role is assumed.
func stsEndpoint(cfg config.S3) string {
	switch {
	case cfg.RoleEndpoint != "":
		return cfg.RoleEndpoint
	case strings.HasPrefix(cfg.Region, "cn-"):
		return "https://sts." + cfg.Region + ".amazonaws.com.cn"
	}
	return "https://sts." + cfg.Region + ".amazonaws.com"
}

// keyProvider supplies the configured S3 keys. It rereads keys that come from files, so they can be rotated.
type keyProvider struct{ cfg config.S3 }

// Retrieve implements credentials.Provider.
func (p *keyProvider) Retrieve() (v credentials.Value, err error) {
	for _, key := range []struct {
		to         *string
		text, file string
	}{
		{&v.AccessKeyID, p.cfg.AccessKey, p.cfg.AccessKeyFile},
		{&v.SecretAccessKey, p.cfg.SecretKey.Reveal(), p.cfg.SecretKeyFile},
		{&v.SessionToken, p.cfg.SessionToken.Reveal(), p.cfg.SessionTokenFile},
	} {
		if *key.to, err = readKey(key.text, key.file); err != nil {
			return credentials.Value{}, err
		}
	}
	v.SignerType = credentials.SignatureV4
	if v.AccessKeyID == "" {
		v.SignerType = credentials.SignatureAnonymous
	}
	return v, nil
}

// customerKey reads the key for server-side encryption from a file.
func customerKey(file string) (encrypt.ServerSide, error) {
	content, err := secretfile.New(file).Read()
	if err != nil {
		return nil, fmt.Errorf("read the key for encryption: %w", err)
	}
	key := content.Data
	if decoded, err := base64.StdEncoding.DecodeString(content.Text()); err == nil {
		key = decoded
	}
	sse, err := encrypt.NewSSEC(key)
	if err != nil {
		return nil, fmt.Errorf("%s must hold 32 bytes, raw or in base64 (openssl rand -base64 32)", file)
	}
	return sse, nil
}

// readKey returns the content of file, or text if no file is given.
func readKey(text, file string) (string, error) {
	if file == "" {
		return text, nil
	}
	content, err := secretfile.New(file).Read()
	if err != nil {
		return "", fmt.Errorf("read key: %w", err)
	}
	return content.Text(), nil
}

// RetrieveWithCredContext implements credentials.Provider.
func (p *keyProvider) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return p.Retrieve()
}

// IsExpired implements credentials.Provider. It is always true if a key comes from a file, so that the file is read for
// each request.
func (p *keyProvider) IsExpired() bool {
	return p.cfg.AccessKeyFile != "" || p.cfg.SecretKeyFile != "" || p.cfg.SessionTokenFile != ""
}
