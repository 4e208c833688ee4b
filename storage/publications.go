package storage

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// PublicationsPrefix is the prefix of the records of publications. They are never announced to watchers.
const PublicationsPrefix = "publications/"

// PublicationsKey is the key of a deployment's Publications. It is removed with the deployment.
func PublicationsKey(deployment string) []byte { return []byte(PublicationsPrefix + deployment) }

// Publications is the record of all publications of a deployment.
type Publications struct {
	// Stamp rises with each change. It is at least the time in milliseconds, because volumes remember it for longer
	// than the deployment or the control plane may last.
	Stamp int64 `json:"stamp"`
	// All are sorted by name.
	All []Publication `json:"all,omitempty"`
	// Imports has, by cluster, the end of the last import that has overwritten objects, in milliseconds since 1970.
	Imports map[string]int64 `json:"imports,omitempty"`

	// stored is the record as it was read.
	stored []byte
}

// Publication describes a file that is at the destinations of backups.
type Publication struct {
	model.Publication
	// Stamp is that of the change which made this version. Sum is the SHA-256 of its compressed file.
	Stamp int64  `json:"stamp"`
	Sum   string `json:"sum"`
	// Shares has the stamps of the earlier publications that have some id in common with this one.
	Shares []int64 `json:"shares,omitempty"`
	// Restored is Restored.ID at that change. So a version that comes back with a backup of the state is not delivered.
	Restored string `json:"restored,omitempty"`
	// FormerSelectors are those of earlier versions that match sites which this one leaves out. So a trial may outlast
	// the kept versions. A node of release 0.14 drops it.
	FormerSelectors []string `json:"former_selectors,omitempty"`
	// Versions is for Kept.
	Versions []PublishedVersion `json:"versions,omitempty"`
}

// PublishedVersion is a version whose file is kept.
type PublishedVersion struct {
	model.PublicationVersion
	Stamp int64  `json:"stamp"`
	Sum   string `json:"sum"`
	// Zeros counts each entry's numbers that are zero or negative, if there are any. Its keys are the
	// CRC-32 of the names, which bounds the record. It is set when the next version is published.
	Zeros map[uint32]int `json:"zeros,omitempty"`
}

// Kept returns a copy of the kept versions. The present one is the last.
func (p *Publication) Kept() []PublishedVersion {
	if len(p.Versions) > 0 {
		return slices.Clone(p.Versions)
	}
	own := model.PublicationVersion{Version: p.Version, Objects: p.Objects, Selector: p.Selector, PublishedAt: p.PublishedAt}
	return []PublishedVersion{{PublicationVersion: own, Stamp: p.Stamp, Sum: p.Sum}}
}

// History is Kept for viewers.
func (p *Publication) History() (all []model.PublicationVersion) {
	for _, v := range p.Kept() {
		all = append(all, v.PublicationVersion)
	}
	return all
}

// At returns a publication that names the file of one version.
func (p *Publication) At(v PublishedVersion) *Publication {
	return &Publication{Publication: model.Publication{Name: p.Name}, Stamp: v.Stamp, Sum: v.Sum}
}

// ReadPublications returns a record, or the zero value.
func ReadPublications(r Reader, deployment string) (record Publications, _ error) {
	value, err := r.Get(PublicationsKey(deployment))
	if err != nil || value == nil {
		return record, err
	}
	if err := json.Unmarshal(value, &record); err != nil {
		return record, fmt.Errorf("read the publications of %s: %w", deployment, err)
	}
	record.stored = bytes.Clone(value)
	return record, nil
}

// PutPublications replaces the record of a deployment that exists. It is rejected with conflict unless the present
// record equals Before.
type PutPublications struct {
	Deployment       string
	Before, Document []byte
	// Events are stored with the change.
	Events []EncodedEvent
}

func (PutPublications) command() {}

// Put returns the command that stores a record which was read and then changed.
func (p *Publications) Put(deployment string, events ...model.Event) (c PutPublications, err error) {
	c = PutPublications{Deployment: deployment, Before: p.stored}
	if c.Document, err = json.Marshal(p); err == nil {
		c.Events, err = EncodeEvents(events)
	}
	return c, err
}
