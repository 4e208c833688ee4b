// Package changefeed writes and reads the changed objects of a deployment's sites. [Collect] writes a [Feed], on the leader,
// and a [Merge] gathers the changes of one site, on any node. The package knows no backups: package backup begins and ends
// the epochs with those, and stores the result of a merge. ../DESIGN.md has the reasons.
//
// What it promises: sites.json never claims more than the files have, and a merge fails rather than leave a change out.
package changefeed
