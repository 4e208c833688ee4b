package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/diagnosis"
	"github.com/oprc/oprc-pm/internal/modules"
	"github.com/oprc/oprc-pm/internal/scripts"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A module is named by its hash, so anyone who knows the name may download it: units, which have no
// token, fetch it when they start. Each node keeps the modules that it received. If it lacks one,
// it fetches it from the other nodes and keeps it too. The list of modules comes from the scripts,
// which all nodes have, and from the node's own files.

const (
	artifactPath = "/api/v1/artifacts/"
	contentWASM  = "application/wasm"
	// peerPatience is the timeout for fetching a module from one node.
	peerPatience = 30 * time.Second
)

// scripting is what a node needs for scripts.
type scripting struct {
	compiler *scripts.Compiler
	modules  modules.Folder
	// base is the base URL from which units download modules.
	base  string
	peers *http.Client
}

// newScripting returns nil if no compiler is configured.
func newScripting(cfg Config) *scripting {
	if cfg.Scripts.CompilerURL == "" {
		return nil
	}
	return &scripting{
		compiler: scripts.NewCompiler(cfg.Scripts.CompilerURL, cfg.Scripts.CompilerTimeout, cfg.Scripts.CompilerMaxRetries),
		modules:  modules.Below(cfg.Scripts.ArtifactDir), base: strings.TrimRight(cfg.Scripts.ArtifactBaseURL, "/"),
		peers: &http.Client{Timeout: peerPatience, Transport: &http.Transport{MaxIdleConnsPerHost: 1, IdleConnTimeout: time.Minute}},
	}
}

func (s *scripting) close() {
	if s != nil {
		s.compiler.Close()
		s.peers.CloseIdleConnections()
	}
}

// read returns a module, or nil if this node lacks it.
func (s *scripting) read(id string) ([]byte, error) {
	file, _, err := s.modules.Open(id)
	if errors.Is(err, modules.ErrMissing) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	module, err := io.ReadAll(file)
	return module, errors.Join(err, file.Close())
}

func (s *scripting) urlOf(module string) string { return s.base + "/" + module }

// scripting returns the support for scripts, or an error that explains why it is unavailable.
func (rq request) scripting() (*scripting, error) {
	if rq.s.scripts == nil {
		return nil, model.Errorf(model.CodeUnavailable, "this node has no compiler configured: set scripts.compiler_url (OPRC_COMPILER_URL)")
	}
	return rq.s.scripts, nil
}

// artifactAnswer is a module in a list.
type artifactAnswer struct {
	ID             string     `json:"id"`
	Size           int64      `json:"size"`
	URL            string     `json:"url"`
	HasSource      bool       `json:"has_source"`
	SourcePackage  string     `json:"source_package,omitempty"`
	SourceFunction string     `json:"source_function,omitempty"`
	BuiltAt        *time.Time `json:"built_at,omitempty"`
}

// handleListArtifacts returns the modules, sorted by id.
func (s *Server) handleListArtifacts(rq request) error {
	scripting, err := rq.scripting()
	if err != nil {
		return err
	}
	opts, err := rq.readOptions()
	if err != nil {
		return err
	}
	var all []model.Script
	if _, err := rq.view(opts, func(r storage.Reader) (err error) {
		all, err = storage.ListScripts(r, "")
		return err
	}); err != nil {
		return err
	}
	sizes := map[string]int64{}
	if !s.isTenant(callerOf(rq.ctx)) { // the remaining modules have no known owner
		if sizes, err = scripting.modules.Sizes(); err != nil {
			return err
		}
	}
	list := []artifactAnswer{}
	for _, script := range all {
		for _, build := range script.Builds {
			list = append(list, artifactAnswer{
				ID: build.Module, Size: build.Size, URL: scripting.urlOf(build.Module),
				HasSource: true, SourcePackage: script.PackageName, SourceFunction: script.ClassKey, BuiltAt: &build.BuiltAt,
			})
			delete(sizes, build.Module)
		}
	}
	for id, size := range sizes {
		list = append(list, artifactAnswer{ID: id, Size: size, URL: scripting.urlOf(id)})
	}
	slices.SortFunc(list, func(a, b artifactAnswer) int {
		return cmp.Or(strings.Compare(a.ID, b.ID), strings.Compare(a.SourcePackage, b.SourcePackage), strings.Compare(a.SourceFunction, b.SourceFunction))
	})
	// Two sources may compile to the same module; list it once.
	return rq.answerValue(slices.CompactFunc(list, func(a, b artifactAnswer) bool { return a.ID == b.ID }))
}

// moduleID reads the id from the path.
func (rq request) moduleID() (string, error) {
	id, err := rq.pathParam("id")
	if err == nil && !modules.IsID(strings.ToLower(id)) {
		err = invalidField("id", "%q is not a module id: an id is a SHA-256 of 64 hexadecimal digits", printable([]byte(id)))
	}
	return strings.ToLower(id), err
}

// handleGetArtifact returns a module. With ?here=true it does not ask other nodes.
func (s *Server) handleGetArtifact(rq request) error {
	scripting, err := rq.scripting()
	if err != nil {
		return err
	}
	id, err := rq.moduleID()
	if err != nil {
		return err
	}
	here, _, err := rq.queryBool("here")
	if err != nil {
		return err
	}
	module, err := scripting.read(id)
	if err == nil && module == nil && !here {
		module, err = s.fetchModule(id)
	}
	switch {
	case err != nil:
		return err
	case module == nil:
		return model.Errorf(model.CodeNotFound, "module %s does not exist", id)
	}
	rq.ctx.SetContentType(contentWASM)
	rq.ctx.Response.Header.Set(fasthttp.HeaderCacheControl, "public, max-age=31536000, immutable")
	rq.ctx.Response.SetBodyRaw(module)
	return nil
}

// fetchModule fetches a module from another node and keeps it. It returns nil if no node has it.
func (s *Server) fetchModule(id string) ([]byte, error) {
	if s.deps.Members == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(s.base, peerPatience)
	defer cancel()
	members, err := s.deps.Members(ctx)
	if err != nil {
		return nil, fmt.Errorf("list members: %w", err)
	}
	for _, member := range members {
		if member.Name == s.deps.NodeName {
			continue
		}
		module, err := s.askForModule(ctx, member, id)
		if err != nil {
			s.deps.Logger.Debug("ask a node for a module", "node", member.Name, "module", id, "err", err)
			continue
		}
		if _, err := s.scripts.modules.Keep(module); err != nil {
			s.deps.Logger.Warn("cannot store a module", "module", id, "err", err)
		}
		return module, nil
	}
	return nil, nil
}

// askForModule fetches a module from a node. It uses the peer port if there is one, because nodes
// may have no access to each other's API.
func (s *Server) askForModule(ctx context.Context, member storage.Member, id string) ([]byte, error) {
	if s.deps.Inspect != nil {
		module, err := s.deps.Inspect(ctx, member.ID, diagnosis.Question{About: diagnosis.AboutModule, Module: id})
		if err == nil && modules.IDOf(module) == id {
			return module, nil
		}
	}
	return s.scripts.fetchFrom(ctx, member.HTTPAddr, id)
}

// Module returns a locally stored module, for other nodes.
func (s *Server) Module(id string) ([]byte, error) {
	if s.scripts == nil {
		return nil, model.Errorf(model.CodeFailedPrecondition, "this node has no compiler configured")
	}
	module, err := s.scripts.read(id)
	if err == nil && module == nil {
		err = model.Errorf(model.CodeNotFound, "module %s is not here", id)
	}
	return module, err
}

func (s *scripting) fetchFrom(ctx context.Context, addr, id string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+artifactPath+id+"?here=true", nil)
	if err != nil {
		return nil, err
	}
	response, err := s.peers.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	module, err := io.ReadAll(io.LimitReader(response.Body, modules.MaxSize+1))
	switch {
	case err != nil:
		return nil, err
	case response.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("the node returned status %d", response.StatusCode)
	case modules.IDOf(module) != id:
		return nil, fmt.Errorf("the node's response is not module %s", id)
	}
	return module, nil
}

// handlePutArtifact stores a module that was built elsewhere, under its hash.
func (s *Server) handlePutArtifact(rq request) error {
	scripting, err := rq.scripting()
	if err != nil {
		return err
	}
	id, err := rq.moduleID()
	if err != nil {
		return err
	}
	module := rq.ctx.PostBody()
	if actual := modules.IDOf(module); actual != id {
		return invalidField("id", "the body has the SHA-256 %s, and the path says %s", actual, id)
	}
	if _, err := scripting.modules.Keep(module); err != nil {
		return err
	}
	return rq.answerValue(artifactAnswer{ID: id, Size: int64(len(module)), URL: scripting.urlOf(id)})
}
