package etcd

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A deployment from a legacy package manager is adopted together with its units: before the
// dispatcher of a leader run starts, or later in a single command. What the units run is not known
// here. They stand in for the first units that the dispatcher plans.

// unitsLeft holds the ids of the units to adopt, by deployment and cluster.
type unitsLeft map[string]map[string]string

func (l unitsLeft) add(key, id string) {
	deployment, cluster := splitMapping(key)
	if l[deployment] == nil {
		l[deployment] = map[string]string{}
	}
	l[deployment][cluster] = id
}

// findUnits finds the units to adopt: those with a mapping but no record, and those that an earlier
// release recorded without noting what they stand in for. refused holds the mappings that are not
// valid unit ids.
func findUnits(r storage.Reader, mappings map[string]mapping) (left unitsLeft, refused map[string]error, err error) {
	left, refused = unitsLeft{}, map[string]error{}
	err = storage.ScanPrefix(r, []byte(storage.UnitPrefix), func(key, value []byte) (bool, error) {
		if !model.MayBeAdopted(value) {
			return true, nil
		}
		u, err := model.ParseUnit(value)
		if nameless(u) {
			left.add(mappingOf(key), u.ID)
		}
		return true, err
	})
	for key, m := range mappings {
		if m.gone || err != nil {
			continue
		}
		if _, cluster := splitMapping(key); !storableUnit(cluster, m.id) {
			refused[key] = fmt.Errorf("%.40q in cluster %q is not a valid unit id", m.id, cluster)
			continue
		}
		var known bool
		if known, err = recorded(r, key, m.id); !known {
			left.add(key, m.id)
		}
	}
	return left, refused, err
}

// nameless reports whether a unit was recorded by a release that had no Adoption field.
func nameless(u model.UnitStatus) bool {
	return u.Adoption == "" && u.StandsFor == "" && u.CRMID == u.ID && u.HasAdoptedMessage() && u.Phase != model.UnitDeleting
}

// maxUnitID is longer than the ids of any package manager.
const maxUnitID = 253

func storableUnit(cluster, id string) bool {
	return id != "" && cluster != "" && len(id) <= maxUnitID && !strings.ContainsAny(id+cluster, "/\x00")
}

// takeOverCommand builds the command that adopts a deployment and its remaining units. r is the
// state that the command will run on.
func takeOverCommand(r storage.Reader, d model.Deployment, ids map[string]string, now time.Time) (c storage.TakeOver, err error) {
	stored, err := r.Get(storage.DeploymentKey(d.Key))
	if err != nil {
		return c, err
	}
	generation := uint64(1)
	if stored != nil {
		stamp, err := storage.ReadStamp(stored)
		if err != nil {
			return c, err
		}
		generation = stamp.Generation
	}
	put, err := storage.NewPutDeployment(d, storage.Upsert, 0)
	if err != nil {
		return c, err
	}
	if _, user, err := storage.SplitDocument(stored); stored != nil && (err != nil || !bytes.Equal(user, put.Document)) {
		generation++
	}
	c = storage.TakeOver{Deployment: put, Units: storage.RecordUnitStatus{Deployment: put.Key, Generation: generation}}
	for _, cluster := range slices.Sorted(maps.Keys(ids)) {
		if err := takeOverUnit(r, &c.Units, cluster, ids[cluster], now); err != nil {
			return c, err
		}
	}
	if len(ids) > 0 {
		c.Units.Observed = &model.DeploymentObserved{Condition: model.DeploymentRunning, PlacedOn: placesOf(d, ids)}
		c.Units.Events = []model.Event{{
			At: now, Type: model.EventNormal, Kind: model.EventAboutDeployment, Name: put.Key, Reason: "TakenOver",
			Message: model.Counted(len(ids), "unit") + " of an earlier package manager: " + model.NameList(slices.Sorted(maps.Values(ids))),
		}}
	}
	return c, nil
}

// takeOverUnit records a unit. If another unit already has its place, that unit is held: the legacy
// package manager created the new one there and forgot the old one.
func takeOverUnit(r storage.Reader, c *storage.RecordUnitStatus, cluster, id string, now time.Time) error {
	present, err := unitsAt(r, mappingKey(c.Deployment, cluster))
	if err != nil {
		return err
	}
	taken := model.UnitStatus{
		ID: id, DeploymentKey: c.Deployment, Cluster: cluster, Generation: c.Generation, Phase: model.UnitRunning, LastTransitionTime: now,
		UnitCall: model.UnitCall{CRMID: id, Message: model.AdoptedMessage},
	}
	for _, u := range present {
		switch {
		case u.ID == id:
			taken = u
		case u.CRMID == "":
			// A unit that no CRM can have received is dropped. For any other, the dispatcher makes
			// sure that it does not exist.
			silent, err := neverAnswered(r, cluster)
			if err != nil {
				return err
			}
			if silent {
				c.Remove = append(c.Remove, storage.UnitRef{Cluster: cluster, Unit: u.ID})
			}
		case u.Phase != model.UnitDeleting:
			u.Adoption, u.Reason, u.Part, u.Function = model.AdoptionHeld, "", "", ""
			u.Message = "an earlier package manager put " + id + " in its place; it stays until its deployment is deleted"
			c.Put = append(c.Put, u)
		}
	}
	taken.Adoption = model.AdoptionOpen
	c.Put = append(c.Put, taken)
	return nil
}

// neverAnswered reports whether a cluster's CRM has never answered a call.
func neverAnswered(r storage.Reader, cluster string) (bool, error) {
	document, err := r.Get(storage.ClusterHealthKey(cluster))
	if document == nil {
		return err == nil, err
	}
	health, err := model.ParseClusterHealth(document)
	return err == nil && health.LastSeen.IsZero(), err
}

// placesOf returns the places of the units, with their data grid nodes. This keeps the units'
// content stable while their clusters are registered one by one.
func placesOf(d model.Deployment, ids map[string]string) []model.PlacedCluster {
	var places []model.PlacedCluster
	for _, cluster := range d.TargetEnvs {
		if _, there := ids[cluster]; !there {
			continue
		}
		place := model.PlacedCluster{Cluster: cluster}
		if d.ODGM != nil {
			place.NodeIDs = d.ODGM.EnvNodeIDs[cluster]
		}
		places = append(places, place)
	}
	return places
}

// dropCopiedFunctions removes the functions that the legacy package manager copied into a
// deployment, because they would hide every later change to the package. Functions that differ from
// the package's are kept, because they are what is running.
func dropCopiedFunctions(r storage.Reader, d *model.Deployment) error {
	document, err := r.Get(storage.PackageKey(d.PackageName))
	if err != nil || document == nil || len(d.Functions) == 0 {
		return err
	}
	p, err := model.ParsePackage(document)
	if err != nil {
		return err
	}
	if d.CopiesFunctions(&p) {
		d.Functions = []model.FunctionDeploymentSpec{}
	}
	return nil
}

// The legacy package manager may still be running alongside the first nodes. It writes a document,
// then creates the units, then writes their mappings. So while units are missing, a document is
// left alone for the settling period, and for a while longer it does not keep nodes from becoming
// ready.
const (
	settling  = time.Minute
	tolerated = settling + 30*time.Second
)

// settledDocument reports whether every unit of a document either has a mapping or will never get
// one.
func settledDocument(d model.Deployment, doc legacyDoc, mappings map[string]mapping, now time.Time) bool {
	mapped := func(cluster string) bool {
		m, there := mappings[mappingKey(d.Key, cluster)]
		return there && !m.gone
	}
	all := len(d.TargetEnvs) > 0 && !slices.ContainsFunc(d.TargetEnvs, func(cluster string) bool { return !mapped(cluster) })
	return all || !doc.writtenWithin(settling, now)
}
