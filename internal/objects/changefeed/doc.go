// Package changefeed writes and reads the changed objects of a deployment's sites. [Collect] writes a [Feed], on the
// leader, and a [Merge] gathers the changes of one site, on any node. This package knows nothing about backups. Package
// backup begins and ends the epochs (the unbroken write histories of a volume), which needs backups, and stores the
// result of a merge. ../DESIGN.md has the reasons.
//
// Guarantees: sites.json never claims more changes than the files contain, and a merge fails rather than leave a change
// out.
package changefeed
