package nemesis

import (
	"context"
	"fmt"
	"time"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/gen"
)

// Destroy is the nemesis that tests `murderctl status`. It damages some nodes and
// runs `verify` on all. As soon as any node says that a node may fail, it destroys
// an undamaged one. The run then reads all mail (check.Status).
const Destroy = "destroy"

func init() {
	makers[Destroy] = func(c *cluster.Cluster) Nemesis { return &destroy{c: c} }
}

// prelude is the damage before the destruction.
type prelude struct {
	variant
	nodes   int  // that are damaged
	lasting bool // only a cure ends it
}

var preludes = []prelude{
	{does("two nodes lose their body files", stopNode, remove(segments), startNode), 2, false},
	{does("a node has a damaged page", stopNode, startNode, zeroMessagePage), 1, false},
	{does("a node's disk is full", fill(0)), 1, true},
	{does("two running nodes have damaged bodies", zero(segments, allButFirstPage)), 2, false},
	{does("a node's log hangs", delay(cluster.Delays{Sync: hung, Write: hung, Below: "wal/"})), 1, true},
}

// askTime is how long status is asked while a lasting fault is not cured.
const askTime = 2 * time.Second

type destroy struct {
	rotation
	c         *cluster.Cluster
	destroyed *cluster.Node
}

func (d *destroy) Name() string                   { return Destroy }
func (d *destroy) Needs(caps cluster.Caps) string { return needsThreeNodes(caps) }

// Acted is always nil: Inject fails unless it destroys a node.
func (d *destroy) Acted(*Fault) error { return nil }

// Next lists the node to destroy, and then those to damage.
func (d *destroy) Next(draws *gen.Stream, v View) Fault {
	i := d.next(draws, len(preludes))
	f := Fault{Nemesis: Destroy, What: preludes[i].what, Variant: i}
	for _, at := range draws.Perm(len(v.Nodes))[:1+preludes[i].nodes] {
		f.Nodes = append(f.Nodes, v.Nodes[at])
	}
	f.Down = f.Nodes
	return f
}

func (d *destroy) Inject(ctx context.Context, f *Fault) (err error) {
	chosen := preludes[f.Variant]
	if !chosen.lasting {
		// Clients pause. A read could repair what verify has missed, and a new
		// message could have both of its copies on the damaged nodes.
		d.c.Traffic.Lock()
		defer d.c.Traffic.Unlock()
		if err := d.c.AwaitWhole(ctx); err != nil {
			return err
		}
		if err := d.c.Verify(ctx); err != nil {
			return err
		}
	}
	d.c.ArchiveRunning(ctx)
	var damaged []*cluster.Node
	for _, name := range f.Nodes[1:] {
		damaged = append(damaged, d.c.Node(name))
	}
	if err := chosen.apply(ctx, f, damaged...); err != nil {
		return err
	}
	if f.Promise, err = d.awaitPromise(ctx, chosen.lasting); err != nil {
		return err
	}
	d.destroyed = d.c.Node(f.Nodes[0])
	return d.destroyed.Destroy()
}

// awaitPromise cures a lasting fault only if status promises nothing during it.
func (d *destroy) awaitPromise(ctx context.Context, lasting bool) (string, error) {
	if lasting {
		time.Sleep(check.SickGrace)
		if d.c.Inspect(ctx) == nil {
			if promise := d.c.AwaitPromise(ctx, askTime); promise != "" {
				return promise, nil
			}
		}
		if err := d.c.Each((*cluster.Node).Cure); err != nil {
			return "", err
		}
	}
	if err := d.c.Inspect(ctx); err != nil {
		return "", err
	}
	if promise := d.c.AwaitPromise(ctx, cluster.WholeTimeout); promise != "" {
		return promise, nil
	}
	return "", fmt.Errorf("no node may fail even %s after verify", cluster.WholeTimeout)
}

func (d *destroy) Heal(ctx context.Context) error {
	n := d.destroyed
	d.destroyed = nil
	if err := d.c.Each((*cluster.Node).Cure); err != nil || n == nil {
		return err
	}
	if err := d.c.Rejoin(ctx, n); err != nil {
		return err
	}
	return d.c.AwaitRepair(ctx, n)
}
