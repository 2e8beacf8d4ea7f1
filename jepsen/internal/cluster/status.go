package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"murder/jepsen/internal/model"
)

// Group is the state of one replica, as its own node knows it.
type Group struct {
	Group  int    `json:"group"`
	Leader bool   `json:"leader"`
	Parked bool   `json:"parked"`
	Why    string `json:"parked_why"`
	Term   uint64 `json:"term"`
	Claims int    `json:"claims"` // MOVEs to other groups that have not ended
}

// Member is another node, or the one that is asked.
type Member struct {
	Node    int    `json:"node"`
	Name    string `json:"name"`
	Address string `json:"address"`
	Heard   *int   `json:"heard_ms"` // nil: never
}

// Replica is one of a group, as it shall be and as it is said to be.
type Replica struct {
	Node    int    `json:"node"`
	Wanted  string `json:"wanted"` // voter, standby, or gone
	Is      string `json:"is"`
	Open    bool   `json:"open"`
	Parked  bool   `json:"parked"`
	Serving bool   `json:"serving"`
	Lag     uint64 `json:"lag"`
	Missing uint64 `json:"missing_bodies"`
}

// Spread is where the replicas of a group are.
type Spread struct {
	Group    int       `json:"group"`
	Wanted   any       `json:"wanted"` // a number, or "all"
	Leader   int       `json:"leader"` // the node; 0: nobody is known to
	Replicas []Replica `json:"replicas"`
}

// Status is what `murderctl status` says.
type Status struct {
	Initialised bool     `json:"initialised"`
	Node        int      `json:"node"`
	Health      Health   `json:"health"`
	Groups      []Group  `json:"groups"` // with a replica on the node
	Members     []Member `json:"members"`
	Spreads     []Spread `json:"cluster_groups"`
	UserMoves   []struct {
		Text string `json:"text"`
	} `json:"user_moves"`
	Plans []Plan `json:"managers"` // of who leads the directory

	Troubles      []struct{ Name, Kind, Problem string } `json:"troubles"`
	RefusedCopies []struct{ Name, Host string }          `json:"refused_copies"`
}

// Plan is what the managers want to change, or would if they could.
type Plan struct {
	Group int    `json:"group"`
	Step  string `json:"step"`
	Why   string `json:"why"`
}

// Status asks the node.
func (n *Node) Status(ctx context.Context) (*Status, error) {
	octets, err := n.Ctl(ctx, "", "status")
	if err != nil {
		return nil, err
	}
	status := &Status{}
	if err := json.Unmarshal(octets, status); err != nil {
		return nil, fmt.Errorf("%s: status: %w", n.Name, err)
	}
	return status, nil
}

// heardLately: nodes report twice a second; what is older tells of the past.
const heardLately = 3000 // ms

// lacks says what is not as it shall be in a cluster of that many nodes.
func (s *Status) lacks(nodes int) string {
	for _, g := range s.Groups {
		if g.Parked {
			return fmt.Sprintf("group %d is parked: %s", g.Group, g.Why)
		}
	}
	if len(s.Members) != nodes {
		return fmt.Sprintf("there are %d members", len(s.Members))
	}
	for _, m := range s.Members {
		if m.Heard == nil || *m.Heard > heardLately {
			return fmt.Sprintf("%s is silent", m.Name)
		}
	}
	if len(s.Spreads) == 0 {
		return "there is no group"
	}
	for _, g := range s.Spreads {
		if why := g.lacks(nodes); why != "" {
			return fmt.Sprintf("group %d %s", g.Group, why)
		}
	}
	return ""
}

// votes is whether that member has a vote in the directory.
func (s *Status) votes(name string) bool {
	for _, m := range s.Members {
		for _, g := range s.Spreads {
			for _, r := range g.Replicas {
				if m.Name == name && g.Group == 0 && r.Node == m.Node && r.Is == "voter" {
					return true
				}
			}
		}
	}
	return false
}

// moves says what is on its way to another group.
func (s *Status) moves() string {
	if len(s.UserMoves) > 0 {
		return "moving user " + s.UserMoves[0].Text
	}
	for _, g := range s.Groups {
		if g.Claims > 0 {
			return fmt.Sprintf("group %d has %d open claims", g.Group, g.Claims)
		}
	}
	return ""
}

func (g *Spread) lacks(nodes int) string {
	if g.Leader == 0 {
		return "has no leader"
	}
	wanted := nodes // of the directory, too
	if n, ok := g.Wanted.(float64); ok && g.Group != 0 && int(n) < nodes {
		wanted = int(n)
	}
	if len(g.Replicas) != wanted {
		return fmt.Sprintf("has %d replicas, not %d", len(g.Replicas), wanted)
	}
	voters := 0
	for _, r := range g.Replicas {
		if r.Wanted == "gone" || r.Is != r.Wanted || r.Parked || !r.Open || !r.Serving ||
			r.Lag > 0 || r.Missing > 0 {
			return fmt.Sprintf("has a replica that is not ready: %+v", r)
		}
		if r.Is == "voter" {
			voters++
		}
	}
	if wanted := model.Voters(len(g.Replicas)); voters != wanted {
		return fmt.Sprintf("has %d voters, not %d", voters, wanted)
	}
	return ""
}

// WholeTimeout is how long a cluster may take until all of its replicas are
// what they shall be. Whoever was away, or is new, has everything to fetch.
const WholeTimeout = 120 * time.Second

// patience ends so long after now, or after c.BrokenUntil.
func (c *Cluster) patience(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	if left := time.Until(c.BrokenUntil); left > 0 {
		d += left
	}
	return context.WithTimeout(ctx, d)
}

// AwaitWhole waits until every node says that every group has a leader and its
// replicas, level and with all bodies, and that no MOVE is left open: whose
// messages may be in both mailboxes.
func (c *Cluster) AwaitWhole(ctx context.Context) error {
	return c.await(ctx, func(s *Status) string {
		if why := s.lacks(len(c.Members())); why != "" {
			return why
		}
		return s.moves()
	})
}

// awaitCopies waits until each replica is what it shall be. Under load some are a
// little behind all the time, and lack the newest bodies.
func (c *Cluster) awaitCopies(ctx context.Context) error {
	return c.await(ctx, func(s *Status) string {
		for _, g := range s.Spreads {
			for i := range g.Replicas {
				g.Replicas[i].Lag, g.Replicas[i].Missing = 0, 0
			}
		}
		return s.lacks(len(c.Members()))
	})
}

// awaitIdle waits until the managers have nothing left to do, too: groups that
// are missing, leaders that would be better elsewhere.
func (c *Cluster) awaitIdle(ctx context.Context) error {
	return c.await(ctx, func(s *Status) string {
		for _, p := range s.Plans {
			return fmt.Sprintf("group %d: %s: %s", p.Group, p.Step, p.Why)
		}
		return s.lacks(len(c.Members()))
	})
}

// await waits until `lacks` finds nothing in what any node says.
func (c *Cluster) await(ctx context.Context, lacks func(*Status) string) error {
	ctx, cancel := c.patience(ctx, WholeTimeout)
	defer cancel()
	for {
		why := c.ask(ctx, lacks)
		if why == "" {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the cluster is not whole: %s", why)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// ask gives the first complaint of any node; "": there is none.
func (c *Cluster) ask(ctx context.Context, lacks func(*Status) string) string {
	for _, n := range c.Members() {
		status, err := n.Status(ctx)
		if err != nil {
			return err.Error()
		}
		if why := lacks(status); why != "" {
			return fmt.Sprintf("%s says: %s", n.Name, why)
		}
	}
	return ""
}

// Leader of a group as the nodes see it now, or nil.
func (c *Cluster) Leader(ctx context.Context, group int) *Node {
	var leader *Node
	var term uint64
	for _, n := range c.Members() {
		if !n.Running() || n.Paused() {
			continue
		}
		status, err := n.Status(ctx)
		if err != nil {
			continue
		}
		for _, g := range status.Groups {
			if g.Group == group && g.Leader && g.Term >= term {
				leader, term = n, g.Term
			}
		}
	}
	return leader
}
