package model

// RecordQuery selects deployment records of CRMs; empty fields select all.
type RecordQuery struct {
	// Cluster restricts the query to one cluster.
	Cluster string
	Package string
	// Class is a class key, or PACKAGE.CLASS as CRMs write it.
	Class string
	// Environment is a CRM's own name for its environment, or a cluster's name.
	Environment string
	// Status is a record's condition or phase, case-insensitive.
	Status string
	// First, if positive, is how many records from the start of the list are needed. The clusters that come after those
	// records need not be asked.
	First int
}

// RecordList holds the records of the CRMs that responded, sorted by cluster and id, and lists the
// clusters that did not respond.
type RecordList struct {
	Records []DeploymentRecord
	Failed  []ClusterFailure
}

// Error codes for requests that need a response from a cluster's CRM and don't get a usable one.
const (
	// CodeClusterFailed: the CRM responded, but not with what was requested.
	CodeClusterFailed Code = "cluster_failed"
	// CodeClusterUnavailable: the CRM cannot be reached.
	CodeClusterUnavailable Code = "cluster_unavailable"
	// CodeClusterTimeout: the CRM did not respond in time.
	CodeClusterTimeout Code = "cluster_timeout"
)

// ClusterFailure reports that a query to a cluster's CRM failed.
type ClusterFailure struct {
	Cluster string
	// Code is one of the three codes above. Class is the kind of failure, for programs: retryable,
	// terminal and so on.
	Code  Code
	Class string
	// Message is for people.
	Message string
	// Err is the cause, for the log; may be nil.
	Err error
}

func (e *ClusterFailure) Error() string {
	text := "cluster " + e.Cluster + ": " + e.Message
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	return text
}

// Unwrap returns the error that a client may see; see CodeOf.
func (e *ClusterFailure) Unwrap() error {
	return &Error{Code: e.Code, Message: "cluster " + e.Cluster + ": " + e.Message, Err: e.Err}
}
