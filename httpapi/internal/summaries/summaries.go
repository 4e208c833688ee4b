// Package summaries caches the summaries of deployments for lists, trees and watch streams.
package summaries

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"sync"

	"github.com/oprc/oprc-pm/model"
)

// keptSummaries is the number of entries in one generation of a Cache, which holds two generations (young and
// old). It is somewhat more than the largest page of summaries.
const keptSummaries = 24_000

// Cache caches the summaries of deployments that lists and watch streams have returned. Building a summary
// decodes the whole document, and even among ten thousand deployments, few change between two requests for the list. A
// summary that goes unused while the cache fills twice is dropped.
type Cache struct {
	mu         sync.Mutex
	young, old map[[sha256.Size]byte][]byte
}

// SummaryOf returns the summary of a stored deployment, as JSON. The caller must not modify it.
func (c *Cache) SummaryOf(doc []byte) ([]byte, error) {
	sum := sha256.Sum256(doc)
	if summary := c.find(sum); summary != nil {
		return summary, nil
	}
	d, err := model.ParseDeployment(doc)
	if err != nil {
		return nil, fmt.Errorf("read deployment: %w", err)
	}
	summary, err := json.Marshal(d.Summary())
	if err == nil {
		c.keep(sum, summary)
	}
	return summary, err
}

func (c *Cache) find(sum [sha256.Size]byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if summary := c.young[sum]; summary != nil {
		return summary
	}
	summary := c.old[sum]
	if summary != nil {
		c.put(sum, summary)
	}
	return summary
}

func (c *Cache) keep(sum [sha256.Size]byte, summary []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.put(sum, summary)
}

// put adds a summary to the young generation. If that is full, it first becomes the old generation. The caller must
// hold mu.
func (c *Cache) put(sum [sha256.Size]byte, summary []byte) {
	if c.young == nil || len(c.young) >= keptSummaries {
		c.young, c.old = map[[sha256.Size]byte][]byte{}, c.young
	}
	c.young[sum] = summary
}
