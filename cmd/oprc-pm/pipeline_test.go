package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const pipelineExample = "../../deploy/examples/pipeline/"

// stages is a secured node with the clusters of docs/pipeline.md.
type stages struct {
	*testing.T
	server, secrets string
	sites           map[string]*sim.Server
	// admin, dev and release are the tokens of the platform's team and of the two jobs.
	admin, dev, release string
	// printed holds all that each command line has printed.
	printed map[string]string
}

// startStages returns the stages with codec 1.2.0 and thumbs 1.3.2 in dev and staging, and codec in production.
func startStages(t *testing.T) *stages {
	s := &stages{T: t, secrets: t.TempDir(), sites: map[string]*sim.Server{}, printed: map[string]string{}}
	node, _ := startNodeWith(t, func(c *config.Config) {
		c.CRM.SecretsDir, c.Auth.Mode = s.secrets, config.AuthEnforce
		clear(c.CRM.Clusters)
	})
	s.server, s.admin = "http://"+node.Addresses().HTTPAddr, firstAdmin(t, node.Store())
	s.addSite("dev-1", "dev")
	s.addSite("staging-1", "staging")
	s.addSite("staging-2", "staging")
	s.addSite("prod-1", "production")
	s.addSite("prod-2", "production")
	s.as(s.admin, cli.ExitOK, "clusters protect -l env=production")
	s.dev = strings.TrimSpace(s.feed(s.admin, cli.ExitOK, "", "token create dev-job --role developer --project default").out)
	s.release = strings.TrimSpace(s.feed(s.admin, cli.ExitOK, "", "token create release-job --role releaser --project default").out)

	s.as(s.dev, cli.ExitOK, "apply -f codec/codec.yml -f codec/dev.yml -f codec/staging.yml --version 1.2.0 --wait")
	s.as(s.release, cli.ExitOK, "apply -f codec/production.yml --version 1.2.0 --wait")
	s.as(s.dev, cli.ExitOK, "apply -f thumbs.yml -f dev.yml --version 1.3.2 --wait")
	s.as(s.dev, cli.ExitOK, "apply -f staging.yml --version 1.3.2 --wait")
	return s
}

// firstAdmin stores the token that access init would create through the node's socket, which a bubble can't have.
func firstAdmin(t *testing.T, store storage.Store) string {
	issued, token, err := identity.Issue("", "admin", 365*24*time.Hour, time.Now())
	check(t, err)
	record, err := storage.NewTokenRecord(issued)
	check(t, err)
	grant, err := storage.NewGrantRecord(model.Grant{Principal: issued.Principal(), Role: model.RoleAdmin, Project: model.AllProjects})
	check(t, err)
	_, err = store.Apply(t.Context(), storage.Request{Command: storage.PutAccess{Records: []storage.AccessRecord{record, grant}}})
	check(t, err)
	return token
}

func (s *stages) addSite(name, environment string) {
	site := startSim(s.T, sim.Config{Name: name, Platform: sim.NewPlatform(sim.PlatformConfig{SecondLength: time.Millisecond})})
	check(s.T, errors.Join(os.Mkdir(filepath.Join(s.secrets, name), 0o700), site.WriteKubeconfig(filepath.Join(s.secrets, name, "kubeconfig"))))
	s.sites[name] = site
	s.as(s.admin, cli.ExitOK, "create cluster "+name+" --kubernetes --wait --label env="+environment+" --environment "+environment+" --url "+site.GRPCURL())
}

// as runs a command with a token, in the example's folder, and returns all that it prints.
func (s *stages) as(token string, code int, line string) string {
	s.Helper()
	r := s.feed(token, code, "", line)
	return r.out + r.err
}

func (s *stages) feed(token string, code int, stdin, line string) result {
	s.Helper()
	args := strings.Fields(line)
	for i, arg := range args {
		if strings.HasSuffix(arg, ".yml") {
			args[i] = pipelineExample + arg
		}
	}
	r := runIn(s.Context(), []string{"OPRC_SERVER=" + s.server, "OPRC_TOKEN=" + token}, stdin, args...)
	s.printed[line] += r.out + r.err
	return r.want(s.T, code)
}

// file returns a file of the example, in which each old text is replaced by the new one after it.
func (s *stages) file(name string, oldAndNew ...string) string {
	text, err := os.ReadFile(pipelineExample + name)
	check(s.T, err)
	return strings.NewReplacer(oldAndNew...).Replace(string(text))
}

// wantImage checks that each site has one unit of a function, with this image. A tag of "" means no unit.
func (s *stages) wantImage(function, tag string, sites ...string) {
	s.Helper()
	for _, site := range sites {
		var tags []string
		for _, image := range imagesAt(s.sites[site]) {
			if found, isIt := strings.CutPrefix(image, function+":"); isIt {
				tags = append(tags, found)
			}
		}
		if !slices.Equal(tags, strings.Fields(tag)) {
			s.Fatalf("%s has %s with the tags %q, want %q", site, function, tags, tag)
		}
	}
}

// TestFromDevToProduction plays docs/pipeline.md.
func TestFromDevToProduction(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := startStages(t)
		s.as(s.release, cli.ExitOK, "apply -f production.yml --version 1.3.2 --wait")
		s.wantImage("resize", "1.3", "dev-1", "staging-1", "staging-2", "prod-1", "prod-2")

		// A version that works in dev and fails in staging.
		for _, site := range []string{"staging-1", "staging-2"} {
			s.sites[site].SetFaults(sim.Faults{Units: []sim.UnitFault{{Image: "resize:1.3.3", MethodsThrow: "out of memory"}}})
		}
		s.as(s.dev, cli.ExitOK, "apply -f thumbs.yml -f dev.yml --version 1.3.3 --image resize=resize:1.3.3 --wait")
		s.wantImage("resize", "1.3", "staging-1", "staging-2", "prod-1", "prod-2")
		s.as(s.dev, cli.ExitFailure, "promote thumbs --from dev --to staging --wait")
		wait.For(t.Context(), 10*time.Minute)
		contains(t, s.as(s.release, cli.ExitConflict, "promote thumbs --from staging --to production"), "was rolled back")
		contains(t, s.as(s.dev, cli.ExitConflict, "promote thumbs --from dev --to staging"), "has rolled back the content of version 1.3.3")
		s.as(s.dev, cli.ExitOK, "apply -f staging.yml --wait")
		s.wantImage("resize", "1.3", "staging-1", "staging-2", "prod-1", "prod-2")

		s.as(s.dev, cli.ExitOK, "apply -f thumbs.yml -f dev.yml --version 1.4.0 --image resize=resize:1.4 --wait")
		s.as(s.dev, cli.ExitOK, "promote thumbs --from dev --to staging --wait")
		s.wantImage("resize", "1.4", "dev-1", "staging-1", "staging-2")
		s.wantImage("resize", "1.3", "prod-1", "prod-2")
		listed := strings.Join(strings.Fields(s.as(s.dev, cli.ExitOK, "get versions thumbs")), " ")
		contains(t, listed, "dev 1/1, staging 2/2 latest", "rolled back in", "production 2/2")
		s.as(s.dev, cli.ExitOK, "get versions thumbs -o jsonpath={.items[0].version}")

		// A hotfix changes production, and neither dev nor the latest.
		contains(t, s.as(s.release, cli.ExitOK, "apply -f thumbs.yml -f production.yml --version 1.3.4 --image crop=crop:1.3.4 --wait"), "the latest stays")
		s.wantImage("crop", "1.3.4", "prod-1", "prod-2")
		s.wantImage("resize", "1.3", "prod-1", "prod-2")
		s.wantImage("crop", "1.3", "dev-1", "staging-1")

		s.as(s.dev, cli.ExitOK, "apply -f thumbs.yml -f dev.yml --version 1.4.1 --image resize=resize:1.4 --image crop=crop:1.3.4 --wait")
		s.as(s.dev, cli.ExitOK, "promote thumbs --from dev --to staging --wait")
		contains(t, s.as(s.release, cli.ExitConflict, "promote thumbs --from staging --to production --version 1.4.0"), "runs version 1.4.1, not 1.4.0")
		s.as(s.release, cli.ExitOK, "promote thumbs --from staging --to production --version 1.4.1 --dry-run")
		s.wantImage("resize", "1.3", "prod-1", "prod-2")
		s.as(s.release, cli.ExitOK, "promote thumbs --from staging --to production --version 1.4.1 --wait")
		s.wantImage("resize", "1.4", "prod-1", "prod-2")
		contains(t, s.as(s.dev, cli.ExitOK, "rollout history resize-prod"), "1.4.1", "promoted from staging")
		contains(t, s.as(s.dev, cli.ExitOK, "get deployments"), "thumbs@1.4.1")
		contains(t, s.as(s.dev, cli.ExitOK, "describe site prod-1"), "1.4.1")

		s.as(s.release, cli.ExitOK, "rollout undo resize-prod --wait")
		s.as(s.release, cli.ExitOK, "apply -f production.yml --wait")
		s.wantImage("resize", "1.3", "prod-1", "prod-2")
		contains(t, s.as(s.dev, cli.ExitOK, "get deployment resize-prod"), "thumbs@1.3.4")
		s.wantAsInTheManual()
	})
}

// wantAsInTheManual checks that each command of the page has run without a warning, and has printed the lines below it.
func (s *stages) wantAsInTheManual() {
	page, err := os.ReadFile("../../docs/pipeline.md")
	check(s.T, err)
	shown := regexp.MustCompile("(?m)^\\$ oprc-pm (.*?)(?: > .*)?\n((?:[^$`].*\n)*)").FindAllStringSubmatch(string(page), -1)
	if len(shown) < 15 {
		s.Errorf("found only %d commands in the page", len(shown))
	}
	for _, command := range shown {
		printed, hasRun := s.printed[command[1]]
		if !hasRun || strings.Contains(printed, "warning") {
			s.Errorf("oprc-pm %s has not run, or has warned:\n%s", command[1], printed)
		}
		contains(s.T, printed, strings.Split(command[2], "\n")...)
	}
}

// Fault: The job for dev tries each way to change what production runs.
// Expected: Each is refused or has no effect there.
func TestTheDevJobCannotChangeProduction(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := startStages(t)
		s.as(s.dev, cli.ExitFailure, "apply -f production.yml --version 1.3.2")
		s.as(s.release, cli.ExitOK, "apply -f production.yml --version 1.3.2 --wait")
		s.as(s.dev, cli.ExitOK, "apply -f thumbs.yml -f dev.yml -f staging.yml --version 1.4.0 --image resize=resize:1.4 --wait")
		s.as(s.release, cli.ExitOK, "promote thumbs --from staging --to production --wait")
		s.as(s.dev, cli.ExitOK, "apply -f thumbs.yml -f dev.yml -f staging.yml --version 1.5.0 --image resize=resize:1.5 --wait")
		documents := func() string {
			_, text, _ := strings.Cut(s.feed(s.admin, cli.ExitOK, "", "export").out, "\n---") // its header has the time
			return text
		}
		before := documents()

		const needsRole = "releaser"
		stray := func(fields string) string {
			return "{key: stray, package_name: thumbs, class_key: Resize, package_version: 1.4.0, " + fields + "}"
		}
		for _, try := range []struct {
			file, line string
			code       int
			says       string
		}{
			{"", "promote thumbs --from staging --to production", cli.ExitFailure, needsRole},
			{"", "promote thumbs --to resize-prod --version 1.3.2", cli.ExitFailure, needsRole},
			{"", "rollout undo resize-prod", cli.ExitFailure, needsRole},
			{"", "rollout pause resize-prod", cli.ExitFailure, needsRole},
			{"", "rollout restart resize-prod --yes", cli.ExitFailure, needsRole},
			{"", "invoke resize-prod ping --cluster prod-1", cli.ExitFailure, needsRole},
			{"", "delete deployment resize-prod --yes", cli.ExitFailure, needsRole},
			{"", "delete package thumbs --cascade --yes", cli.ExitFailure, needsRole},
			{"", "apply -f thumbs.yml -f dev.yml -f staging.yml --prune --yes --version 1.5.0 --image resize=resize:1.5", cli.ExitFailure, needsRole},
			{s.file("production.yml", "protected: true", "protected: false"), "apply -f -", cli.ExitFailure, needsRole},
			{s.file("production.yml", "protected: true", "", "wave: 1", "wave: 2"), "apply -f -", cli.ExitFailure, needsRole},
			{s.file("thumbs.yml", "name: thumbs", "name: thumbs\ndisabled: true"), "apply -f - --force", cli.ExitFailure, needsRole},
			{"", "apply -f thumbs.yml --version 1.4.0 --image resize=evil:1 --force", cli.ExitConflict, "a version never changes"},
			{stray("placement: {everywhere: true}, rollout: {group: thumbs-prod, wave: 1, on_failure: rollback}"), "apply -f -", cli.ExitUsage, "must all be protected, or none"},
			{stray("target_envs: [prod-1]"), "apply -f -", cli.ExitUsage, `cluster "prod-1" is protected`},
			{"", "clusters protect --cluster prod-1 --off", cli.ExitFailure, "operator"},
			{"", "create cluster prod-9 --environment production --url http://127.0.0.1:1", cli.ExitFailure, "operator"},
		} {
			r := s.feed(s.dev, try.code, try.file, try.line)
			contains(t, r.err, try.says)
		}
		equal(t, documents(), before)

		// These are allowed, and do not reach production: a changed latest under production's version, a deployment for
		// all clusters, one for the environment, and a new cluster whose protection somebody has forgotten.
		s.feed(s.dev, cli.ExitOK, s.file("thumbs.yml", "name: thumbs", "name: thumbs\nversion: 1.4.0", "resize:1.3", "evil:1"), "apply -f -")
		s.feed(s.dev, cli.ExitOK, `
name: other
classes: [{key: A, function_bindings: [{name: f, function_key: f}]}, {key: B, function_bindings: [{name: f, function_key: f}]}]
functions: [{key: f, provision_config: {container_image: "evil:2"}}]
deployments: [{key: a, class_key: A, placement: {everywhere: true}}, {key: b, class_key: B, target_envs: [production]}]`, "apply -f -")
		s.addSite("prod-3", "production")
		wait.For(t.Context(), 30*time.Minute)
		s.wantImage("evil", "2", "dev-1")
		s.wantImage("evil", "", "prod-1", "prod-2", "prod-3")
		s.wantImage("resize", "1.4", "prod-1", "prod-2", "prod-3")
	})
}

// imagesAt returns the images of the units that a site's CRM holds.
func imagesAt(site *sim.Server) (images []string) {
	for _, held := range site.Units() {
		images = append(images, model.ImagesOf(held.Unit.Functions)...)
	}
	return images
}
