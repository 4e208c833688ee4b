package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/shell"
)

// program is one run of the command line: its input and output, and the flags that all client
// commands share. Tests run it end to end.
type program struct {
	in      io.Reader
	out     io.Writer
	err     io.Writer
	environ []string
	// args are the program's arguments, for reports.
	args []string
	// now is the clock used for ages in tables.
	now func() time.Time

	servers []string
	timeout time.Duration
	files   clientFiles
	// tokenFile holds the token for the servers; ownDir is the data directory of a local node.
	tokenFile, ownDir string
	// project is the project that requests apply to, if any.
	project string
	// shown, if not "", is a token that overrides all others.
	shown string

	// kept are the user's saved contexts; keptErr is the error from loading them.
	kept    contexts
	keptErr error

	// warned are the warnings so far.
	warned warnings
}

// run is main without the process. args exclude the program's name, and environ has the format of
// os.Environ. ctx is canceled when the program must stop. run returns the exit code.
func run(ctx context.Context, args []string, in io.Reader, out, errOut io.Writer, environ []string) int {
	p := &program{in: in, err: escaping{errOut}, environ: environ, args: args, now: time.Now}
	p.kept, p.keptErr = readContexts(p.contextsFile())
	root, args := p.rootCommand(), p.withVerb(args)
	root.SetArgs(args)
	cmd, words, err := root.Find(args)
	if err := checkEmptyValues(cmd, words); err != nil {
		return p.finish(ctx, err)
	}
	if err != nil || cmd.Name() != serverVerb {
		var done context.CancelFunc
		ctx, done = endsWithHangup(ctx)
		defer done()
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	output := &standardOutput{w: out, stop: stop}
	p.out = output
	root.SetIn(in)
	root.SetOut(output)
	root.SetErr(p.err)
	err = root.ExecuteContext(running)
	p.endWarnings()
	if lost := output.finish(); lost != nil {
		err = outputLost(ctx, err, lost)
	}
	return p.finish(ctx, err)
}

// withVerb prepends OPRC_COMMAND to arguments that name no command. The container image sets it, so
// that a container without a command runs a node.
func (p *program) withVerb(args []string) []string {
	verb := strings.Fields(p.getenv("OPRC_COMMAND"))
	if len(args) > 0 && (!strings.HasPrefix(args[0], "-") || slices.Contains(rootFlags, args[0])) {
		return args
	}
	return append(verb, args...)
}

// rootFlags are the flags that work without a command.
var rootFlags = []string{"-h", "--help", "-v", "--version"}

// getenv returns a variable, or "".
func (p *program) getenv(name string) string { return config.Variable(p.environ, name) }

const rootLong = `oprc-pm is the Package Manager of an Object-as-a-Service platform. It stores packages
and deployments, decides where each deployment runs, and keeps the clusters in that
desired state.

Exit codes: 0 success · 1 failure, or a difference (diff, plan) · 2 wrong usage or
invalid input · 3 not found · 4 conflict with the current state · 5 unavailable
or timed out · 65 damaged data directory · 70 a fault stopped the node · 130 interrupted.`

func (p *program) rootCommand() *cobra.Command {
	root := group(&cobra.Command{
		Use:   "oprc-pm",
		Short: "Package Manager of an Object-as-a-Service platform",
		Long:  rootLong,
		Example: `  oprc-pm dev --apply deploy/examples/echo.yml
  oprc-pm get deployments`,
		Version: version(),
	})
	root.SilenceErrors, root.SilenceUsage = true, true
	root.CompletionOptions.DisableDefaultCmd = true
	root.SetVersionTemplate("oprc-pm {{.Version}}\n")
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		// After a misspelled command all flags are unknown, so report the command instead.
		if words := cmd.Flags().Args(); cmd.HasSubCommands() && len(words) > 0 {
			if err := cmd.ValidateArgs(words); err != nil {
				return err
			}
		}
		return usagef("%s (see %s --help)", flagText(err), cmd.CommandPath())
	})
	root.AddGroup(&cobra.Group{ID: "node", Title: "Run:"}, &cobra.Group{ID: "client", Title: "Use:"}, &cobra.Group{ID: "other", Title: "Other:"})
	root.SetHelpCommandGroupID("other")
	add := func(groupID string, commands ...*cobra.Command) {
		for _, c := range commands {
			c.GroupID = groupID
			root.AddCommand(c)
		}
	}
	add("node", p.serverCommand(), p.devCommand(), p.gitopsCommand(), p.crmSimCommand(), p.checkCommand())
	add("client", p.applyCommand(), p.getCommand(), p.describeCommand(), p.treeCommand(), p.diffCommand(), p.planCommand(), p.rehearseCommand(),
		p.createCommand(), p.deleteCommand(), p.clustersCommand(), p.rolloutCommand(), p.logsCommand(), p.invokeCommand(), p.objectsCommand(), p.exportCommand(), p.importCommand(),
		p.cordonCommand(), p.uncordonCommand(), p.drainCommand(), p.clusterCommand(), p.accessCommand(), p.tokenCommand(),
		p.loginCommand(), p.logoutCommand(), p.contextCommand(), p.projectCommand(), p.webhookCommand())
	add("other", p.tlsCommand(), p.takeoverCommand(), p.auditCommand(), p.debugCommand(), p.benchCommand(), p.versionCommand(), p.completionCommand())
	takePrintedNames(root)
	return root
}

// foreignCommands maps commands that users know from other tools to their equivalent here.
var foreignCommands = map[string]string{
	"rollback": "use oprc-pm rollout undo NAME",
	"undo":     "use oprc-pm rollout undo NAME",
	"explain":  "oprc-pm dev --print-example prints a package to begin with, and docs/tutorial.md explains one",
}

// group sets up a command that only has subcommands. Run alone, it shows its help. An unknown
// subcommand is a usage error.
func group(cmd *cobra.Command) *cobra.Command {
	cmd.SuggestionsMinimumDistance = 2
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		text := fmt.Sprintf("unknown command %q for %q", args[0], cmd.CommandPath())
		if hint, known := foreignCommands[args[0]]; known {
			text += ": " + hint
		} else if near := cmd.SuggestionsFor(args[0]); len(near) > 0 {
			text += ", did you mean " + strings.Join(near, " or ") + "?"
		}
		return usagef("%s", text)
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	return cmd
}

// usageArgs turns the errors of a cobra argument check into usage errors that show the command's
// usage line.
func usageArgs(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if arg := takenForName(cmd, args); arg != "" {
			return usagef("%s is read as a name; for a time to wait write --wait=%s", arg, arg)
		}
		if check(cmd, args) == nil {
			return nil
		}
		text := "an argument is missing"
		if len(args) > 0 && check(cmd, append(slices.Clone(args), "")) != nil {
			text = fmt.Sprintf("unexpected %q", strings.Join(args, " "))
		}
		// What follows the arguments that the command needs may be files.
		for needed := range args {
			if cmd.Flags().ShorthandLookup("f") != nil && check(cmd, args[:needed]) == nil {
				return usagef("unexpected %q%s", strings.Join(args[needed:], " "), asFiles(args[needed:]))
			}
		}
		return usagef("%s; use: %s (see %s --help)", text, cmd.UseLine(), cmd.CommandPath())
	}
}

// asFiles returns a hint to append if the arguments were probably meant as files.
func asFiles(args []string) string {
	quoted := make([]string, len(args))
	for i, arg := range args {
		quoted[i] = shell.Quote(arg)
	}
	return ", did you mean -f " + strings.Join(quoted, " -f ") + "?"
}

// orFile adds that hint to the error about a name, if a file has that name.
func orFile(err error, name string) error {
	if info, missing := os.Stat(name); missing != nil || info.IsDir() {
		return err
	}
	return fmt.Errorf("%w%s", err, asFiles([]string{name}))
}

// takenForName returns the argument that was meant as the value of --wait. A flag with an optional
// value does not consume the next word.
func takenForName(cmd *cobra.Command, args []string) string {
	wait := cmd.Flags().Lookup("wait")
	if wait == nil || !wait.Changed || wait.Value.String() != wait.NoOptDefVal {
		return ""
	}
	for _, arg := range args {
		if _, err := time.ParseDuration(arg); err == nil {
			return arg
		}
	}
	return ""
}

// flagText rewords a flag error without the names of library functions.
func flagText(err error) string {
	text := err.Error()
	at := strings.Index(text, ": strconv.Parse")
	if at < 0 {
		return text
	}
	switch wanted := text[at+len(": strconv.Parse"):]; {
	case strings.HasSuffix(text, "value out of range"):
		return text[:at] + ": too large"
	case strings.HasPrefix(wanted, "Bool"):
		return text[:at] + ": must be true or false"
	case strings.HasPrefix(wanted, "Float"):
		return text[:at] + ": must be a number"
	}
	return text[:at] + ": must be a whole number"
}

const defaultServer = "http://127.0.0.1:8080"

// clientFlags adds the flags of commands that call a server.
func (p *program) clientFlags(cmd *cobra.Command) *cobra.Command {
	return p.tlsFlags(p.serverFlags(cmd))
}

// serverFlags is clientFlags without the TLS flags. The TLS settings then come from the
// environment.
func (p *program) serverFlags(cmd *cobra.Command) *cobra.Command {
	servers := []string{defaultServer}
	if value := p.getenv("OPRC_SERVER"); value != "" {
		servers = strings.Split(value, ",")
	} else if here := p.kept.Contexts[p.kept.Current]; len(here.Servers) > 0 {
		servers = here.Servers
	}
	cmd.Flags().StringSliceVar(&p.servers, "server", servers, "`URL` of a node, or several, tried in turn (OPRC_SERVER, or where you signed in)")
	// Help shows the default.
	shown := cmd.Flags().Lookup("server")
	shown.DefValue = config.MaskURLs(shown.DefValue)
	p.files = clientFiles{ca: p.getenv("OPRC_CA_FILE"), cert: p.getenv("OPRC_CERT_FILE"), key: p.getenv("OPRC_KEY_FILE")}
	cmd.Flags().StringVar(&p.tokenFile, "token-file", "", "`FILE` with the token to send (OPRC_TOKEN, OPRC_TOKEN_FILE, or the token from oprc-pm login)")
	cmd.Flags().StringVar(&p.project, "project", p.getenv("OPRC_PROJECT"), "`NAME` of the project to work in (OPRC_PROJECT)")
	cmd.Flags().DurationVar(&p.timeout, "timeout", 30*time.Second, "timeout of one request, including retries")
	return cmd
}

// client creates a client from the flags.
func (p *program) client() (*client.Client, error) {
	if p.timeout <= 0 {
		return nil, usagef("--timeout must be longer than 0")
	}
	cfg := client.DefaultConfig()
	cfg.Servers = p.servers
	cfg.Timeout = p.timeout
	cfg.Project = p.project
	cfg.UserAgent = "oprc-pm/" + version()
	var err error
	if cfg.TLS, err = p.clientTLS(); err != nil {
		return nil, err
	}
	if cfg.Token, err = p.token(); err != nil {
		return nil, err
	}
	c, err := client.New(cfg)
	if err != nil {
		return nil, usagef("--server: %v", err)
	}
	return c, nil
}

// terminal reports whether w is a terminal that can move its cursor.
func (p *program) terminal(w io.Writer) bool {
	if output, ok := w.(*standardOutput); ok {
		w = output.w
	}
	file, ok := unescaping(w).(*os.File)
	if !ok || p.getenv("TERM") == "" || p.getenv("TERM") == "dumb" {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// printf prints text to standard output. Unlike p.err, p.out itself does not escape, because it
// also carries backups and archives.
func (p *program) printf(format string, args ...any) {
	// standardOutput records write errors.
	_, _ = fmt.Fprintf(escaping{p.out}, format, args...)
}
