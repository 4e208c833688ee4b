package catalogue

import (
	"slices"
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// ListPackages answers GET /api/v1/packages.
func ListPackages(rq web.Request) error {
	q, err := packageQuery(rq)
	if err != nil {
		return err
	}
	view, err := rq.QueryView(web.ViewFull, web.ViewSummary)
	if err != nil {
		return err
	}
	return rq.AnswerList(web.Listing{
		Scan: func(r storage.Reader, from string, visit storage.Visit) error {
			if view != web.ViewSummary {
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
func packageQuery(rq web.Request) (storage.PackageQuery, error) {
	var q storage.PackageQuery
	var err error
	if q.NamePattern, _, err = rq.Query("name_pattern"); err != nil {
		return q, err
	}
	search, _, err := rq.Query("search")
	if err != nil {
		return q, err
	}
	q.Words = strings.Fields(strings.ToLower(search))
	if q.DependsOn, err = rq.QueryName("depends_on"); err != nil {
		return q, err
	}
	disabled, given, err := rq.QueryBool("disabled")
	if err != nil {
		return q, err
	}
	if given {
		q.Disabled = &disabled
	}
	q.Tags, err = rq.QueryList("tags")
	return q, err
}

// ListDeployments answers GET /api/v1/deployments.
func ListDeployments(rq web.Request) error {
	q, err := deploymentQuery(rq)
	if err != nil {
		return err
	}
	view, err := rq.QueryView(web.ViewFull, web.ViewSummary)
	if err != nil {
		return err
	}
	list := web.Listing{
		Scan: func(r storage.Reader, from string, visit storage.Visit) error {
			return storage.ListDeployments(r, q, from, visit)
		},
	}
	switch {
	case view == web.ViewSummary:
		list.PageSizeFactor = summaryPages
		list.Render = func(dst, doc []byte) ([]byte, error) {
			summary, err := rq.Node.Summaries.SummaryOf(doc)
			return append(append(dst, web.ItemSeparator...), summary...), err
		}
	case wantsDerivedValues(rq):
		list.Scan = scanWithDerivedValues(q)
	}
	return rq.AnswerList(list)
}

// conditionNumbers lists the deployment conditions, indexed by their numbers in the CRM protocol. A list filter may
// give the number instead of the name. No deployment has the condition UNKNOWN.
var conditionNumbers = []model.DeploymentCondition{
	"UNKNOWN", model.DeploymentPending, model.DeploymentDeploying, model.DeploymentRunning, model.DeploymentDown, model.DeploymentDeleted,
}

// deploymentQuery reads the filters of the deployment list.
func deploymentQuery(rq web.Request) (storage.DeploymentQuery, error) {
	var q storage.DeploymentQuery
	var err error
	if q.Package, err = rq.QueryAlias("package_name", "package"); err != nil {
		return q, err
	}
	if q.Class, err = rq.QueryName("class_key"); err != nil {
		return q, err
	}
	if q.Environment, err = rq.QueryAlias("target_env", "target_cluster"); err != nil {
		return q, err
	}
	if q.Cluster, err = rq.QueryName("cluster"); err != nil {
		return q, err
	}
	if q.NamePattern, _, err = rq.Query("name_pattern"); err != nil {
		return q, err
	}
	condition, err := rq.QueryAlias("condition", "status")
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
	return q, web.InvalidField("condition",
		"query parameter condition must be PENDING, DEPLOYING, RUNNING, DOWN, DELETED or its number from 1 to 5, not %q", web.Printable([]byte(condition)))
}

// summaryPages is the factor by which a page of summaries may have more items than a page of full documents. A summary
// is about a tenth of the size of a document.
const summaryPages = 20

// ListRuntimeStates answers GET /api/v1/runtime-states.
func ListRuntimeStates(rq web.Request) error {
	return rq.AnswerList(web.Listing{
		Scan: func(r storage.Reader, from string, visit storage.Visit) error {
			return storage.ListRuntimeStates(r, from, visit)
		},
	})
}
