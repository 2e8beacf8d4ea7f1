package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// A replica that is brought up by another one cannot tell the log of the time before,
// and one that has gone tells nothing. So logs are dumped while a run goes on, too.
// Nemeses may strike at any dump; if too little was told in the end, the verdict
// says so.

const (
	archivePause = 2 * time.Second // between two dumps of a node, at least
	archiveRate  = 100 << 10       // octets a second, of one node's dumps
)

// archive adds a dump to the node's OldLogs, and gives its size.
func (n *Node) archive(ctx context.Context) (int64, error) {
	path := filepath.Join(n.Dir, fmt.Sprintf("log-%d.jsonl", time.Now().UnixMicro()))
	if err := n.DumpLog(ctx, path); err != nil {
		os.Remove(path)
		return 0, err
	}
	info, err := os.Stat(path)
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// tryArchive gives 0 for a node that cannot be asked now.
func (n *Node) tryArchive(ctx context.Context) (size int64) {
	if n.Running() && !n.Paused() {
		size, _ = n.archive(ctx)
	}
	return size
}

// ArchiveRunning dumps all members that can be asked, once.
func (c *Cluster) ArchiveRunning(ctx context.Context) {
	for _, n := range c.Members() {
		n.tryArchive(ctx)
	}
}

// KeepArchiving dumps all nodes again and again, until `stop` is called. Short logs
// are dumped most often: a node that has just joined is the only witness of how its
// groups began.
func (c *Cluster) KeepArchiving(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var all sync.WaitGroup
	for _, n := range c.Nodes {
		all.Add(1)
		go func(n *Node) {
			defer all.Done()
			for ctx.Err() == nil {
				rest := time.Duration(n.tryArchive(ctx)/archiveRate) * time.Second
				select {
				case <-ctx.Done():
				case <-time.After(archivePause + rest):
				}
			}
		}(n)
	}
	return func() {
		cancel()
		all.Wait()
	}
}
