package datadir

import "errors"

// Members returns the server ids in the newest configuration of the snapshots and the log. It changes
// no file, so a node can still refuse to start. The stores must not be open.
func (d *Dir) Members() (ids []string, err error) {
	c := &checker{Dir: d, report: &CheckReport{}}
	names, err := pathsBelow(d.File(SnapsDir))
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		var meta storedSnapshot
		if _, err := ReadJSON(d.File(SnapsDir, name, "meta.json"), &meta); err != nil {
			return nil, err
		}
		if meta.Index > c.report.LastIndex {
			c.report.LastIndex, c.report.Configuration = meta.Index, peersOf(meta.Configuration.Servers)
		}
	}
	log, closeLog, err := d.openLog()
	if err != nil {
		return nil, err
	}
	err = c.readLog(&sealedLog{inner: log, file: d.File(d.LogName()), disk: &diskWatch{}})
	for _, peer := range c.report.Configuration {
		ids = append(ids, peer.ID)
	}
	return ids, errors.Join(err, closeLog())
}
