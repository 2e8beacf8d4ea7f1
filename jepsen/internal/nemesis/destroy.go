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
// an undamaged one. The run then reads all mail (check.Status). If the nodes have
// zones, it does the same with a whole zone.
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
	destroyed []*cluster.Node
}

func (d *destroy) Name() string { return Destroy }

func (d *destroy) Needs(caps cluster.Caps) string {
	if caps.Layout.Witness != 0 {
		return "a witness has no bodies to damage"
	}
	if caps.Layout.Zones != "" {
		return ""
	}
	return needsThreeNodes(caps)
}

// failsWith is whether two names are of the same node or zone.
func (v View) failsWith(a, b string) bool {
	zone := v.Zones[a]
	return a == b || zone != "" && zone == v.Zones[b]
}

// Acted is always nil: Inject fails unless it destroys a node.
func (d *destroy) Acted(*Fault) error { return nil }

// Next lists the node to destroy, those to damage, and the rest of its zone.
func (d *destroy) Next(draws *gen.Stream, v View) Fault {
	i := d.next(draws, v, len(preludes))
	f := Fault{Nemesis: Destroy, What: preludes[i].what, Variant: i}
	for _, at := range draws.Perm(len(v.Nodes)) {
		name := v.Nodes[at]
		if len(f.Nodes) == 0 || len(f.Nodes) <= preludes[i].nodes && !v.failsWith(name, f.Nodes[0]) {
			f.Nodes = append(f.Nodes, name)
		}
	}
	for _, name := range v.Nodes {
		if name != f.Nodes[0] && v.failsWith(name, f.Nodes[0]) {
			f.Nodes = append(f.Nodes, name)
		}
	}
	f.Down = f.Nodes
	return f
}

func (d *destroy) Inject(ctx context.Context, f *Fault) (err error) {
	chosen := preludes[f.Variant]
	zone := d.c.Node(f.Nodes[0]).Zone()
	if zone != "" {
		if err := d.c.Rebalance(ctx); err != nil {
			return err
		}
	}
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
	var damaged, doomed []*cluster.Node
	for i, name := range f.Nodes {
		if i == 0 || i > chosen.nodes {
			doomed = append(doomed, d.c.Node(name))
		} else {
			damaged = append(damaged, d.c.Node(name))
		}
	}
	if err := chosen.apply(ctx, f, damaged...); err != nil {
		return err
	}
	if f.Promise, err = d.awaitPromise(ctx, zone, chosen.lasting); err != nil {
		return err
	}
	d.destroyed = doomed
	for _, n := range doomed {
		if err := n.Destroy(); err != nil {
			return err
		}
	}
	return nil
}

// awaitPromise cures a lasting fault only if status promises nothing during it.
func (d *destroy) awaitPromise(ctx context.Context, zone string, lasting bool) (string, error) {
	if lasting {
		time.Sleep(check.SickGrace)
		if d.c.Inspect(ctx) == nil {
			if promise := d.c.AwaitPromise(ctx, zone, askTime); promise != "" {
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
	if promise := d.c.AwaitPromise(ctx, zone, cluster.WholeTimeout); promise != "" {
		return promise, nil
	}
	return "", fmt.Errorf("status promises nothing even %s after verify", cluster.WholeTimeout)
}

func (d *destroy) Heal(ctx context.Context) error {
	nodes := d.destroyed
	d.destroyed = nil
	if err := d.c.Each((*cluster.Node).Cure); err != nil || nodes == nil {
		return err
	}
	if err := d.c.Rejoin(ctx, nodes...); err != nil {
		return err
	}
	return d.c.AwaitRepair(ctx, nodes[0])
}
