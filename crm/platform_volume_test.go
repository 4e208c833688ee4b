package crm

import (
	"errors"
	"testing"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// Fault: A class with a module returns to a site whose claim has more partitions than the class would open.
// Expected: The deploy call names the layout. It asks the agent for no module, and writes nothing.
func TestAnotherLayoutComesBeforeTheModules(t *testing.T) {
	t.Parallel()
	withOneLeader(t, quickCRM, 0, func(s *site) {
		client, _ := s.leader.Client("edge")
		c := client.(*platformClient)
		unit := cartUnit("oci://modules/cart")
		unit.Volume = &model.UnitVolume{Claim: "cart", Path: "/data", Collections: []string{"shop.Cart"}, Partitions: 2}
		_, err := c.namespace.EnsureClaim(s.t.Context(), &unit, c.namespace.FindClaim(s.t.Context(), "cart"))
		s.must(err)
		s.must(c.MarkClaim(s.t.Context(), Origin{}, *unit.Volume))
		s.written()
		c.site, c.sites = &tunnel.Site{}, &SiteAccess{StoredModuleID: func(url string) string {
			s.t.Errorf("the call wanted to fetch %s", url)
			return ""
		}}

		unit.Volume.Partitions = 1
		_, err = c.Deploy(s.t.Context(), Origin{CheckClaimLayout: true}, unit)

		if writes := s.written(); !errors.Is(err, kube.ErrLayoutMismatch) || len(writes) > 0 {
			s.t.Errorf("got %v and the writes %q, want another layout and no write", err, writes)
		}
	})
}
