package nemesis

import (
	"context"
	"fmt"
	"time"

	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/gen"
)

func init() {
	makers["crash"] = func(c *cluster.Cluster) Nemesis { return &crash{kill{c: c}} }
}

// crash: a node ends at a certain step of its work, and starts again after a while.
// For that it has to be started anew: so it is killed first.
type crash struct{ kill }

const (
	passesMax  = 3                // of the step, before the node ends there
	crashLimit = 20 * time.Second // until then it must have come to that
)

func (c *crash) Name() string { return "crash" }

func (c *crash) Needs(caps cluster.Caps) string {
	if !caps.Faults {
		return "the build has no crash points"
	}
	return ""
}

// Next spares a witness: it does no work for users, so it never reaches most steps.
func (c *crash) Next(draws *gen.Stream, v View) Fault {
	var nodes []string
	for _, name := range v.Nodes {
		if name != v.Witness {
			nodes = append(nodes, name)
		}
	}
	point := v.Points[draws.Intn(len(v.Points))]
	return Fault{Nemesis: "crash", What: fmt.Sprintf("%s:%d", point, draws.Number(1, passesMax)),
		Nodes: []string{nodes[draws.Intn(len(nodes))]}, Hold: v.hold(draws) / 4}
}

func (c *crash) Inject(ctx context.Context, f *Fault) error {
	c.down = resolve(ctx, c.c, f)
	c.acted = anybody(c.down)
	for _, n := range c.down {
		n.Kill()
		if err := n.StartToCrash(f.What); err != nil {
			return err
		}
		if !n.AwaitCrash(ctx, crashLimit) {
			c.acted = fmt.Errorf("%s did not come to %s", n.Name, f.What)
		}
	}
	return nil
}

func (c *crash) Heal(ctx context.Context) error {
	for _, n := range c.down {
		n.Kill() // it may still be about to end
	}
	return c.kill.Heal(ctx)
}
