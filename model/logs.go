package model

import "time"

// Limits of one log response.
const (
	MaxLogPods      = 20
	MaxLogLines     = 2000
	DefaultLogLines = 200
)

// LogQuery selects lines from the logs of a deployment's pods.
type LogQuery struct {
	// Cluster is empty for all clusters.
	Cluster string
	// DataGrid selects the data grids, not the functions. Previous selects the containers that ran
	// before the last restart.
	DataGrid, Previous bool
	// Tail is how many of the newest lines of each pod are read; 0: DefaultLogLines.
	Tail int
	// After is Logs.Next of an earlier response, to get only newer lines.
	After string
}

// Logs are lines that the pods of a deployment wrote.
type Logs struct {
	// Lines are sorted by time.
	Lines []LogLine `json:"lines"`
	// Notes explain why the lines of a pod or a cluster are missing.
	Notes []string `json:"notes"`
	Next  string   `json:"next"`
}

// LogLine is one line of a pod's log. Time comes from the clock of the pod's machine.
type LogLine struct {
	Time    time.Time `json:"time"`
	Cluster string    `json:"cluster"`
	Pod     string    `json:"pod"`
	Text    string    `json:"text"`
}
