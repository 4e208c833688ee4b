package classes

import (
	"cmp"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/conns"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/observe/diagnosis"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// This file serves WebAssembly modules. A module's id is its hash, and anyone who knows the id may download the module,
// because units fetch it when they start and have no token. Package modules stores the modules, and copies them between
// the nodes. The list of modules combines the builds of the stored scripts, which all nodes have, with the files on
// this node.

// The URL path and the content type of WebAssembly modules.
const (
	ArtifactPath = "/api/v1/artifacts/"
	contentWASM  = "application/wasm"
)

// urlOf returns the URL from which units download a module.
func urlOf(node *web.Node, module string) string {
	return strings.TrimRight(node.Config.Scripts.ArtifactBaseURL, "/") + "/" + module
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
	// Unused is true if no stored document refers to the module. It is set only in lists.
	Unused bool `json:"unused,omitzero"`
}

// ListArtifacts returns the modules, sorted by id.
func ListArtifacts(rq web.Request) error {
	tenant := rq.Node.IsTenant(web.CallerOf(rq.Ctx))
	var all []model.Script
	var named []string
	err := rq.Read(func(r storage.Reader) (err error) {
		if all, err = storage.ListScripts(r, ""); err == nil && !tenant {
			var names modules.References
			names, err = modules.ReadReferences(r)
			named = names.All()
		}
		return err
	})
	if err != nil {
		return err
	}
	sizes := map[string]int64{}
	if !tenant { // the remaining modules have no known owner
		if sizes, err = rq.Node.Modules.Sizes(); err != nil {
			return err
		}
	}
	list := []artifactAnswer{}
	for _, script := range all {
		for _, build := range script.Builds {
			list = append(list, artifactAnswer{
				ID: build.Module, Size: build.Size, URL: urlOf(rq.Node, build.Module),
				HasSource: true, SourcePackage: script.PackageName, SourceFunction: script.ClassKey, BuiltAt: &build.BuiltAt,
			})
			delete(sizes, build.Module)
		}
	}
	for id, size := range sizes {
		_, used := slices.BinarySearch(named, id)
		list = append(list, artifactAnswer{ID: id, Size: size, URL: urlOf(rq.Node, id), Unused: !used})
	}
	slices.SortFunc(list, func(a, b artifactAnswer) int {
		return cmp.Or(strings.Compare(a.ID, b.ID), strings.Compare(a.SourcePackage, b.SourcePackage), strings.Compare(a.SourceFunction, b.SourceFunction))
	})
	// Two sources may compile to the same module; list it once.
	return rq.AnswerValue(slices.CompactFunc(list, func(a, b artifactAnswer) bool { return a.ID == b.ID }))
}

// moduleID reads a module's id from the request path, validates it, and returns it in lower case.
func moduleID(rq web.Request) (string, error) {
	id, err := rq.PathParam("id")
	if err == nil && !modules.IsID(strings.ToLower(id)) {
		err = web.InvalidField("id", "%q is not a module id: an id is a SHA-256 of 64 hexadecimal digits", web.Printable([]byte(id)))
	}
	return strings.ToLower(id), err
}

// GetArtifact streams a module. With ?here=true it does not ask other nodes.
func GetArtifact(rq web.Request) error {
	id, err := moduleID(rq)
	if err != nil {
		return err
	}
	here, _, err := rq.QueryBool("here")
	if err != nil {
		return err
	}
	body := &download{conn: rq.Ctx.Conn(), writeTimeout: rq.Node.Config.WriteTimeout, end: time.Now().Add(transferTimeout)}
	var size int64
	if here {
		body.ReadCloser, size, err = rq.Node.Modules.OpenLocal(id)
	} else {
		body.ReadCloser, size, err = rq.Node.Modules.Open(rq.Node.Base, id)
	}
	if errors.Is(err, modules.ErrMissing) {
		return model.Errorf(model.CodeNotFound, "module %s does not exist", id)
	}
	if err != nil {
		return err
	}
	// Only a range that reaches the end of the module is honored, so that an agent can resume a download. Other ranges
	// get the whole module, as RFC 9110 allows.
	if from, to, err := fasthttp.ParseByteRange(rq.Ctx.Request.Header.Peek(fasthttp.HeaderRange), int(size)); err == nil && from <= to && to == int(size)-1 {
		if _, err := io.CopyN(io.Discard, body.ReadCloser, int64(from)); err != nil {
			return errors.Join(err, body.Close())
		}
		rq.Ctx.SetStatusCode(fasthttp.StatusPartialContent)
		rq.Ctx.Response.Header.SetContentRange(from, to, int(size))
		size -= int64(from)
	}
	conns.LimitSendBuffer(body.conn)
	rq.Ctx.SetContentType(contentWASM)
	rq.Ctx.Response.Header.Set(fasthttp.HeaderCacheControl, "public, max-age=31536000, immutable")
	rq.Ctx.Response.SetBodyStream(body, int(size))
	return nil
}

// download is a response body in which each piece has its own write deadline, so that only a
// client that stalls is dropped.
type download struct {
	io.ReadCloser
	conn         net.Conn
	writeTimeout time.Duration
	end          time.Time
}

// Read implements io.Reader.
func (d *download) Read(p []byte) (int, error) {
	n, err := d.ReadCloser.Read(p)
	d.conn.SetWriteDeadline(web.CappedDeadline(d.writeTimeout, d.end))
	return n, err
}

// GetArtifactStatus returns a module's URL, and whether a majority of the nodes has it.
func GetArtifactStatus(rq web.Request) error {
	id, err := moduleID(rq)
	if err != nil {
		return err
	}
	if err := rq.Node.CheckStarted(); err != nil { // until then the node does not know all others
		return err
	}
	if rq.Node.CheckModuleURLs != nil {
		if err := rq.Node.CheckModuleURLs(); err != nil {
			return err
		}
	}
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	return rq.AnswerValue(model.ModuleStatus{ID: id, URL: urlOf(rq.Node, id), Stored: rq.Node.Modules.MajorityHas(ctx, id)})
}

// PutArtifact stores a module that was built elsewhere, under its hash.
func PutArtifact(rq web.Request) error {
	id, err := moduleID(rq)
	if err != nil {
		return err
	}
	if err := rq.Node.CheckStarted(); err != nil {
		return err
	}
	body, size := rq.UploadBody(transferTimeout)
	size, err = rq.Node.Modules.Put(rq.Node.Base, id, size, body)
	var other *modules.MismatchError
	switch {
	case errors.As(err, &other):
		return web.InvalidField("id", "the body has the SHA-256 %s, and the path says %s", other.Got, id)
	case errors.Is(err, modules.ErrTooLarge):
		return model.Errorf(model.CodeTooLarge, "the body exceeds %d bytes", modules.MaxSize)
	case err != nil:
		return err
	}
	return rq.AnswerValue(artifactAnswer{ID: id, Size: size, URL: urlOf(rq.Node, id)})
}

// PruneModules asks one node to remove the modules that no stored document refers to.
func PruneModules(rq web.Request) error {
	var body struct {
		Node   string `json:"node"`
		DryRun bool   `json:"dry_run"`
	}
	if err := rq.DecodeOptionalBody(&body); err != nil {
		return err
	}
	web.SetAuditDryRun(rq, body.DryRun)
	answer, err := rq.Inspect(body.Node, diagnosis.Question{Topic: diagnosis.AboutPruning, DryRun: body.DryRun})
	if err != nil {
		return err
	}
	return rq.AnswerJSON(fasthttp.StatusOK, answer)
}

// transferTimeout limits the total time of a module's upload or download, even if it keeps making progress.
const transferTimeout = time.Hour
