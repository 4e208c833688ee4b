package fsm

import (
	"encoding/binary"

	"github.com/oprc/oprc-pm/storage"
)

// commitKind returns the kind of a CommitRestore. It depends on the backup's format, so that a release which cannot
// read the backup does not know the command either.
func commitKind(format int) kind {
	switch {
	case format >= storage.DefaultsFormat:
		return kindCommitDefaultsRestore
	case format >= storage.PublicationsFormat:
		return kindCommitPublicationsRestore
	case format >= storage.OlderEventsFormat:
		return kindCommitOlderEventsRestore
	case format >= storage.PinnedClassFormat:
		return kindCommitPinnedRestore
	case format >= storage.SitesFormat:
		return kindCommitSitesRestore
	case format >= storage.ProjectsFormat:
		return kindCommitProjectsRestore
	case format != 0:
		return kindCommitNewerRestore
	}
	return kindCommitRestore
}

func appendCommit(b []byte, c storage.CommitRestore) []byte {
	b = binary.AppendUvarint(b, uint64(c.Parts))
	b = appendBool(append(b, c.Sha256[:]...), c.Force)
	b = binary.AppendUvarint(b, c.MinIndex)
	if c.Format == 0 {
		return b
	}
	return appendBool(binary.AppendUvarint(b, uint64(c.Format)), c.Access)
}

// commit decodes what appendCommit encoded.
func (d *decoder) commit(k kind, id string) storage.CommitRestore {
	c := storage.CommitRestore{ID: id, Parts: d.uint32(), Sha256: [32]byte(d.bytes(32)), Force: d.bool(), MinIndex: d.uvarint()}
	if k != kindCommitRestore {
		c.Format, c.Access = int(d.uint32()), d.bool()
		if c.Format == 0 { // such a restore is always written as kindCommitRestore
			d.fail(errMalformed)
		}
	}
	return c
}
