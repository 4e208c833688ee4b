package classes

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/classes/scripts"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// The responses of the script routes always have the JSON fields that the platform's web pages read. If a script's
// source code has errors, the status is 400, but the body still has those fields, and is not in this API's usual error
// format.

// maxSource limits the size of a script's source code in bytes, because every node holds the source in memory.
const maxSource = 1 << 20

// scripting holds the client of the service that compiles scripts.
type scripting struct{ compiler *scripts.Compiler }

// newScripting returns nil if no compiler is configured.
func newScripting(cfg web.Config) *scripting {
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
func (h *Handlers) scripting() (*scripting, error) {
	if h.scripts == nil {
		return nil, model.Errorf(model.CodeUnavailable, "this node has no compiler configured: set scripts.compiler_url (OPRC_COMPILER_URL)")
	}
	return h.scripts, nil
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

// scriptBinding is a method of a script. If Stateless is nil, a stored method keeps its setting.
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

// script reads and validates a script request. If named is true, the request must name a package and a class.
func (h *Handlers) script(rq web.Request, named bool) (*scripting, scriptRequest, error) {
	in := scriptRequest{}
	scripting, err := h.scripting()
	if err != nil {
		return nil, in, err
	}
	if format, err := rq.BodyFormat(); err != nil || format != model.JSON {
		return nil, in, errors.Join(err, model.Errorf(web.CodeUnsupportedMediaType, "send application/json"))
	}
	turn, err := rq.AcquireDecodeSlot(model.JSON)
	if err != nil {
		return nil, in, err
	}
	defer turn.Release()
	if err := json.Unmarshal(rq.Ctx.PostBody(), &in); err != nil {
		return nil, in, web.InvalidField("body", "the body is not the expected JSON object: %v", err)
	}
	in.Language = cmp.Or(in.Language, "typescript")
	switch {
	case strings.TrimSpace(in.Source) == "":
		return nil, in, web.InvalidField("source", "a source is required")
	case len(in.Source) > maxSource:
		return nil, in, model.Errorf(model.CodeTooLarge, "the source is longer than %d bytes", maxSource)
	}
	if named {
		for field, name := range map[string]string{"package_name": in.PackageName, "class_key": in.ClassKey} {
			if problem := web.CheckName(name); problem != "" {
				return nil, in, web.InvalidField(field, "%s %s", field, problem)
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
func build(rq web.Request, s *scripting, in scriptRequest) (module []byte, done bool, err error) {
	ctx, cancel := context.WithCancel(rq.Node.Base)
	defer cancel()
	module, err = s.compiler.Compile(ctx, in.Source, in.Language)
	if err == nil {
		return module, false, nil
	}
	answer := scriptAnswer{Message: "Compilation failed"}
	if refused, ok := errors.AsType[*scripts.SourceError](err); ok {
		answer.Errors = refused.Errors
	} else {
		rq.Node.LoggerFor(rq.Ctx).Warn("a script was not built", "err", err)
		answer.Message, answer.Errors = "Failed to reach the compiler", []string{scripts.ErrUnavailable.Error()}
	}
	return nil, true, answerScript(rq, answer)
}

// answerScript responds with 200 on success, with 202 if the script is stored but its rollout waits for a user, or with
// 400 if the script could not be compiled.
func answerScript(rq web.Request, answer scriptAnswer) error {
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
	return rq.AnswerJSON(code, rq.WithWarnings(append(body, '\n')))
}

// CompileScript reports whether a source compiles.
func (h *Handlers) CompileScript(rq web.Request) error {
	scripting, in, err := h.script(rq, false)
	if err != nil {
		return err
	}
	module, done, err := build(rq, scripting, in)
	if done || err != nil {
		return err
	}
	return answerScript(rq, scriptAnswer{Success: true, WASMSize: len(module)})
}

// BuildScript builds a source, and stores the source and the module.
func (h *Handlers) BuildScript(rq web.Request) error {
	scripting, in, err := h.script(rq, true)
	if err != nil {
		return err
	}
	module, done, err := build(rq, scripting, in)
	if done || err != nil {
		return err
	}
	id, err := keepScript(rq, in, module)
	if err != nil {
		return err
	}
	stored := true
	return answerScript(rq, scriptAnswer{
		Success: true, ArtifactID: id, ArtifactURL: urlOf(rq.Node, id), WASMSize: len(module), SourceStored: &stored, Message: "Script built successfully",
	})
}

// keepScript stores a module, and its source with a record of the build.
func keepScript(rq web.Request, in scriptRequest, module []byte) (id string, err error) {
	id = modules.IDOf(module)
	if _, err := rq.Node.Modules.Put(rq.Node.Base, id, int64(len(module)), bytes.NewReader(module)); err != nil {
		return "", err
	}
	script := model.Script{PackageName: in.PackageName, ClassKey: in.ClassKey, Language: in.Language, Source: in.Source}
	before, _, err := readScript(rq, in.PackageName, in.ClassKey)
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
	_, err = rq.Apply(storage.PutScript{Package: in.PackageName, Class: in.ClassKey, Document: document}, "")
	return id, err
}

func readScript(rq web.Request, pkg, class string) (script model.Script, found bool, err error) {
	_, err = rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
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

// GetScript returns the source of a script. The path names either the script's class or the function that runs the
// script.
func (h *Handlers) GetScript(rq web.Request) error {
	if _, err := h.scripting(); err != nil {
		return err
	}
	pkg, err := rq.PathParam("name")
	if err != nil {
		return err
	}
	function, err := rq.PathParam("function")
	if err != nil {
		return err
	}
	script, found, err := readScript(rq, pkg, function)
	if err == nil && !found {
		script, found, err = scriptOfFunction(rq, pkg, function)
	}
	switch {
	case err != nil:
		return err
	case !found:
		return model.Errorf(model.CodeNotFound, "there is no source of %q in package %q", function, pkg)
	}
	return rq.AnswerValue(sourceAnswer{Package: pkg, Function: function, Source: script.Source, Language: script.Language})
}

// scriptOfFunction finds the script whose module a function runs.
func scriptOfFunction(rq web.Request, pkg, function string) (found model.Script, ok bool, err error) {
	_, err = rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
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

// TestScript asks the compiler service to run one method of a script, and responds with the result.
func (h *Handlers) TestScript(rq web.Request) error {
	scripting, in, err := h.script(rq, false)
	if err != nil {
		return err
	}
	if in.MethodName == "" {
		return web.InvalidField("method_name", "method_name is required")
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
	text, err := scripting.compiler.Test(rq.Node.Base, request)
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
	return rq.AnswerJSON(fasthttp.StatusOK, append(body, '\n'))
}
