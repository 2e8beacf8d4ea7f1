package cluster

import (
	"context"
	"os/exec"
	"testing"
)

// cancelOnOutput cancels a command as soon as it prints.
type cancelOnOutput struct {
	cancel func()
	text   string
}

func (c *cancelOnOutput) Write(p []byte) (int, error) {
	c.text += string(p)
	c.cancel()
	return len(p), nil
}

func TestNoChildOutlivesACancelledCommand(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	out := &cancelOnOutput{cancel: cancel}
	cmd := exec.Command("sh", "-c", "(echo started; sleep 60; echo survived) & wait")
	cmd.Stdout = out
	if err := runInGroup(ctx, cmd); err == nil || out.text != "started\n" {
		t.Errorf("error %v, output %q", err, out.text)
	}
}
