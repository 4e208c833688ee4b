package fsm

import (
	"encoding/binary"

	"github.com/oprc/oprc-pm/storage"
)

// appendRestore is appendCommand for the commands of a restore.
func appendRestore(b []byte, command storage.Command) (k kind, key string, _ []byte) {
	switch c := command.(type) {
	case storage.StageRestore:
		b = binary.AppendUvarint(b, uint64(c.Part))
		return kindStageRestore, c.ID, appendText(b, c.Data)
	case storage.CommitRestore:
		b = binary.AppendUvarint(b, uint64(c.Parts))
		b = appendBool(append(b, c.Sha256[:]...), c.Force)
		b = binary.AppendUvarint(b, c.MinIndex)
		if c.Format == 0 {
			return kindCommitRestore, c.ID, b
		}
		k = kindCommitNewerRestore
		if c.Format >= storage.ProjectsFormat {
			k = kindCommitProjectsRestore
		}
		if c.Format >= storage.SitesFormat {
			k = kindCommitSitesRestore
		}
		if c.Format >= storage.PinnedClassFormat {
			k = kindCommitPinnedRestore
		}
		if c.Format >= storage.OlderEventsFormat {
			k = kindCommitOlderEventsRestore
		}
		if c.Format >= storage.PublicationsFormat {
			k = kindCommitPublicationsRestore
		}
		if c.Format >= storage.DefaultsFormat {
			k = kindCommitDefaultsRestore
		}
		return k, c.ID, appendBool(binary.AppendUvarint(b, uint64(c.Format)), c.Access)
	case storage.AbortRestore:
		return kindAbortRestore, c.ID, b
	default:
		return 0, "", b
	}
}

// restore decodes what appendRestore encoded.
func (d *decoder) restore(k kind, id string) storage.Command {
	switch k {
	case kindStageRestore:
		return storage.StageRestore{ID: id, Part: d.uint32(), Data: d.text()}
	case kindCommitRestore, kindCommitNewerRestore, kindCommitProjectsRestore, kindCommitSitesRestore, kindCommitPinnedRestore, kindCommitOlderEventsRestore,
		kindCommitPublicationsRestore, kindCommitDefaultsRestore:
		c := storage.CommitRestore{ID: id, Parts: d.uint32(), Sha256: [32]byte(d.bytes(32)), Force: d.bool(), MinIndex: d.uvarint()}
		if k != kindCommitRestore {
			c.Format, c.Access = int(d.uint32()), d.bool()
			if c.Format == 0 { // such a restore is always written as kindCommitRestore
				d.fail(errMalformed)
			}
		}
		return c
	default:
		return storage.AbortRestore{ID: id}
	}
}
