package issuers

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/internal/config"
)

const (
	// siteTimeout is the timeout for all requests of one operation. maxAnswer limits each response,
	// in bytes.
	siteTimeout = 5 * time.Second
	maxAnswer   = 1 << 20
)

// site is an issuer's HTTP endpoint.
type site struct {
	cfg   config.Issuer
	tls   *secretfile.TLS
	token *secretfile.File
}

func newSite(cfg config.Issuer, logger *slog.Logger) *site {
	return &site{
		cfg: cfg, token: secretfile.New(cfg.JWKSTokenFile),
		tls: secretfile.NewTLS(secretfile.TLSConfig{CAFile: cfg.CAFile, MustTrust: true}, logger),
	}
}

// announcement is an issuer's discovery document.
type announcement struct {
	Issuer      string   `json:"issuer"`
	JWKSURL     string   `json:"jwks_uri"`
	AuthURL     string   `json:"authorization_endpoint"`
	TokenURL    string   `json:"token_endpoint"`
	DeviceURL   string   `json:"device_authorization_endpoint"`
	UserInfoURL string   `json:"userinfo_endpoint"`
	AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
}

// keys fetches the issuer's keys.
func (s *site) keys(ctx context.Context) ([]jose.JSONWebKey, error) {
	ctx, cancel := context.WithTimeout(ctx, siteTimeout)
	defer cancel()
	client, err := s.client()
	if err != nil {
		return nil, err
	}
	defer client.CloseIdleConnections() // the next request is minutes away
	url, token := s.cfg.JWKSURL, ""
	if url == "" {
		a, err := announced(ctx, client, s.cfg.URL)
		if err != nil {
			return nil, err
		}
		url = a.JWKSURL
	}
	if s.token != nil {
		content, err := s.token.Read()
		if err != nil {
			return nil, fmt.Errorf("read jwks_token_file: %w", err)
		}
		token = content.Text()
	}
	document, err := get(ctx, client, url, token)
	if err != nil {
		return nil, err
	}
	return parseKeys(document)
}

// announced fetches the discovery document of the issuer at a URL.
func announced(ctx context.Context, client *http.Client, url string) (a announcement, err error) {
	ctx, cancel := context.WithTimeout(ctx, siteTimeout)
	defer cancel()
	document, err := get(ctx, client, strings.TrimSuffix(url, "/")+"/.well-known/openid-configuration", "")
	if err != nil {
		return a, err
	}
	if err := json.Unmarshal(document, &a); err != nil {
		return a, fmt.Errorf("read the issuer's discovery document: %w", err)
	}
	if a.Issuer != url {
		return a, fmt.Errorf("the issuer calls itself %q, not %q: url must match exactly", shortened(a.Issuer), url)
	}
	return a, checkEncrypted(url, a.JWKSURL, a.AuthURL, a.TokenURL, a.DeviceURL)
}

// checkEncrypted refuses endpoints without TLS if the issuer itself uses TLS.
func checkEncrypted(issuer string, endpoints ...string) error {
	for _, endpoint := range endpoints {
		if endpoint != "" && strings.HasPrefix(issuer, "https://") && !strings.HasPrefix(endpoint, "https://") {
			return fmt.Errorf("the issuer announces %q, which is not encrypted", shortened(endpoint))
		}
	}
	return nil
}

// get fetches a document.
func get(ctx context.Context, client *http.Client, url, token string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return nil, fmt.Errorf("ask the issuer: %w", err)
	}
	// No Accept header: Kubernetes serves its keys as application/jwk-set+json, and refuses
	// requests for any other type.
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, fmt.Errorf("ask the issuer: %w", err)
	}
	defer func() { _ = response.Body.Close() }() // it was only read
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("ask the issuer: %s answered %s", url, response.Status)
	}
	document, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer+1))
	if err != nil {
		return nil, fmt.Errorf("ask the issuer: %w", err)
	}
	if len(document) > maxAnswer {
		return nil, fmt.Errorf("ask the issuer: %s answered more than %d bytes", url, maxAnswer)
	}
	return document, nil
}

// client returns an HTTP client that trusts the current certificate authorities.
func (s *site) client() (*http.Client, error) {
	state, err := s.tls.State()
	if err != nil {
		return nil, fmt.Errorf("read ca_file: %w", err)
	}
	return NewClient(state.Config.Clone()), nil
}

// NewClient returns an HTTP client for issuers. It does not follow redirects.
func NewClient(settings *tls.Config) *http.Client {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.TLSClientConfig = settings
	return &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}
