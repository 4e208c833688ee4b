package objectbackups

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// sharedFiles returns the files with the small reads, the oldest first.
func (c *chain) sharedFiles() []string {
	files, err := filepath.Glob(filepath.Join(c.Destinations[0].Directory, "changes/till/default/*/*Z-????????.jsonl.gz"))
	c.must(err)
	return files
}

// Expected: A merge to an early time leaves the files of the following hour and a half alone.
func TestAMergeReadsNoFileLongAfterItsTime(t *testing.T) {
	inChain(t, 1, 3, "24h", func(c *chain) {
		c.sellFor(8)
		until := time.Now()
		c.sellFor(90)
		c.depose()
		c.leaders.Wait()
		c.opened.Store(0)
		for _, s := range c.judgeMerge("s0", until) {
			if until.Sub(s.at) > time.Minute {
				c.Errorf("the merge lacks %v", s)
			}
		}
		if got, files := c.opened.Load(), len(c.sharedFiles()); got > 30 || files < 90 {
			c.Errorf("got %d reads with %d files of changes, want at most 30", got, files)
		}
	})
}

// Fault: The clock of a leader is a day slow, and names some files so.
// Expected: The merge has all sales.
func TestASlowClockHidesNoFile(t *testing.T) {
	inChain(t, 1, 3, "24h", func(c *chain) {
		c.sellFor(10)
		c.pass(3 * time.Minute)
		for _, file := range c.sharedFiles()[2:6] {
			early := filepath.Join(filepath.Dir(file), "../1999-12-31", "19991231"+filepath.Base(file)[8:])
			c.must(os.MkdirAll(filepath.Dir(early), 0o700))
			c.must(os.Rename(file, early))
		}
		if lacks := c.judgeMerge("s0", time.Now()); len(lacks) > 0 || !c.list("s0")[0].Merged {
			c.Errorf("the merge lacks %v", lacks)
		}
	})
}
