// Package bench is the load harness. It puts load on a running control plane, or on one that it
// starts itself, and reports how fast the responses came, whether they were correct, and what they
// cost.
//
// It sees only what a client sees: HTTP, the servers' metrics and the files in /proc. So its
// figures apply to any client and any version. It never imports code that runs inside a node.
//
// Absolute figures say more about the machine than about the program, so the package is built to
// measure ratios. One run measures several subjects in alternating turns (A B A B …) and compares
// them turn by turn. The subject "etcd" is a real etcd of the same size with the same documents.
// "plain" is the machine's HTTP limit: a server that returns the same bytes and headers from
// memory. "fsync" is its disk limit: groups of records, written and synced.
//
// If a load did nothing or got a wrong answer, the result is a failure, not a figure.
//
// An experiment is a type of options that implements Experiment. The rest is shared: Trial starts
// and stops servers and collects the report, plane holds the packages, and takeTurns measures
// recorders. A recorder's during adds what goes on meanwhile. snapshotload.go is a good example.
// Orchestration adds simulated clusters, and etcdPlane gives etcd the loads of a plane.
//
// The experiments here have commands of their own. Package suite, below this one, has the project's
// goals and the experiments that only it runs. A report holds those goals as data (see Goal).
//
// Goroutines: a turn runs one per client and waits for all of them. A Process has one that waits
// for the child. An experiment has one for each stream that it watches, and one for its work
// alongside the load. None outlives the call that started it.
package bench
