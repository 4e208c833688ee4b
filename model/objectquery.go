package model

import "time"

// Limits of the requests for objects.
const (
	// MaxObjectsPerRequest limits a page of a listing, and a batch of an import.
	MaxObjectsPerRequest = 1000
	// MaxObjectsTime is how long a node works on a page, an object or a batch. It is long because a
	// data grid reads the whole rest of a shard for each page.
	MaxObjectsTime = 2 * time.Minute
)

// ContentTypeObjects is the media type of objects in JSON Lines.
const ContentTypeObjects = "application/x-ndjson"

// ObjectQuery asks for a page of a deployment's objects. The zero value asks for the first page of all.
type ObjectQuery struct {
	// Cluster chooses among the clusters that hold a partition.
	Cluster string
	// Prefix is the start of the ids, in any case.
	Prefix string
	// Collection and Partition limit the listing, if they are set.
	Collection string
	Partition  *uint32
	// Limit is the size of the page; 0 means 100.
	Limit int
	// Cursor is that of the previous page. The other members must stay the same.
	Cursor string
}

// ObjectRef names one object of a deployment.
type ObjectRef struct {
	// Cluster chooses among the clusters that hold the partition.
	Cluster string
	// Collection is empty for the first collection.
	Collection string
	Partition  uint32
	ID         string
}
