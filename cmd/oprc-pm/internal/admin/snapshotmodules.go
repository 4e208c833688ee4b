package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/namedfile"
	"github.com/oprc/oprc-pm/internal/node/statebackup"
	"github.com/oprc/oprc-pm/model"
)

// moduleFoldersOf returns the folders that may hold the modules of a backup file. save writes the
// first. If the file is a link, those beside its target come first; release 0.9 saved beside the link.
func moduleFoldersOf(file string) []string {
	if info, err := os.Lstat(file); err == nil && info.Mode()&os.ModeSymlink != 0 {
		if target, err := filepath.EvalSymlinks(file); err == nil {
			return append(foldersBeside(target), foldersBeside(file)...)
		}
	}
	return foldersBeside(file)
}

func foldersBeside(file string) []string {
	folders := statebackup.ModuleFolders(filepath.Base(file))
	for i := range folders {
		folders[i] = namedfile.Sibling(file, folders[i])
	}
	return folders
}

// saveModulesOf downloads the modules that a backup file names. One that the control plane can't supply
// is an error only if it is needed, because a document may name a module on another server.
func (p commands) saveModulesOf(ctx context.Context, c *client.Client, file string, named statebackup.Modules) error {
	dir := moduleFoldersOf(file)[0]
	folder, saved := modules.NewFolder(dir), 0
	defer p.EndWarnings()
	// While a node is silent, each missing module would take a whole timeout. So after the first,
	// only the node's own copies are asked for.
	var silent error
	var absent []string
	for _, id := range named.Referenced {
		if !folder.Has(id) {
			module, err := c.OpenModule(ctx, id, silent != nil)
			if refusal, ok := errors.AsType[*client.Error](err); ok && (refusal.Code == model.CodeNotFound || refusal.Code == model.CodeUnavailable) {
				if refusal.Code == model.CodeUnavailable {
					silent = err
				}
				p.Warn(file, fmt.Sprintf("module %s is not saved: %v", id, cmp.Or(silent, err)))
				absent = append(absent, id)
				continue
			}
			if err == nil {
				shown := &cli.Meter{Reader: module, Out: cli.Unescaping(p.Err), Now: p.Now, Of: " of module " + id[:12]}
				_, err = folder.Put(id, shown)
				err = errors.Join(err, module.Close())
				shown.End()
			}
			if err != nil {
				return fmt.Errorf("save module %s: %w", id, err)
			}
		}
		saved++
	}
	if saved > 0 {
		p.Printf("saved %s: %s\n", dir, model.Counted(saved, "module"))
	}
	return notWhole(file, named, absent)
}

// notWhole returns an error if a backup needs one of the modules that are absent.
func notWhole(file string, named statebackup.Modules, absent []string) error {
	lacking := slices.DeleteFunc(slices.Clone(absent), func(id string) bool { return !slices.Contains(named.Needed, id) })
	if len(lacking) == 0 {
		return nil
	}
	return fmt.Errorf("%s has the documents, but is not whole: it lacks %s that deployments need", file, model.Counted(len(lacking), "module"))
}

// warnOfUnsavedModules is for a backup that went to a pipe or a device, which has no folder beside it.
func (p commands) warnOfUnsavedModules(named []string) {
	if len(named) > 0 {
		p.Warn("backup", "it names "+model.Counted(len(named), "module")+" and holds none: only a backup to a file gets the folder FILE.modules")
	}
}

// restoreModulesOf uploads the modules that a backup file names, and warns of each that is not
// beside it. The error tells of failed uploads.
func (p commands) restoreModulesOf(ctx context.Context, c *client.Client, file string, named []string) error {
	folders := moduleFoldersOf(file)
	var failed []error
	restored := 0
	for _, id := range named {
		path, size, err := findModule(folders, id)
		if err != nil {
			p.Warn(file, fmt.Sprintf("module %s is not restored: %v. Unless the control plane still has it, apply or build it again", id, err))
			continue
		}
		if err := p.UploadModule(ctx, c, id, path, size); err != nil {
			failed = append(failed, fmt.Errorf("module %s: %w", id, err))
			if model.CodeOf(err) == model.CodeUnavailable { // each further one would take a whole timeout too
				break
			}
			continue
		}
		restored++
	}
	if restored > 0 {
		p.Printf("uploaded %s\n", model.Counted(restored, "module"))
	}
	return errors.Join(failed...)
}

// findModule returns the first intact copy of a module in the folders.
func findModule(folders []string, id string) (path string, size int64, err error) {
	why := fmt.Errorf("it is neither in %s nor in %s", folders[0], folders[1])
	for _, dir := range folders {
		module, size, err := modules.NewFolder(dir).Open(id)
		switch {
		case err == nil:
			return module.Name(), size, module.Close()
		case errors.Is(err, modules.ErrDamaged), !errors.Is(err, modules.ErrMissing):
			why = fmt.Errorf("%s: %w", dir, err)
		}
	}
	return "", 0, why
}
