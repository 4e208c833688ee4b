package plans

import (
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/overlay"
)

// ApplyToOverlay runs commands on an overlay of r. It stops at the first rejected command, and returns the
// results of the earlier ones.
func ApplyToOverlay(rq web.Request, r storage.Reader, commands []storage.Command) (storage.Reader, []storage.Result, error) {
	after := overlay.New(r)
	results := make([]storage.Result, 0, len(commands))
	machine, now := rq.Node.NewMachine(), time.Now()
	for _, command := range commands {
		// Any log index works for a dry run, as long as no document has it as its resource version.
		index := rq.Node.Store.Status().AppliedIndex + uint64(len(results)) + 1
		projects, err := rq.ProjectLimit(command)
		if err != nil {
			return nil, results, err
		}
		request := storage.Request{Command: command, From: storage.From{Projects: projects, Releases: web.ReleaseLimit(rq)}}
		applied, _, err := machine.Apply(after, index, 0, []storage.Proposal{{Request: request, At: now}})
		if err != nil {
			return nil, results, fmt.Errorf("rehearse %T: %w", command, err)
		}
		if err := applied[0].Err(); err != nil {
			return nil, results, err
		}
		results = append(results, applied[0])
	}
	return after, results, nil
}

// LoseObjectsResumeHint tells a user how to allow the loss of objects for a change that is not applied from the
// deployment's own file.
func LoseObjectsResumeHint(key string) string {
	return "make the change, then oprc-pm rollout resume " + key + " --lose-objects"
}

// MayWrite reports whether the caller may write in the project that the request names.
func MayWrite(rq web.Request, command storage.Command) bool {
	_, err := rq.ProjectLimit(command)
	return err == nil
}

// SizeOf estimates the size of writes in the log.
func SizeOf(commands ...storage.Command) (size int) {
	for _, command := range commands {
		switch c := command.(type) {
		case storage.PutPackage:
			size += len(c.Document) + len(c.Name) + DocumentOverheadBytes
		case storage.PutVersion:
			size += len(c.Document) + len(c.Package) + DocumentOverheadBytes
		case storage.PutDeployment:
			size += len(c.Document) + len(c.Key) + DocumentOverheadBytes
		}
	}
	return size
}

// AsOne returns a single command that makes all writes of a part atomically.
func AsOne(part []storage.Command) storage.Command {
	if len(part) == 1 {
		return part[0]
	}
	return storage.Together{Commands: part}
}

// PutVersions returns the commands that store each package as the version that it names.
func PutVersions(versions []model.Package) (commands []storage.Command, _ error) {
	for _, version := range versions {
		put, err := storage.NewPutVersion(version)
		if err != nil {
			return nil, err
		}
		commands = append(commands, put)
	}
	return commands, nil
}
