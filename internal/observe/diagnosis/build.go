package diagnosis

// Build identifies the running program.
type Build struct {
	Version string `json:"version"`
	// Revision is the commit of the source code, with + if there were uncommitted changes.
	Revision string `json:"revision"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
}
