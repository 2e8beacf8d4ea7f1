package workload

import (
	"errors"
	"io"
	"os/exec"
	"testing"
)

func TestBackendsThatDoNotStartAreAnError(t *testing.T) {
	cmd := exec.Command("false")
	if _, err := talkTo(cmd, cmd.Start); !errors.Is(err, io.EOF) {
		t.Fatalf("the end of the command was heard as %v", err)
	}
}
