package httpapi

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// maxAny limits the values of one multi-valued parameter.
const maxAny = 64

func (s *Server) handleListPackages(rq request) error {
	q, err := rq.packageQuery()
	if err != nil {
		return err
	}
	view, err := rq.queryView(viewFull, viewSummary)
	if err != nil {
		return err
	}
	return rq.answerList(listing{
		scan: func(r storage.Reader, from string, visit storage.Visit) error {
			if view != viewSummary {
				return storage.ListPackages(r, q, from, visit)
			}
			return storage.ListPackages(r, q, from, func(name string, doc []byte) (bool, error) {
				summary, err := summarizePackage(r, name, doc)
				if err != nil {
					return false, err
				}
				return visit(name, summary)
			})
		},
	})
}

// packageQuery reads the filters of the package list.
func (rq request) packageQuery() (storage.PackageQuery, error) {
	var q storage.PackageQuery
	var err error
	if q.NamePattern, _, err = rq.query("name_pattern"); err != nil {
		return q, err
	}
	if q.DependsOn, err = rq.queryName("depends_on"); err != nil {
		return q, err
	}
	disabled, given, err := rq.queryBool("disabled")
	if err != nil {
		return q, err
	}
	if given {
		q.Disabled = &disabled
	}
	q.Tags, err = rq.queryAny("tags")
	return q, err
}

// queryAny reads a multi-valued parameter: ?tags=a&tags=b,c means any of a, b and c. Empty values
// are ignored.
func (rq request) queryAny(name string) ([]string, error) {
	var found []string
	rq.asked.note(name)
	for key, value := range rq.ctx.QueryArgs().All() {
		if string(key) != name {
			continue
		}
		if !utf8.Valid(value) {
			return nil, invalidField(name, "query parameter %s is not valid UTF-8", name)
		}
		for one := range strings.SplitSeq(string(value), ",") {
			one = strings.TrimSpace(one)
			switch {
			case one == "":
				continue
			case strings.ContainsRune(one, 0):
				return nil, invalidField(name, "query parameter %s must not contain NUL", name)
			case len(found) == maxAny:
				return nil, invalidField(name, "query parameter %s has more than %d values", name, maxAny)
			}
			found = append(found, one)
		}
	}
	return found, nil
}

func (s *Server) handleListDeployments(rq request) error {
	q, err := rq.deploymentQuery()
	if err != nil {
		return err
	}
	view, err := rq.queryView(viewFull, viewSummary)
	if err != nil {
		return err
	}
	list := listing{
		scan: func(r storage.Reader, from string, visit storage.Visit) error {
			return storage.ListDeployments(r, q, from, visit)
		},
	}
	switch {
	case view == viewSummary:
		list.render, list.pages = s.summaries.append, summaryPages
	case rq.fills():
		list.scan = filledDeployments(q)
	}
	return rq.answerList(list)
}

// conditionNumbers lists the conditions by their numbers in the CRM protocol, which filters may
// use. No deployment has the first one.
var conditionNumbers = []model.DeploymentCondition{
	"UNKNOWN", model.DeploymentPending, model.DeploymentDeploying, model.DeploymentRunning, model.DeploymentDown, model.DeploymentDeleted,
}

// deploymentQuery reads the filters of the deployment list.
func (rq request) deploymentQuery() (storage.DeploymentQuery, error) {
	var q storage.DeploymentQuery
	var err error
	if q.Package, err = rq.queryName("package_name"); err != nil {
		return q, err
	}
	if q.Class, err = rq.queryName("class_key"); err != nil {
		return q, err
	}
	if q.Environment, err = rq.queryAlias("target_env", "target_cluster"); err != nil {
		return q, err
	}
	if q.Cluster, err = rq.queryName("cluster"); err != nil {
		return q, err
	}
	if q.NamePattern, _, err = rq.query("name_pattern"); err != nil {
		return q, err
	}
	condition, err := rq.queryAlias("condition", "status")
	if err != nil || condition == "" {
		return q, err
	}
	q.Condition = model.DeploymentCondition(strings.ToUpper(condition))
	if number, err := strconv.Atoi(condition); err == nil && number >= 0 && number < len(conditionNumbers) {
		q.Condition = conditionNumbers[number]
		return q, nil
	}
	if slices.Contains(conditionNumbers[1:], q.Condition) {
		return q, nil
	}
	return q, invalidField("condition",
		"query parameter condition must be PENDING, DEPLOYING, RUNNING, DOWN, DELETED or its number from 1 to 5, not %q", printable([]byte(condition)))
}

// queryAlias reads a parameter that has two names.
func (rq request) queryAlias(name, alias string) (string, error) {
	value, err := rq.queryName(name)
	if err != nil {
		return "", err
	}
	other, err := rq.queryName(alias)
	switch {
	case err != nil:
		return "", err
	case value == "":
		return other, nil
	case other != "" && other != value:
		return "", invalidField(name, "query parameters %s and %s differ", name, alias)
	}
	return value, nil
}
