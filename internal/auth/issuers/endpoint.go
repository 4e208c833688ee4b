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
	"github.com/oprc/oprc-pm/internal/client/pings"
	"github.com/oprc/oprc-pm/internal/config"
)

const (
	// issuerTimeout is the timeout for all the requests that one operation sends to an issuer. maxAnswer limits each
	// response, in bytes.
	issuerTimeout = 5 * time.Second
	maxAnswer     = 1 << 20
)

// issuerEndpoint holds what is needed to call an issuer over HTTP: its settings, the trusted certificate authorities,
// and the token for fetching its keys.
type issuerEndpoint struct {
	cfg   config.Issuer
	tls   *secretfile.TLS
	token *secretfile.File
}

func newIssuerEndpoint(cfg config.Issuer, logger *slog.Logger) *issuerEndpoint {
	return &issuerEndpoint{
		cfg: cfg, token: secretfile.New(cfg.JWKSTokenFile),
		tls: secretfile.NewTLS(secretfile.TLSConfig{CAFile: cfg.CAFile, RequireCA: true}, logger),
	}
}

// discoveryDocument is an issuer's discovery document.
type discoveryDocument struct {
	Issuer      string   `json:"issuer"`
	JWKSURL     string   `json:"jwks_uri"`
	AuthURL     string   `json:"authorization_endpoint"`
	TokenURL    string   `json:"token_endpoint"`
	DeviceURL   string   `json:"device_authorization_endpoint"`
	UserInfoURL string   `json:"userinfo_endpoint"`
	AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
}

// keys fetches the issuer's keys.
func (s *issuerEndpoint) keys(ctx context.Context) ([]jose.JSONWebKey, error) {
	ctx, cancel := context.WithTimeout(ctx, issuerTimeout)
	defer cancel()
	client, err := s.client()
	if err != nil {
		return nil, err
	}
	defer client.CloseIdleConnections() // the next request is minutes away
	url, token := s.cfg.JWKSURL, ""
	if url == "" {
		a, err := fetchDiscoveryDocument(ctx, client, s.cfg.URL)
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

// fetchDiscoveryDocument fetches the discovery document of the issuer at a URL.
func fetchDiscoveryDocument(ctx context.Context, client *http.Client, url string) (a discoveryDocument, err error) {
	ctx, cancel := context.WithTimeout(ctx, issuerTimeout)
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
func (s *issuerEndpoint) client() (*http.Client, error) {
	state, err := s.tls.State()
	if err != nil {
		return nil, fmt.Errorf("read ca_file: %w", err)
	}
	return NewClient(state.Config.Clone()), nil
}

// NewClient returns an HTTP client for issuers. It does not follow redirects.
func NewClient(settings *tls.Config) *http.Client {
	transport := pings.DefaultTransport()
	transport.TLSClientConfig = settings
	return &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}
