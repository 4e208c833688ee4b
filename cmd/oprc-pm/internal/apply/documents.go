package apply

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/internal/manifest/export"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// enoughProblems is the number of problems after which reading stops.
const enoughProblems = 100

// LoadedDocuments are the documents from -f, of any number and size.
type LoadedDocuments struct {
	*export.Documents
	// Doubt names a file that may be a truncated export, and why; "" if there is none.
	Doubt string
	// isExport is true if each file is an export.
	isExport bool
	// named holds, by KIND/NAME, the project of each document that names one. projects is the same if the documents go there,
	// and otherwise nil.
	named, projects map[string]string
	// printed holds, by KIND/NAME, the documents that are copies of stored ones.
	printed map[string]model.Printed
	// targets are the clusters of the documents.
	targets manifest.Targets
	unknown []manifest.UnknownField
	// doubts are values that no cluster can run. The code that stores them decides whether to
	// refuse them.
	doubts []manifest.UnrunnableDocument
	// images are the values of --image.
	images *images
	// modules are the files that the documents name by a path; nil if paths were not read.
	modules *moduleFiles
}

func newLoadedDocuments() *LoadedDocuments {
	return &LoadedDocuments{Documents: &export.Documents{}, named: map[string]string{}, printed: map[string]model.Printed{}, isExport: true}
}

// LoadDocuments reads and checks what -f names, one document at a time. Unknown fields are
// warnings, or with --strict problems. The caller closes what it returns.
func LoadDocuments(ctx context.Context, env *cli.Env, from Source) (*LoadedDocuments, error) {
	p := commands{env}

	if len(from.Files) == 0 {
		return nil, cli.Usagef("-f FILE is missing; - reads standard input")
	}
	set := newLoadedDocuments()
	if from.locator != nil {
		set.modules = &moduleFiles{}
	}
	err := p.readDocuments(ctx, set, from)
	if err == nil && set.Len() == 0 {
		err = cli.Usagef("%s: there are no documents in it", strings.Join(from.Files, ", "))
	}
	if err == nil {
		err = set.Order()
	}
	if err != nil {
		return nil, errors.Join(err, set.Close())
	}
	return set, nil
}

func (p commands) readDocuments(ctx context.Context, set *LoadedDocuments, from Source) error {
	images, err := newImages(from.images)
	if err != nil {
		return err
	}
	var problems []model.Problem
	for _, path := range from.Files {
		files, err := manifestFiles(path)
		if err != nil {
			return err
		}
		for _, file := range files {
			found, err := p.readStream(ctx, set, file, from, images)
			if err != nil {
				return err
			}
			problems = append(problems, found...)
		}
	}
	for _, name := range set.Duplicates() {
		problems = append(problems, model.Problem{Path: name, Message: "is described more than once"})
	}
	if err := model.Invalid(problems); err != nil {
		return err
	}
	set.images = images
	p.warnOfLostImages(images, images.overridden...)
	return images.check()
}

// readStream reads one file.
func (p commands) readStream(ctx context.Context, set *LoadedDocuments, file string, from Source, images *images) ([]model.Problem, error) {
	fetching, cancel := context.WithTimeout(ctx, fetchTimeout) // applies only to URLs
	defer cancel()
	source, err := p.openManifest(fetching, file)
	if err != nil {
		return nil, err
	}
	defer func() { _ = source.Close() }() // opened read-only
	var problems []model.Problem
	documents := export.NewReader(model.NewTextReader(source))
	last := 0
	for len(problems) < enoughProblems {
		d, err := documents.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", fileName(file), err)
		}
		last = d.Index
		found, err := decodeDocument(d, formatOf(file))
		problems = append(problems, inFile(file, err)...)
		for _, m := range found {
			problems = append(problems, p.unknownFields(&set.unknown, file, m, from.Strict)...)
			images.put(&m)
			m.Unrunnable = inFile(file, model.Invalid(m.Unrunnable))
			set.modules.read(file, &m)
			if err := set.modules.Locate(ctx, from.locator); err != nil {
				return nil, err
			}
			if err := set.add(m); err != nil {
				return nil, err
			}
			if len(m.Unrunnable) > 0 {
				set.doubts = append(set.doubts, manifest.UnrunnableDocumentOf(m))
			}
		}
	}
	end := documents.End()
	if end.Truncated {
		return nil, cli.Usagef("%s was cut off: it ends within document %d, so nothing was changed. Export again, or end it with a line of three dots if it is complete",
			fileName(file), last)
	}
	set.isExport = set.isExport && end.IsExport
	if end.Warning != "" && set.Doubt == "" {
		set.Doubt = fileName(file) + ": " + end.Warning
	}
	return problems, nil
}

// decodeDocument decodes one document of a stream. Its problems name the document and the
// lines of the stream.
func decodeDocument(d export.Document, format model.Format) ([]model.Manifest, error) {
	if d.FromOldExport && format == model.YAML {
		format = model.OldExport
	}
	found, err := model.DecodeManifestsToApply(d.Text, format)
	if err != nil {
		// Only on error: pad with empty lines, so that line numbers match the stream.
		_, err = model.DecodeManifestsToApply(append(bytes.Repeat([]byte("\n"), d.Line-1), d.Text...), format)
		if invalid, ok := errors.AsType[*model.Error](err); ok {
			err = model.Invalid(renumber(invalid.Problems, d.Index))
		}
		return nil, err
	}
	for i := range found {
		found[i].Index, found[i].Line = d.Index, found[i].Line+d.Line-1
		renumber(found[i].Unrunnable, d.Index)
	}
	return found, nil
}

// renumber sets the document's number in the stream on the problems from decoding it alone.
func renumber(problems []model.Problem, index int) []model.Problem {
	for i, problem := range problems {
		if rest, ok := strings.CutPrefix(problem.Path, model.DocumentPath(1)); ok {
			problems[i].Path = model.DocumentPath(index) + rest
		}
	}
	return problems
}

// add adds the resources of a document to the set.
func (set *LoadedDocuments) add(m model.Manifest) error {
	var errs []error
	add := func(kind storage.Kind, name, project string, needs []string, members []byte, err error) {
		if project != "" {
			set.named[export.Label(kind, name)] = project
			members = slices.Concat(storage.ProjectMembers(project), []byte(","), members)
		}
		if err == nil {
			err = set.Add(kind, name, needs, slices.Concat([]byte("{"), members, []byte("}")))
		}
		errs = append(errs, err)
	}
	if id, printed := m.Printed(); id != "" {
		set.printed[id] = printed
	}
	set.Projects = append(set.Projects, m.Projects...)
	for _, c := range m.Clusters {
		set.targets.Add(c.Name, c.Environments)
		text, err := model.EncodeCluster(c)
		add(storage.KindCluster, c.Name, "", nil, text, err)
	}
	if m.Package != nil {
		text, err := model.EncodePackage(*m.Package)
		add(storage.KindPackage, m.Package.Name, m.Package.Project, model.DependencyNames(m.Package.Dependencies), text, err)
	}
	for i := range m.Versions {
		text, err := model.EncodePackage(m.Versions[i])
		add(storage.KindVersion, m.Versions[i].VersionLabel(), "", []string{m.Versions[i].Name}, text, err)
	}
	for _, d := range m.Deployments {
		text, err := model.EncodeDeployment(d)
		add(storage.KindDeployment, d.Key, "", append([]string{d.PackageName}, d.Collections()...), text, err)
	}
	for _, s := range m.RuntimeStates {
		text, err := model.EncodeRuntimeState(s)
		add(storage.KindRuntimeState, s.Key, s.Project, nil, text, err)
	}
	return errors.Join(errs...)
}

// packagesOfDeployments returns the package of each deployment.
func (set *LoadedDocuments) packagesOfDeployments() map[string]string {
	packages := map[string]string{}
	for _, e := range set.Entries(storage.KindDeployment) {
		packages[e.Name] = e.RequiredPackages[0]
	}
	return packages
}

// Decode adds a document of a kind.
func (s *Manifests) Decode(kind storage.Kind, name string, text []byte) error {
	var err error
	switch kind {
	case storage.KindCluster:
		err = appendParsed(&s.Clusters, text, model.ParseCluster)
	case storage.KindPackage:
		err = appendParsed(&s.Packages, text, model.ParsePackage)
	case storage.KindVersion:
		err = appendParsed(&s.Versions, text, model.ParsePackage)
	case storage.KindDeployment:
		err = appendParsed(&s.Deployments, text, model.ParseDeployment)
	default:
		err = appendParsed(&s.RuntimeStates, text, model.ParseRuntimeState)
	}
	if err != nil {
		return fmt.Errorf("read %s back: %w", export.Label(kind, name), err)
	}
	return nil
}

func appendParsed[T any](list *[]T, text []byte, parse func([]byte) (T, error)) error {
	v, err := parse(text)
	*list = append(*list, v)
	return err
}
