package cli

import (
	"crypto/tls"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/internal/auth/secretfile"
)

// clientFiles are the TLS files of client commands: the CAs to trust, and the client certificate
// and key.
type clientFiles struct{ CA, cert, key string }

func (p *Env) tlsFlags(cmd *cobra.Command) *cobra.Command {
	flags := cmd.Flags()
	flags.StringVar(&p.Files.CA, "ca-file", p.Files.CA, "`FILE` with the CA certificates for https:// servers; default: the system's (OPRC_CA_FILE)")
	flags.StringVar(&p.Files.cert, "cert-file", p.Files.cert, "`FILE` with the client certificate (OPRC_CERT_FILE)")
	flags.StringVar(&p.Files.key, "key-file", p.Files.key, "`FILE` with the key of the client certificate (OPRC_KEY_FILE)")
	return cmd
}

// ClientTLS returns nil if no TLS file is set.
func (p *Env) ClientTLS() (*tls.Config, error) {
	if p.Files == (clientFiles{}) {
		here, err := p.ContextOf(p.Servers)
		if err != nil || here.CAFile == "" {
			return nil, err
		}
		p.Files.CA = here.CAFile
	}
	if p.Files.cert == "" && p.Files.key != "" {
		return nil, Usagef("--key-file needs --cert-file")
	}
	state, err := secretfile.NewTLS(secretfile.TLSConfig{
		CAFile: p.Files.CA, RequireCA: true, CertFile: p.Files.cert, KeyFile: p.Files.key,
	}, slog.New(slog.DiscardHandler)).State()
	if err != nil {
		return nil, Usagef("--ca-file, --cert-file and --key-file: %w", err)
	}
	return state.Config, nil
}
