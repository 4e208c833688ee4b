package httpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/classes/scripts"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Script responses have the members that the platform's web pages read, even if the source has
// errors. In that case the status is 400, but the body is not in our error format.

// scriptsPath is the start of the path of every script request.
const scriptsPath = "/api/v1/scripts/"

// maxSource limits the size of a source, because every node holds it in memory.
const maxSource = 1 << 20

// scripting is what a node needs for scripts.
type scripting struct{ compiler *scripts.Compiler }

// newScripting returns nil if no compiler is configured.
func newScripting(cfg Config) *scripting {
	if cfg.Scripts.CompilerURL == "" {
		return nil
	}
	return &scripting{scripts.NewCompiler(cfg.Scripts.CompilerURL, cfg.Scripts.CompilerTimeout, cfg.Scripts.CompilerMaxRetries)}
}

func (s *scripting) close() {
	if s != nil {
		s.compiler.Close()
	}
}

// scripting returns the support for scripts, or an error that explains why it is unavailable.
func (rq request) scripting() (*scripting, error) {
	if rq.s.scripts == nil {
		return nil, model.Errorf(model.CodeUnavailable, "this node has no compiler configured: set scripts.compiler_url (OPRC_COMPILER_URL)")
	}
	return rq.s.scripts, nil
}

// scriptRequest has the fields of all script requests.
type scriptRequest struct {
	Source      string `json:"source"`
	Language    string `json:"language"`
	PackageName string `json:"package_name"`
	ClassKey    string `json:"class_key"`

	FunctionBindings []scriptBinding `json:"function_bindings"`
	TargetEnvs       []string        `json:"target_envs"`

	MethodName   string          `json:"method_name"`
	Payload      json.RawMessage `json:"payload"`
	InitialState json.RawMessage `json:"initial_state"`
}

// scriptBinding is a method of a script. Without Stateless, a stored method stays as it is.
type scriptBinding struct {
	Name      string `json:"name"`
	Stateless *bool  `json:"stateless"`
}

// scriptAnswer has the fields of all script responses.
type scriptAnswer struct {
	Success       bool     `json:"success"`
	DeploymentKey string   `json:"deployment_key,omitempty"`
	ArtifactID    string   `json:"artifact_id,omitempty"`
	ArtifactURL   string   `json:"artifact_url,omitempty"`
	WASMSize      int      `json:"wasm_size,omitempty"`
	SourceStored  *bool    `json:"source_stored,omitempty"`
	Errors        []string `json:"errors,omitempty"`
	Message       string   `json:"message,omitempty"`
}

// script reads the request. With named, the request must name a class.
func (rq request) script(named bool) (*scripting, scriptRequest, error) {
	in := scriptRequest{}
	scripting, err := rq.scripting()
	if err != nil {
		return nil, in, err
	}
	if format, err := rq.bodyFormat(); err != nil || format != model.JSON {
		return nil, in, errors.Join(err, model.Errorf(codeUnsupportedMediaType, "send application/json"))
	}
	turn, err := rq.awaitTurn(model.JSON)
	if err != nil {
		return nil, in, err
	}
	defer turn.end()
	if err := json.Unmarshal(rq.ctx.PostBody(), &in); err != nil {
		return nil, in, invalidField("body", "the body is not the expected JSON object: %v", err)
	}
	in.Language = orElse(in.Language, "typescript")
	switch {
	case strings.TrimSpace(in.Source) == "":
		return nil, in, invalidField("source", "a source is required")
	case len(in.Source) > maxSource:
		return nil, in, model.Errorf(model.CodeTooLarge, "the source is longer than %d bytes", maxSource)
	}
	if named {
		for field, name := range map[string]string{"package_name": in.PackageName, "class_key": in.ClassKey} {
			if problem := checkName(name); problem != "" {
				return nil, in, invalidField(field, "%s %s", field, problem)
			}
		}
		probe := model.Package{Name: in.PackageName, Classes: []model.Class{{Key: in.ClassKey}}}
		probe.SetDefaults()
		if problems := probe.Validate(); len(problems) > 0 {
			return nil, in, model.Invalid(problems)
		}
	}
	return scripting, in, nil
}

// build compiles a source. If that fails, it writes the response and sets done.
func (rq request) build(s *scripting, in scriptRequest) (module []byte, done bool, err error) {
	ctx, cancel := context.WithCancel(rq.s.base)
	defer cancel()
	module, err = s.compiler.Compile(ctx, in.Source, in.Language)
	if err == nil {
		return module, false, nil
	}
	answer := scriptAnswer{Message: "Compilation failed"}
	var refused *scripts.SourceError
	if errors.As(err, &refused) {
		answer.Errors = refused.Errors
	} else {
		rq.s.logger(rq.ctx).Warn("a script was not built", "err", err)
		answer.Message, answer.Errors = "Failed to reach the compiler", []string{scripts.ErrUnavailable.Error()}
	}
	return nil, true, rq.answerScript(answer)
}

// answerScript responds with 200, with 202 if a stored change waits, or with 400 if the source has
// errors.
func (rq request) answerScript(answer scriptAnswer) error {
	body, err := json.Marshal(answer)
	if err != nil {
		return err
	}
	code := fasthttp.StatusOK
	switch {
	case answer.Success:
	case answer.DeploymentKey != "":
		code = fasthttp.StatusAccepted
	default:
		code = fasthttp.StatusBadRequest
	}
	return rq.answerJSON(code, rq.withWarnings(append(body, '\n')))
}

// handleCompileScript reports whether a source compiles.
func (s *Server) handleCompileScript(rq request) error {
	scripting, in, err := rq.script(false)
	if err != nil {
		return err
	}
	module, done, err := rq.build(scripting, in)
	if done || err != nil {
		return err
	}
	return rq.answerScript(scriptAnswer{Success: true, WASMSize: len(module)})
}

// handleBuildScript builds a source, and stores the source and the module.
func (s *Server) handleBuildScript(rq request) error {
	scripting, in, err := rq.script(true)
	if err != nil {
		return err
	}
	module, done, err := rq.build(scripting, in)
	if done || err != nil {
		return err
	}
	id, err := rq.keepScript(in, module)
	if err != nil {
		return err
	}
	stored := true
	return rq.answerScript(scriptAnswer{
		Success: true, ArtifactID: id, ArtifactURL: s.urlOf(id), WASMSize: len(module), SourceStored: &stored, Message: "Script built successfully",
	})
}

// keepScript stores a module, and its source with a record of the build.
func (rq request) keepScript(in scriptRequest, module []byte) (id string, err error) {
	id = modules.IDOf(module)
	if _, err := rq.s.deps.Modules.Put(rq.s.base, id, int64(len(module)), bytes.NewReader(module)); err != nil {
		return "", err
	}
	script := model.Script{PackageName: in.PackageName, ClassKey: in.ClassKey, Language: in.Language, Source: in.Source}
	before, _, err := rq.readScript(in.PackageName, in.ClassKey)
	if err != nil {
		return "", err
	}
	script.Builds = []model.ScriptBuild{{Module: id, Size: int64(len(module)), BuiltAt: time.Now().UTC()}}
	for _, build := range before.Builds {
		if build.Module != id && len(script.Builds) < model.MaxScriptBuilds {
			script.Builds = append(script.Builds, build)
		}
	}
	document, err := model.EncodeScript(script)
	if err != nil {
		return "", err
	}
	_, err = rq.apply(storage.PutScript{Package: in.PackageName, Class: in.ClassKey, Document: document}, "")
	return id, err
}

func (rq request) readScript(pkg, class string) (script model.Script, found bool, err error) {
	_, err = rq.view(storage.ReadOptions{}, func(r storage.Reader) error {
		document, err := r.Get(storage.ScriptKey(pkg, class))
		if found = document != nil; err != nil || !found {
			return err
		}
		script, err = model.ParseScript(document)
		return err
	})
	return script, found, err
}

// sourceAnswer is a source in the format that the platform's web pages read.
type sourceAnswer struct {
	Package  string `json:"package"`
	Function string `json:"function"`
	Source   string `json:"source"`
	Language string `json:"language"`
}

// handleGetScript returns the source of a class, or of the function that runs it.
func (s *Server) handleGetScript(rq request) error {
	if _, err := rq.scripting(); err != nil {
		return err
	}
	pkg, err := rq.pathParam("name")
	if err != nil {
		return err
	}
	function, err := rq.pathParam("function")
	if err != nil {
		return err
	}
	script, found, err := rq.readScript(pkg, function)
	if err == nil && !found {
		script, found, err = rq.scriptOfFunction(pkg, function)
	}
	switch {
	case err != nil:
		return err
	case !found:
		return model.Errorf(model.CodeNotFound, "there is no source of %q in package %q", function, pkg)
	}
	return rq.answerValue(sourceAnswer{Package: pkg, Function: function, Source: script.Source, Language: script.Language})
}

// scriptOfFunction finds the script whose module a function runs.
func (rq request) scriptOfFunction(pkg, function string) (found model.Script, ok bool, err error) {
	_, err = rq.view(storage.ReadOptions{}, func(r storage.Reader) error {
		document, err := r.Get(storage.PackageKey(pkg))
		if err != nil || document == nil {
			return err
		}
		p, err := model.ParsePackage(document)
		if err != nil {
			return err
		}
		at := slices.IndexFunc(p.Functions, func(f model.Function) bool { return f.Key == function })
		if at < 0 || p.Functions[at].ProvisionConfig == nil || p.Functions[at].ProvisionConfig.WasmModuleURL == nil {
			return nil
		}
		url := *p.Functions[at].ProvisionConfig.WasmModuleURL
		module := url[strings.LastIndexByte(url, '/')+1:]
		all, err := storage.ListScripts(r, pkg)
		for _, script := range all {
			if slices.ContainsFunc(script.Builds, func(b model.ScriptBuild) bool { return b.Module == module }) {
				found, ok = script, true
			}
		}
		return err
	})
	return found, ok, err
}

// testAnswer is the result of a method call, as the compiler reports it.
type testAnswer struct {
	Success    bool            `json:"success"`
	Result     json.RawMessage `json:"result,omitempty"`
	FinalState json.RawMessage `json:"finalState,omitempty"`
	Logs       []testLog       `json:"logs"`
	Error      string          `json:"error,omitempty"`
	DurationMs float64         `json:"durationMs"`
}

type testLog struct {
	Level   string `json:"level"`
	Message string `json:"message"`
}

// handleTestScript has the compiler run a method of a source.
func (s *Server) handleTestScript(rq request) error {
	scripting, in, err := rq.script(false)
	if err != nil {
		return err
	}
	if in.MethodName == "" {
		return invalidField("method_name", "method_name is required")
	}
	request, err := json.Marshal(struct {
		Source       string          `json:"source"`
		MethodName   string          `json:"methodName"`
		Payload      json.RawMessage `json:"payload,omitempty"`
		InitialState json.RawMessage `json:"initialState,omitempty"`
	}{in.Source, in.MethodName, in.Payload, in.InitialState})
	if err != nil {
		return err
	}
	text, err := scripting.compiler.Test(s.base, request)
	answer := testAnswer{Logs: []testLog{}}
	if err == nil {
		err = json.Unmarshal(text, &answer)
	}
	if err != nil {
		return &model.Error{Code: model.CodeUnavailable, Message: "the compiler could not run the script: the log has the cause", Err: fmt.Errorf("test a script: %w", err)}
	}
	body, err := json.Marshal(answer)
	if err != nil {
		return err
	}
	return rq.answerJSON(fasthttp.StatusOK, append(body, '\n'))
}
