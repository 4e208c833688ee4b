package datadir_test

import (
	"os"
	"testing"

	"github.com/oprc/oprc-pm/internal/dev/testleak"
)

func TestMain(m *testing.M) { os.Exit(testleak.Run(m)) }
