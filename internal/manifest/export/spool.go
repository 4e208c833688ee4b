package export

import (
	"errors"
	"fmt"
	"os"
)

// maxInMemory is how many bytes of text a spool keeps in memory. Below that, no file is written, so a small export
// needs no temporary directory, which some containers lack.
const maxInMemory = 4 << 20

// spool holds text that is written once and then read in any order. It uses memory, and a temporary
// file once the text is large.
type spool struct {
	// memory holds the end of the text. The beginning is in file, and flushed is the length of that beginning.
	memory  []byte
	file    *os.File
	flushed int64
}

// append adds text and returns its offset.
func (s *spool) append(text []byte) (at int64, err error) {
	if len(s.memory) > 0 && len(s.memory)+len(text) > maxInMemory {
		if err := s.flush(); err != nil {
			return 0, err
		}
	}
	at = s.flushed + int64(len(s.memory))
	s.memory = append(s.memory, text...)
	return at, nil
}

func (s *spool) flush() error {
	if s.file == nil {
		file, err := os.CreateTemp("", "oprc-documents-*")
		if err != nil {
			return fmt.Errorf("write documents that do not fit in memory to a temporary file (see TMPDIR): %w", err)
		}
		s.file = file
	}
	if _, err := s.file.Write(s.memory); err != nil {
		return fmt.Errorf("write documents that do not fit in memory to a temporary file (see TMPDIR): %w", err)
	}
	s.flushed += int64(len(s.memory))
	s.memory = s.memory[:0]
	return nil
}

// read fills text with the bytes at an offset.
func (s *spool) read(text []byte, at int64) error {
	if at >= s.flushed {
		copy(text, s.memory[at-s.flushed:])
		return nil
	}
	if _, err := s.file.ReadAt(text, at); err != nil {
		return fmt.Errorf("read documents back: %w", err)
	}
	return nil
}

func (s *spool) close() error {
	s.memory = nil
	if s.file == nil {
		return nil
	}
	err := errors.Join(s.file.Close(), os.Remove(s.file.Name()))
	s.file = nil
	return err
}
