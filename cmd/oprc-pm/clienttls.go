package main

import (
	"crypto/tls"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/internal/auth/secretfile"
)

// clientFiles are the TLS files of client commands: the CAs to trust, and the client certificate
// and key.
type clientFiles struct{ ca, cert, key string }

func (p *program) tlsFlags(cmd *cobra.Command) *cobra.Command {
	flags := cmd.Flags()
	flags.StringVar(&p.files.ca, "ca-file", p.files.ca, "`FILE` with the CA certificates for https:// servers; default: the system's (OPRC_CA_FILE)")
	flags.StringVar(&p.files.cert, "cert-file", p.files.cert, "`FILE` with the client certificate (OPRC_CERT_FILE)")
	flags.StringVar(&p.files.key, "key-file", p.files.key, "`FILE` with the key of the client certificate (OPRC_KEY_FILE)")
	return cmd
}

// clientTLS returns nil if no TLS file is set.
func (p *program) clientTLS() (*tls.Config, error) {
	if p.files == (clientFiles{}) {
		here, err := p.contextOf(p.servers)
		if err != nil || here.CAFile == "" {
			return nil, err
		}
		p.files.ca = here.CAFile
	}
	if p.files.cert == "" && p.files.key != "" {
		return nil, usagef("--key-file needs --cert-file")
	}
	state, err := secretfile.NewTLS(secretfile.TLSConfig{
		CAFile: p.files.ca, MustTrust: true, CertFile: p.files.cert, KeyFile: p.files.key,
	}, slog.New(slog.DiscardHandler)).State()
	if err != nil {
		return nil, usagef("--ca-file, --cert-file and --key-file: %w", err)
	}
	return state.Config, nil
}
