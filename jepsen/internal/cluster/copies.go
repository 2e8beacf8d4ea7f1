package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	wire "murder/jepsen/internal/net"
)

// copiesMax is how many copies have an address, in one run.
const copiesMax = 250

// Copy makes a machine with another address and a copy of the node's disk. It is not
// started. The original must be paused or down. `tune` is added to MURDER_TUNE.
func (c *Cluster) Copy(original *Node, tune string) (*Node, error) {
	number := len(c.Copies) + 1
	if number > copiesMax {
		return nil, fmt.Errorf("a run can have at most %d copies", copiesMax)
	}
	options := c.options
	// Otherwise it would find its original by the lock in the old directory.
	options.Tune = "other_machine=1," + tune + options.Tune
	n := &Node{
		ID: original.ID, Name: original.Name, Addr: wire.Addr{10, 77, 2, byte(number)},
		Dir:     filepath.Join(options.Dir, fmt.Sprintf("%s-copy%d", original.Name, number)),
		options: &options,
	}
	if err := c.install(n); err != nil {
		return nil, err
	}
	c.Copies = append(c.Copies, n)
	out, err := exec.Command("cp", "-aT", "--sparse=always", original.Data(), n.Data()).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("copy the data of %s: %w: %s", n.Name, err, out)
	}
	return n, nil
}

// Boot starts murderd and does not wait for it: a copy may never answer.
func (n *Node) Boot() error { return n.launch() }

// ExitStatus is that of a booted murderd that has ended by itself, and -1 after a signal.
func (n *Node) ExitStatus() int { return n.now().cmd.ProcessState.ExitCode() }

// Discard kills a copy and deletes its data. Its log stays.
func (n *Node) Discard() error {
	n.Kill()
	return os.RemoveAll(n.Data())
}
