package httpapi

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func (s *Server) handleCreateCluster(rq request) error {
	return rq.storeCluster("", storage.Create)
}

func (s *Server) handlePutCluster(rq request) error {
	name, err := rq.pathParam("name")
	if err != nil {
		return err
	}
	return rq.storeCluster(name, storage.Upsert)
}

// storeCluster stores the cluster in the body. If inPath is not empty, the cluster must have that
// name.
func (rq request) storeCluster(inPath string, mode storage.PutMode) error {
	key, pre, err := rq.putOptions()
	if err != nil {
		return err
	}
	c, err := decodeBody(rq, model.DecodeCluster)
	if err != nil {
		return err
	}
	if inPath != "" {
		if err := requireName("name", c.Name, inPath); err != nil {
			return err
		}
	}
	if pre, err = pre.on(rq, storage.ClusterPrefix, c.Name); err != nil {
		return err
	}
	if mode, err = pre.mode(mode); err != nil {
		return err
	}
	rq.warnIneffective(c.Ineffective())
	c.ManagedBy = model.ManagedByAPI
	id := requestID(key, "")
	if mode != storage.Create {
		asked := pre.version
		if pre.version, err = rq.followStored(&c, asked); err != nil {
			return err
		}
		if pre.version != asked { // the version is not the client's, and it differs when the client retries
			id = changeID(key, "put", pre.version)
		}
	}
	cmd, err := storage.NewPutCluster(c, mode, pre.version)
	if err != nil {
		return err
	}
	left, err := rq.leftBehind(c)
	if err != nil {
		return err
	}
	res, err := rq.apply(cmd, id)
	if err != nil {
		return pre.explain(err)
	}
	if left != "" {
		rq.ctx.Response.Header.Add(headerWarning, `299 - "`+headerSafe(left)+`"`)
	}
	return rq.answerCluster(c.Name, createdOr200(res.Outcome), outcomeWord(res.Outcome), res)
}

// followStored copies the manager and the detected facts from the stored cluster to c, its
// replacement. A cluster from the configuration cannot be replaced, only cordoned and drained. In
// that case followStored returns the version that it read, which must still be current at the
// write.
func (rq request) followStored(c *model.Cluster, ifMatch uint64) (uint64, error) {
	present, found, err := rq.storedCluster(c.Name)
	if err != nil || !found {
		return ifMatch, err
	}
	c.KeepDetected(present)
	if present.ManagedBy != model.ManagedByConfig {
		return ifMatch, nil
	}
	if ifMatch == 0 {
		ifMatch = present.ResourceVersion
	}
	return ifMatch, onlySwitched(present, c)
}

// onlySwitched refuses any change to a cluster from the configuration, except cordoning and
// draining.
func onlySwitched(present model.Cluster, c *model.Cluster) error {
	// Omitting these fields from the document is not a change.
	c.ManagedBy, c.Detected = model.ManagedByConfig, present.Detected
	present.Cordoned, present.Draining = c.Cordoned, c.Draining
	before, err := model.EncodeCluster(present)
	if err != nil {
		return fmt.Errorf("encode cluster: %w", err)
	}
	after, err := model.EncodeCluster(*c)
	if err != nil {
		return fmt.Errorf("encode cluster: %w", err)
	}
	if !bytes.Equal(before, after) {
		return model.Errorf(model.CodeConflict,
			"cluster %q is managed by the configuration of the nodes; only cordoned and draining can be changed here", c.Name)
	}
	return nil
}

// storedCluster reads a cluster's document.
func (rq request) storedCluster(name string) (c model.Cluster, found bool, err error) {
	_, err = rq.view(storage.ReadOptions{}, func(r storage.Reader) error {
		doc, err := r.Get(storage.ClusterKey(name))
		if err != nil || doc == nil {
			found = false
			return err
		}
		found = true
		if c, err = model.ParseCluster(doc); err != nil {
			return fmt.Errorf("read cluster %q: %w", name, err)
		}
		return nil
	})
	return c, found, err
}

// answerCluster responds to a write of a cluster once this node's view includes it, so that the
// client can read its own write here.
func (rq request) answerCluster(name string, code int, word string, res storage.Result) error {
	rq.s.seeWrite(res.Index)
	rq.setETag(res.ResourceVersion)
	body := appendOutcome(nil, name, word, "Cluster "+word+" successfully")
	return rq.answerJSON(code, rq.withWarnings(append(body, '}', '\n')))
}

// seeWrite waits briefly until this node's view of the clusters includes a write. The write has
// succeeded either way.
func (s *Server) seeWrite(index uint64) {
	ctx, cancel := context.WithTimeout(s.base, catchUp)
	defer cancel()
	if err := s.deps.Clusters.WaitFor(ctx, index); err != nil {
		s.deps.Logger.Debug("the view of the clusters is behind a write", "index", index, "err", err)
	}
}

func (s *Server) handleCordonCluster(rq request) error {
	return rq.changeCluster("cordoned", func(c *model.Cluster) { c.Cordoned = true })
}

func (s *Server) handleUncordonCluster(rq request) error {
	return rq.changeCluster("uncordoned", func(c *model.Cluster) { c.Cordoned, c.Draining = false, false })
}

func (s *Server) handleDrainCluster(rq request) error {
	dryRun, _, err := rq.queryBool("dry_run")
	if err != nil {
		return err
	}
	if dryRun {
		return rq.dryRunDrain()
	}
	return rq.changeCluster("draining", func(c *model.Cluster) { c.Draining = true })
}

// maxChanges limits the attempts to read, change and store a document that others change
// concurrently. The dispatcher writes a deployment about ten times in a row when it replaces a unit,
// and each of those writes can cost an attempt.
const maxChanges = 32

// changeCluster changes the cluster named in the path, regardless of its manager. word is the
// status in the response.
func (rq request) changeCluster(word string, change func(*model.Cluster)) error {
	name, err := rq.pathParam("name")
	if err != nil {
		return err
	}
	key, pre, err := rq.writeOptions()
	if err != nil {
		return err
	}
	var begun uint64
	if pre.version == 0 {
		if begun, err = rq.begunBefore(word + " cluster " + name); err != nil {
			return err
		}
	}
	for attempt := 1; ; attempt++ {
		c, found, err := rq.storedCluster(name)
		switch {
		case err != nil:
			return err
		case !found:
			return pre.explain(clusterMissing(name))
		case begun != 0 && c.ResourceVersion > begun:
			// The change was made, but its response was lost. Keep any later changes.
			rq.setIndex(c.ResourceVersion)
			return rq.answerCluster(name, fasthttp.StatusOK, "unchanged", storage.Result{Index: c.ResourceVersion, ResourceVersion: c.ResourceVersion})
		}
		change(&c)
		version := c.ResourceVersion
		if pre.version != 0 {
			version = pre.pick(version)
		}
		cmd, err := storage.NewPutCluster(c, storage.Update, version)
		if err != nil {
			return err
		}
		res, err := rq.apply(cmd, changeID(key, word, version))
		switch {
		case err == nil && res.Outcome == storage.Unchanged:
			return rq.answerCluster(name, fasthttp.StatusOK, "unchanged", res)
		case err == nil:
			return rq.answerCluster(name, fasthttp.StatusOK, word, res)
		case pre.version != 0 || attempt == maxChanges || model.CodeOf(err) != model.CodeFailedPrecondition:
			return pre.explain(err)
		}
	}
}

// changeID returns the id of a command that changes one version of a document. A later version gets
// a new id, because the earlier change has already been applied or refused.
func changeID(key, what string, version uint64) string {
	return requestID(key, what+"@"+strconv.FormatUint(version, 10))
}

func (s *Server) handleDeleteCluster(rq request) error {
	name, err := rq.pathParam("name")
	if err != nil {
		return err
	}
	key, pre, err := rq.writeOptions()
	if err != nil {
		return err
	}
	force, _, err := rq.queryBool("force")
	if err != nil {
		return err
	}
	if !force {
		if err := rq.checkUnnamed(name); err != nil {
			return err
		}
	}
	dryRun, _, err := rq.queryBool("dry_run")
	if err != nil {
		return err
	}
	if dryRun {
		return rq.dryRunDeleteCluster(name, force)
	}
	if pre, err = pre.on(rq, storage.ClusterPrefix, name); err != nil {
		return err
	}
	res, err := rq.apply(storage.DeleteCluster{Name: name, IfMatch: pre.version, Force: force}, requestID(key, ""))
	if err != nil {
		return pre.explain(err)
	}
	s.seeWrite(res.Index)
	if s.deps.Configured != nil && s.deps.Configured(name) {
		rq.setIndex(res.Index)
		return rq.answerJSON(fasthttp.StatusOK, append(appendOutcome(nil, name, "deleted", comesBack), '}', '\n'))
	}
	rq.ctx.SetStatusCode(fasthttp.StatusNoContent)
	return nil
}

// comesBack warns that a deletion will not last.
const comesBack = "The cluster is deleted, but the configuration of this node still names it: " +
	"it comes back when a node with that configuration becomes the leader, at the latest after a restart. Remove it from the configuration first"

// maxNamed is how many deployments are listed when the deletion of a cluster is refused.
const maxNamed = 5

// checkUnnamed refuses while any deployment names the cluster in target_envs, even if the cluster
// is drained. Without the cluster, those deployments cannot reach their desired state, and their
// substitute clusters have nothing to substitute for. If a deployment adds the cluster between this
// check and the delete, its conditions report the problem.
func (rq request) checkUnnamed(cluster string) error {
	var named []string
	more := 0
	_, err := rq.view(storage.ReadOptions{}, func(r storage.Reader) error {
		named, more = nil, 0
		doc, err := r.Get(storage.ClusterKey(cluster))
		if err != nil || doc == nil {
			return err // the command reports what is missing
		}
		return storage.ByEnvironment.Scan(r, cluster, "", func(key string) (bool, error) {
			d, found, err := readDeployment(r, key)
			switch {
			case err != nil || !found || d.DeletionRequestedAt != nil:
			case len(named) == maxNamed:
				more++
			default:
				named = append(named, key)
			}
			return true, err
		})
	})
	if err != nil || len(named) == 0 {
		return err
	}
	list := strings.Join(named, ", ")
	if more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	refusal := frozenError(model.CodeConflict, model.ReasonNamedAsTarget, cluster, list)
	refusal.Subjects = named
	return refusal
}
