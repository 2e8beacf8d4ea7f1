package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"murder/jepsen/internal/gen"
)

// Origin makes a cluster as an operator would (init, token create, join), waits
// until every group has its replicas, and stops it: what its nodes have on disk
// is what runs begin with. That takes a while, so it is done once for each
// `dir`. Nothing is broken there: no mutant, no shim.
func Origin(ctx context.Context, options Options, dir string) error {
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	options.Dir, options.Shim, options.Env = dir+".new", "", nil
	options.Origin, options.Spares, options.Tune = "", 0, ""
	options.SickShim, options.OwnDisks, options.Bucket = "", false, false
	c, err := New(options, gen.NewSeed(0))
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.found(ctx); err != nil {
		return err
	}
	for _, n := range c.Members() {
		// A run's own logs may begin later: who is behind is brought up by a copy.
		if err := n.DumpLog(ctx, filepath.Join(n.Dir, "log-before.jsonl")); err != nil {
			return err
		}
		if err := n.Stop(); err != nil {
			return err
		}
	}
	return os.Rename(options.Dir, dir)
}

// found starts nodes that know nothing and makes a cluster of them.
func (c *Cluster) found(ctx context.Context) error {
	for i, n := range c.Members() {
		if err := n.Start(ctx); err != nil {
			return err
		}
		if err := c.admit(ctx, n, i == 0); err != nil {
			return err
		}
	}
	return c.awaitIdle(ctx)
}

// inherit gives each node the data of its namesake in the origin.
func (c *Cluster) inherit() error {
	sparse := "--sparse=always"
	if c.options.OwnDisks {
		sparse = "--sparse=never" // keeps the space that the node has reserved
	}
	for _, n := range c.Members() {
		from := filepath.Join(c.options.Origin, n.Name, "data")
		out, err := exec.Command("cp", "-aT", sparse, from, n.Data()).CombinedOutput()
		if err != nil {
			return fmt.Errorf("copy the data of %s: %w: %s", n.Name, err, out)
		}
		// Otherwise each node would first wait for its original.
		if err := os.RemoveAll(filepath.Join(n.Data(), "home")); err != nil {
			return err
		}
	}
	return nil
}
