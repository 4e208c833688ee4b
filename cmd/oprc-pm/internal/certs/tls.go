package certs

import (
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/auth/pki"
	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// tlsOptions are the flags that the tls subcommands share.
type tlsOptions struct {
	dir  string
	days int
}

func (o tlsOptions) folder(p commands) pki.Folder {
	return pki.Folder{Path: filepath.Clean(o.dir), Now: p.Now}
}

func (o tlsOptions) life() (time.Duration, error) {
	if o.days < 1 || o.days > int(pki.AuthorityLifetime/(24*time.Hour)) {
		return 0, cli.Usagef("--days must be 1 to %d, is %d", int(pki.AuthorityLifetime/(24*time.Hour)), o.days)
	}
	return time.Duration(o.days) * 24 * time.Hour, nil
}

func (o *tlsOptions) dirFlag(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().StringVar(&o.dir, "dir", "pki", "`DIR` with the certificate authorities")
	return cmd
}

func (o *tlsOptions) flags(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().IntVar(&o.days, "days", int(pki.CertificateLifetime/(24*time.Hour)), "how many days the certificates are valid")
	return o.dirFlag(cmd)
}

func (p commands) tlsCommand() *cobra.Command {
	cmd := cli.Group(&cobra.Command{
		Use:   "tls",
		Short: "Create, renew and inspect the certificates and keys of a control plane",
		Long: `Create, renew and inspect the certificates and keys that encrypt traffic between nodes and
to clients. Everything is stored in one folder. Keep it on a machine that is not a node:
anyone with the keys of the certificate authorities can impersonate any node or client.
docs/security.md explains how to turn on encryption in a running control plane.`,
		Example: `  oprc-pm tls init
  oprc-pm tls issue node n1 --host n1.example.com`,
	})
	cmd.AddCommand(p.tlsInitCommand(), p.tlsIssueCommand(), p.tlsRenewCommand(), p.tlsInspectCommand(), p.tlsGossipKeyCommand(), p.tlsSyncCommand())
	return cmd
}

func (p commands) tlsInitCommand() *cobra.Command {
	var o tlsOptions
	var name string
	cmd := o.dirFlag(&cobra.Command{
		Use:   "init",
		Short: "Create the certificate authorities and the first gossip key",
		Long: `Create three certificate authorities (for nodes, for the API and for clients) and the first
gossip key. Existing files are kept, so you can repeat the command. The authorities are
valid for ten years.`,
		Example: `  oprc-pm tls init
  oprc-pm tls init --dir /secure/web --name web`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(*cobra.Command, []string) error {
			made, err := o.folder(p).Init(name)
			p.printMade(made)
			if err == nil && len(made) == 0 {
				p.Printf("%s is complete; nothing was changed\n", o.dir)
			}
			return err
		},
	})
	cmd.Flags().StringVar(&name, "name", config.DefaultConfig().Cluster.Name, "`NAME` of the control plane, as in the setting cluster.name")
	return cmd
}

func (p commands) tlsIssueCommand() *cobra.Command {
	cmd := cli.Group(&cobra.Command{
		Use:   "issue",
		Short: "Issue certificates for a node or a client",
		Example: `  oprc-pm tls issue node n1 --host n1.example.com,10.0.0.1
  oprc-pm tls issue client ci`,
	})
	cmd.AddCommand(p.tlsIssueNodeCommand(), p.tlsIssueClientCommand())
	return cmd
}

func (p commands) tlsIssueNodeCommand() *cobra.Command {
	var o tlsOptions
	var hosts []string
	cmd := o.flags(&cobra.Command{
		Use:   "node NAME",
		Short: "Create a folder with a node's certificates and keys",
		Long: `Create the folder NAME with everything that a node needs: its certificates for other nodes
and for clients, their keys, the authorities that it trusts, and the gossip keys. Copy
the folder to the node, and start it with oprc-pm server --tls-dir DIR. Existing keys are
never overwritten.`,
		Example: `  oprc-pm tls issue node n1 --host n1.example.com,10.0.0.1`,
		Args:    cli.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(_ *cobra.Command, args []string) error {
			life, err := o.life()
			if err != nil {
				return err
			}
			return p.issued(o.folder(p), args[0], o.folder(p).CreateNode(args[0], hosts, life))
		},
	})
	cmd.Flags().StringSliceVar(&hosts, "host", nil, "`HOST`,... names or addresses at which clients reach the node (default: NAME)")
	return cmd
}

func (p commands) tlsIssueClientCommand() *cobra.Command {
	var o tlsOptions
	return o.flags(&cobra.Command{
		Use:   "client NAME",
		Short: "Create a folder with a client certificate",
		Long: `Create the folder NAME with a certificate that identifies a client to the API, its key,
and the certificate authority of the API.`,
		Example: `  oprc-pm tls issue client ci --days 90
  oprc-pm get packages --server https://n1:8443 --ca-file pki/ci/api-ca.crt --cert-file pki/ci/client.crt --key-file pki/ci/client.key`,
		Args: cli.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(_ *cobra.Command, args []string) error {
			life, err := o.life()
			if err != nil {
				return err
			}
			return p.issued(o.folder(p), args[0], o.folder(p).CreateClient(args[0], life))
		},
	})
}

func (p commands) tlsRenewCommand() *cobra.Command {
	var o tlsOptions
	var hosts []string
	cmd := o.flags(&cobra.Command{
		Use:   "renew PATH...",
		Short: "Renew certificates, keeping their keys",
		Long: `Renew the certificates in the given files or folders, with the same keys and names. Copy
them to where they are used; nodes load them without a restart. To renew a CA certificate,
pass its file. Its copies are updated when you renew the folders that contain them.`,
		Example: `  oprc-pm tls renew pki/n1 pki/n2 pki/n3
  oprc-pm tls renew pki/n1 --host n1.example.com,pm.example.com
  oprc-pm tls renew pki/nodes-ca.crt`,
		Args: cli.UsageArgs(cobra.MinimumNArgs(1)),
		RunE: func(_ *cobra.Command, args []string) error {
			life, err := o.life()
			if err != nil {
				return err
			}
			for _, path := range args {
				renewed, err := o.folder(p).Renew(path, hosts, life)
				for _, file := range renewed {
					p.Printf("%s renewed\n", file)
				}
				if err != nil {
					return err
				}
			}
			return nil
		},
	})
	cmd.Flags().StringSliceVar(&hosts, "host", nil, "`HOST`,... to replace the hosts in the API certificate")
	return cmd
}

func (p commands) tlsGossipKeyCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "gossip-key",
		Short: "Print a new gossip key",
		Long: `Print a new key for the file in cluster.gossip_keys_file. The first key in that file
encrypts, and all keys decrypt. To change the key without downtime, do each of these
steps on all nodes:
  1. Add the new key at the end.
  2. Move it to the top.
  3. Remove the old key.
After each step, wait until oprc-pm cluster keyring shows that all nodes agree.`,
		Example: `  oprc-pm tls gossip-key >> pki/gossip.keys`,
		Args:    cli.UsageArgs(cobra.NoArgs),
		RunE: func(*cobra.Command, []string) error {
			p.Printf("%s\n", pki.NewGossipKey())
			return nil
		},
	}
}

func (p commands) issued(folder pki.Folder, name string, err error) error {
	if err == nil {
		p.Printf("%s made; copy it to where it is used\n", filepath.Join(folder.Path, name))
	}
	return err
}

func (p commands) printMade(files []string) {
	for _, file := range files {
		p.Printf("%s made\n", file)
	}
}

func (p commands) tlsInspectCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "inspect PATH...",
		Short: "Show the purpose and expiry of certificates, and the fingerprints of gossip keys",
		Long: `Show the purpose and expiry of the certificates in the given files or folders. Gossip keys
are shown by their fingerprints, as in oprc-pm cluster keyring.

The command exits with 1 if a certificate is due for renewal: it has less than 30 days
and less than a third of its lifetime left.`,
		Example: `  oprc-pm tls inspect pki pki/n1
  oprc-pm tls inspect /etc/oprc-pm/tls/api.crt`,
		Args: cli.UsageArgs(cobra.MinimumNArgs(1)),
		RunE: func(_ *cobra.Command, args []string) error { return p.tlsInspect(args) },
	}
}

func (p commands) tlsInspect(paths []string) error {
	t := cli.Table{Header: []string{"FILE", "FOR", "NAME", "ENDS", "LEFT", "SHOWN AS"}}
	due := false
	for _, path := range paths {
		files, err := pki.Files(path)
		if err != nil {
			return err
		}
		for _, file := range files {
			data, err := os.ReadFile(file)
			if err != nil {
				return err
			}
			if keys, err := pki.ParseGossipKeys(secretfile.Text(data)); err == nil {
				for _, key := range keys {
					t.Rows = append(t.Rows, []string{file, "gossip", "", "", "", pki.Fingerprint(key)})
				}
				continue
			}
			certs, err := pki.ParseCertificates(data)
			if err != nil {
				return cli.ExitWith(cli.ExitUsage, &os.PathError{Op: "read", Path: file, Err: err})
			}
			for _, cert := range certs {
				d := pki.Describe(cert, p.Now())
				due = due || d.NeedsRenewal
				t.Rows = append(t.Rows, []string{file, d.Purpose, d.Name, d.ExpiresAt.UTC().Format(time.DateOnly), left(d.ExpiresAt.Sub(p.Now())), strings.Join(d.Names, ",")})
			}
		}
	}
	t.Write(p.Out)
	return cli.ExitIf(due, cli.ExitFailure)
}

// left formats the remaining validity of a certificate.
func left(d time.Duration) string {
	switch days := int(d / (24 * time.Hour)); {
	case d <= 0:
		return "ended"
	case days == 0:
		return d.Round(time.Minute).String()
	default:
		return model.Counted(days, "day")
	}
}
