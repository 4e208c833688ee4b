package fleet

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// JoinCluster registers a cluster if it is new, and issues a token for its agent. The cluster's current agent or direct
// connection stays in use until an agent connects with the new token.
func JoinCluster(rq web.Request, name string) error {
	var body joinBody
	dryRun, _, err := rq.QueryBool("dry_run")
	if err := cmp.Or(err, rq.DecodeOptionalBody(&body)); err != nil {
		return err
	}
	asked := body.request()
	c, namespace, err := joinedCluster(rq, name, asked)
	if err != nil {
		return err
	}
	restores, err := planRestores(rq, c, asked)
	if err != nil {
		return err
	}
	cfg := rq.Node.LiveConfig.Load()
	ticket := model.JoinTicket{Namespace: namespace, URL: cmp.Or(cfg.Agents.URL, cfg.PublicURL), Image: cfg.Agents.Image, Restores: restores}
	ticket.KeepsFreeze = asked.Window != "" && model.WindowOf(c.Window).IsFrozen() && !model.WindowOf(asked.Window).IsFrozen()
	if rq.Node.Sites != nil {
		ticket.Authorities = rq.Node.Sites.Authorities()
	}
	_, err = rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		effects, err := plans.EffectsOf(r, c)
		if err != nil {
			return err
		}
		ticket.Effects = &effects
		site, err := storage.ReadSite(r, name)
		ticket.EndsWaitingToken, ticket.HasConsented = site.NextToken != "", site.Kubectl
		if site.KubectlAsked { // an operator may have changed the document
			ticket.Namespace = cmp.Or(asked.Namespace, site.Namespace, namespace)
		}
		if (asked.Kubectl || site.KubectlAsked) && isBelowAdmin(rq) {
			return model.Errorf(model.CodeForbidden, "only an admin may join a site that consents to kubectl, because its agent receives the admins' Secrets")
		}
		if err != nil || c.ResourceVersion != 0 {
			return err
		}
		return refuseSecondName(r, name)
	})
	if err == nil && !dryRun {
		ticket.Token, err = issueToken(rq, c, asked, ticket)
	}
	rq.Ctx.Response.Header.Set(fasthttp.HeaderCacheControl, "no-store")
	return rq.AnswerResult(ticket, err)
}

// isBelowAdmin reports whether roles are enforced and the caller is not an admin of all projects.
func isBelowAdmin(rq web.Request) bool {
	return web.AuthMode(rq) == config.AuthEnforce && !web.CallerOf(rq.Ctx).Rights.Has(access.Kubernetes, access.Write)
}

// joinedCluster returns the cluster document that JoinCluster stores, and the Kubernetes namespace for the cluster's
// agent.
func joinedCluster(rq web.Request, name string, asked model.JoinRequest) (c model.Cluster, namespace string, _ error) {
	c, found, err := storedCluster(rq, name)
	if namespace = asked.Namespace; namespace == "" && c.Kubernetes != nil {
		namespace = c.Kubernetes.Namespace
	}
	switch {
	case err != nil:
		return c, "", err
	case rq.Node.IsClusterConfigured != nil && rq.Node.IsClusterConfigured(name):
		return c, "", model.Errorf(model.CodeConflict, "the nodes' settings connect cluster %s directly: remove it from them, and join it then; its units keep running", name)
	case c.Protocol == model.ProtocolHTTP && !c.Detects(model.DetectedProtocol):
		return c, "", model.Errorf(model.CodeConflict, "the CRM of cluster %s speaks HTTP; an agent needs the platform's CRM, which speaks gRPC", name)
	case namespace == "":
		return c, "", web.InvalidField("namespace", "the namespace of the CRM is not known yet: give it with --namespace")
	}
	labels := map[string]string{}
	maps.Copy(labels, c.Labels)
	maps.Copy(labels, asked.Labels)
	c.Name, c.Labels = name, labels
	for _, environment := range asked.Environments[:min(len(asked.Environments), model.MaxEntries+1)] {
		if !slices.Contains(c.Environments, environment) {
			c.Environments = append(c.Environments, environment)
		}
	}
	if asked.Protected {
		c.Protected = new(true)
	}
	site := c
	site.Window = cmp.Or(asked.Window, c.Window)
	site.UseAgent(namespace)
	site.SetDefaults()
	if problems := site.Validate(); len(problems) > 0 {
		return c, "", web.InvalidField(problems[0].Path, "%s", problems[0])
	}
	switch {
	case !found:
		c = site
	case !model.WindowOf(c.Window).IsFrozen(): // users repeat a join, with its flags, to upgrade the agent
		site.KeepWindow(c)
		c.Window, c.PreviousWindow = site.Window, site.PreviousWindow
	}
	return c, namespace, nil
}

// refuseSecondName refuses a new cluster whose name differs from an existing site's name only in case, or in the use of
// ".", "_" and "-". Both would get the same Kubernetes names, so the new agent's manifests would replace the existing
// agent.
func refuseSecondName(r storage.Reader, name string) error {
	sites, err := storage.SiteNames(r)
	dashes := strings.NewReplacer(".", "-", "_", "-")
	for _, site := range sites {
		if !strings.EqualFold(dashes.Replace(site), dashes.Replace(name)) {
			continue
		}
		if document, err := r.Get(storage.ClusterKey(site)); document != nil || err != nil {
			return cmp.Or[error](err, model.Errorf(model.CodeConflict, "the site %s exists, and the agent of %s would replace its agent: join %[1]s, or choose a name that differs more", site, name))
		}
	}
	return err
}

func issueToken(rq web.Request, c model.Cluster, asked model.JoinRequest, ticket model.JoinTicket) (string, error) {
	mode := storage.Update
	if c.ResourceVersion == 0 {
		mode = storage.Create
	}
	put, err := storage.NewPutCluster(c, mode, c.ResourceVersion)
	if err != nil {
		return "", err
	}
	token, err := identity.NewToken(identity.NewID())
	if err != nil {
		return "", err
	}
	res, err := rq.Apply(put, "")
	if err != nil {
		return "", err
	}
	plans.RecordFreeze(rq, c.Name, *ticket.Effects, res)
	return token, changeSite(rq, c.Name, func(site *storage.Site) bool {
		site.NextToken, site.Replace, site.NextByOperator = identity.HashOf([]byte(token)).String(), asked.Replace, isBelowAdmin(rq)
		site.NextRestore = keysToRestore(ticket)
		site.KubectlAsked = site.KubectlAsked || asked.Kubectl
		return true
	})
}

// RevokeAgent invalidates the tokens of a cluster's agent, which also closes its tunnel. The units keep running.
func RevokeAgent(rq web.Request, name string) error {
	if _, found, err := storedCluster(rq, name); err != nil || !found {
		return cmp.Or(err, web.ClusterMissing(name))
	}
	rq.Ctx.SetStatusCode(fasthttp.StatusNoContent)
	return changeSite(rq, name, func(site *storage.Site) bool {
		had := site.Token != "" || site.NextToken != ""
		site.Token, site.NextToken, site.Tunnel = "", "", ""
		return had
	})
}

// changeSite reads a site's record, calls change, and stores the record if change returns true. It retries after a
// conflict, because the record also changes each time the agent connects.
func changeSite(rq web.Request, name string, change func(*storage.Site) bool) error {
	for attempt := 1; ; attempt++ {
		site, err := web.Query(rq, func(r storage.Reader) (storage.Site, error) { return storage.ReadSite(r, name) })
		if err != nil || !change(&site) {
			return err
		}
		put, err := storage.NewPutSite(name, site)
		if err != nil {
			return err
		}
		res, err := rq.Apply(put, "")
		if res.Code != model.CodeFailedPrecondition || attempt == web.MaxUpdateAttempts {
			rq.Node.WaitForWriteInClusterView(res.Index)
			return err
		}
	}
}
