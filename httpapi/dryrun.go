package httpapi

import (
	"bytes"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// rehearse runs commands on an overlay of the current state, with the same rules as at commit, and
// calls look with the result. It stops at the first rejected command and returns that rejection.
// look must not keep anything that the overlay returns.
func (rq request) rehearse(commands []storage.Command, look func(after storage.Reader, results []storage.Result) error) (storage.ReadInfo, error) {
	if rq.s.deps.NewMachine == nil || rq.s.deps.PlanInput == nil {
		return storage.ReadInfo{}, errNoPlans()
	}
	return rq.view(storage.ReadOptions{}, func(r storage.Reader) error {
		after, results, err := rq.pretend(r, commands)
		if err != nil {
			return err
		}
		return look(after, results)
	})
}

// pretend runs commands on an overlay of r. It stops at the first rejected command, and returns the
// results of the earlier ones.
func (rq request) pretend(r storage.Reader, commands []storage.Command) (storage.Reader, []storage.Result, error) {
	after := storage.NewOverlay(r)
	results := make([]storage.Result, 0, len(commands))
	machine, now := rq.s.deps.NewMachine(), time.Now()
	for _, command := range commands {
		// Any index works as long as no document has it.
		index := rq.s.deps.Store.Status().AppliedIndex + uint64(len(results)) + 1
		projects, err := rq.projects(command)
		if err != nil {
			return nil, results, err
		}
		request := storage.Request{Command: command, From: storage.From{Projects: projects}}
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

func errNoPlans() error {
	return model.Errorf(model.CodeUnavailable, "this node cannot make plans")
}

// wouldWord describes what a write would do, for a dry run.
func wouldWord(o storage.Outcome) string {
	switch o {
	case storage.Created:
		return wouldCreate
	case storage.Unchanged:
		return wouldNothing
	}
	return wouldUpdate
}

const (
	wouldCreate  = "create"
	wouldUpdate  = "update"
	wouldNothing = "nothing"
	// wouldRoll means that the deployment is unchanged, but its units change.
	wouldRoll = "roll"
)

// dryRunReturn responds with the predicted result of a rollback. change determines the target
// revision.
func (rq request) dryRunReturn(change deploymentChange, to *model.Revision) error {
	name, err := rq.pathParam("key")
	if err != nil {
		return err
	}
	pre, err := rq.dryRunPrecondition()
	if err != nil {
		return err
	}
	d, err := rq.changedDeployment(name, change)
	if err != nil {
		return pre.explain(err)
	}
	version := d.ResourceVersion
	if pre.version != 0 {
		version = pre.pick(version)
	}
	cmd, err := storage.NewPutDeployment(d, storage.Update, version)
	if err != nil {
		return err
	}
	answer, err := rq.planOf(cmd, pre, loseLater(name))
	if err != nil {
		return err
	}
	if answer.Revision = to.Revision; to.GoodSince != nil {
		answer.Waves = nil // they would show canaries, which a return to a good revision skips
	}
	return rq.answerLarge(&answer)
}

// dryRunDeployment responds with the predicted result of storing a deployment with cmd.
func (rq request) dryRunDeployment(cmd storage.PutDeployment, d model.Deployment, pre precondition) error {
	answer, err := rq.planOf(cmd, pre, loseByApply)
	if err != nil {
		return err
	}
	rq.warnTargets(0, cmd) // planOf has waited for the clusters
	rq.warnNamed(d)
	return rq.answerLarge(&answer)
}

// planOf returns the plan for a deployment as it would be stored. lose is the hint on how to allow
// the loss of objects.
func (rq request) planOf(cmd storage.PutDeployment, pre precondition, lose string) (planAnswer, error) {
	var subject planSubject
	info, err := rq.rehearse([]storage.Command{cmd}, func(after storage.Reader, results []storage.Result) error {
		var err error
		subject, err = readSubject(after, cmd.Key)
		subject.would, subject.lose = wouldWord(results[0].Outcome), lose
		return err
	})
	if err != nil {
		return planAnswer{}, pre.explain(err)
	}
	if err := rq.awaitInventory(info.Index); err != nil {
		return planAnswer{}, err
	}
	return rq.plan(subject, true)
}

// packagePlan is the predicted result of storing a package.
type packagePlan struct {
	ID    string `json:"id"`
	Would string `json:"would"`
	// Deployments lists the package's deployments and what would happen to their units.
	Deployments []deploymentPlan `json:"deployments"`
	// Plans holds the full plans of the embedded deployments.
	Plans []planAnswer `json:"plans"`
	// Omitted is how many deployments were skipped because there are too many.
	Omitted int `json:"omitted"`
}

// maxPackagePlans limits how many deployments the dry run of a package plans.
const maxPackagePlans = 500

// dryRunPackage responds with the predicted result of storing a package and its embedded
// deployments.
func (rq request) dryRunPackage(cmd storage.PutPackage, embedded []storage.PutDeployment, pre precondition) error {
	commands := []storage.Command{cmd}
	for _, c := range embedded {
		commands = append(commands, c)
	}
	answer := packagePlan{ID: cmd.Name, Deployments: []deploymentPlan{}, Plans: []planAnswer{}}
	would := map[string]string{}
	var subjects []planSubject
	look := func(r storage.Reader) error {
		expected, err := expect(r, cmd, embedded)
		if err != nil {
			return err
		}
		after, _, err := rq.pretend(r, []storage.Command{asOne(commands)})
		if err != nil {
			return err
		}
		answer.Would, answer.Omitted, subjects = wouldWord(expected[0].outcome), 0, subjects[:0]
		for i, c := range embedded {
			would[c.Key] = wouldWord(expected[i+1].outcome)
		}
		return storage.ByPackage.Scan(after, cmd.Name, "", func(key string) (bool, error) {
			if _, isEmbedded := would[key]; len(subjects) >= maxPackagePlans && !isEmbedded {
				answer.Omitted++
				return true, nil
			}
			subject, err := readSubject(after, key)
			subject.would = orElse(would[key], wouldNothing)
			subjects = append(subjects, subject)
			return true, err
		})
	}
	if rq.s.deps.NewMachine == nil || rq.s.deps.PlanInput == nil {
		return errNoPlans()
	}
	info, err := rq.view(storage.ReadOptions{}, look)
	if err != nil {
		return pre.explain(err)
	}
	if err := rq.awaitInventory(info.Index); err != nil {
		return err
	}
	for _, subject := range subjects {
		_, isEmbedded := would[subject.deployment.Key]
		subject.lose = loseByApply
		if !isEmbedded {
			subject.lose = loseLater(subject.deployment.Key) // apply can allow it only for the deployments in its files
		}
		planned, err := rq.plan(subject, isEmbedded)
		if err != nil {
			return err
		}
		if isEmbedded {
			answer.Plans = append(answer.Plans, planned)
		}
		answer.Deployments = append(answer.Deployments, planned.short())
	}
	rq.warnTargets(0, embedded...)
	return rq.answerLarge(&answer)
}

// handleDeploymentPlan returns where a deployment should run now, and why.
func (s *Server) handleDeploymentPlan(rq request) error {
	key, err := rq.pathParam("key")
	if err != nil {
		return err
	}
	if s.deps.PlanInput == nil {
		return errNoPlans()
	}
	opts, err := rq.readOptions()
	if err != nil {
		return err
	}
	var subject planSubject
	info, err := rq.view(opts, func(r storage.Reader) error {
		var err error
		subject, err = readSubject(r, key)
		subject.would = wouldNothing
		return err
	})
	if err != nil {
		return err
	}
	if err := rq.awaitInventory(info.Index); err != nil {
		return err
	}
	answer, err := rq.plan(subject, true)
	if err != nil {
		return err
	}
	return rq.answerLarge(&answer)
}

// planSubject is a deployment to plan, as it is stored or as it would be stored.
type planSubject struct {
	deployment model.Deployment
	// pkg may lack what concerns only other deployments.
	pkg model.Package
	// before is the deployment's newest revision, or nil if it has none.
	before *model.Revision
	// have lists the recorded units.
	have []model.UnitStatus
	// format is the format version of the state.
	format int
	would  string
	// lose is the hint on how to allow the loss of objects for a change that is not stored yet. It
	// is empty for a stored change.
	lose string
}

// loseByApply is the command that lets a change from files lose objects.
const loseByApply = "oprc-pm apply -f FILE --lose-objects"

// loseLater returns the equivalent hint for a change that is made another way.
func loseLater(key string) string {
	return "make the change, then oprc-pm rollout resume " + key + " --lose-objects"
}

func readSubject(r storage.Reader, key string) (planSubject, error) {
	var s planSubject
	d, found, err := readDeployment(r, key)
	if err != nil {
		return s, err
	}
	if !found {
		return s, deploymentMissing(key)
	}
	pkg, err := storage.DecodePackageFor(r, &d)
	if err != nil {
		return s, err
	}
	s.deployment = d
	if pkg != nil {
		s.pkg = *pkg
	}
	if s.format, err = storage.FormatOfContent(r); err != nil {
		return s, err
	}
	if d.Revision > 0 {
		doc, err := r.Get(storage.RevisionKey(key, d.Revision))
		if err != nil {
			return s, err
		}
		if doc != nil {
			revision, err := model.ParseRevision(bytes.Clone(doc))
			if err != nil {
				return s, fmt.Errorf("read revision %d of %q: %w", d.Revision, key, err)
			}
			s.before = &revision
		}
	}
	s.have, err = storage.DecodeUnits(r, key)
	return s, err
}
