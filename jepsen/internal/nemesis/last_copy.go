package nemesis

import (
	"context"
	"time"

	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/gen"
)

func init() {
	makers["last-copy"] = func(c *cluster.Cluster) Nemesis { return &lastCopy{c: c} }
}

// awayTime is longer than the time between two sweeps of a witness.
const awayTime = 8 * time.Second

// lastCopy leaves the witness of a pair with the only copy of some mail: one server
// is down while mail arrives, and returns after the other has been destroyed.
type lastCopy struct {
	c               *cluster.Cluster
	away, destroyed *cluster.Node
}

func (l *lastCopy) Name() string       { return "last-copy" }
func (l *lastCopy) Acted(*Fault) error { return nil }

func (l *lastCopy) Needs(caps cluster.Caps) string {
	if caps.Layout != cluster.Layouts["pair"] {
		return "the layout is not pair"
	}
	return ""
}

func (l *lastCopy) Next(draws *gen.Stream, v View) Fault {
	nodes := shuffled(draws, v.Nodes[:2])
	return Fault{Nemesis: l.Name(), What: "one away, the other destroyed", Nodes: nodes, Down: nodes}
}

func (l *lastCopy) Inject(ctx context.Context, f *Fault) error {
	l.away = l.c.Node(f.Nodes[0])
	l.away.Kill()
	time.Sleep(awayTime)
	l.c.ArchiveRunning(ctx)
	l.destroyed = l.c.Node(f.Nodes[1])
	return l.destroyed.Destroy()
}

func (l *lastCopy) Heal(ctx context.Context) error {
	n := l.destroyed
	if n == nil {
		return nil
	}
	l.destroyed = nil
	if err := l.away.Start(ctx); err != nil {
		return err
	}
	if err := l.c.Rejoin(ctx, n); err != nil {
		return err
	}
	return l.c.AwaitRepair(ctx, n)
}
