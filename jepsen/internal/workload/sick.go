package workload

import (
	"context"
	"encoding/json"
	"fmt"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/gen"
	"murder/jepsen/internal/history"
)

// The workload for sick nodes. Each user has one client at each node, which stays
// there: clients that choose would all end up waiting at the sick node.
const (
	Sick        = "sick"
	SickWorkers = sickUsers * sickNodes
	sickUsers   = 6
	sickNodes   = 3
)

func init() { register(sickLoad{appendLoad{Sick}}) }

type sickLoad struct{ appendLoad }

func sickKey(user int) string { return fmt.Sprintf("u%d/k0", user) }

func (sickLoad) MinOKPerSecond() float64 { return 5 }

func (s sickLoad) Checkers() []check.Checker {
	return append(s.appendLoad.Checkers(), check.Func(check.Status), check.Func(check.Bodies))
}

// Setup makes the users and their mailboxes. Every mail group must get a user.
func (sickLoad) Setup(ctx context.Context, e *Env) error {
	node := e.Cluster.Nodes[0]
	s := newSession(e, nil, node)
	defer s.Close()
	groups := map[int]bool{}
	for i := 0; i < sickUsers; i++ {
		user, _ := split(sickKey(i))
		out, err := node.Ctl(ctx, cluster.Password+"\n", "user", "add", user)
		if err != nil {
			return err
		}
		var added struct{ Group int }
		if err := json.Unmarshal(out, &added); err != nil {
			return err
		}
		groups[added.Group] = true
		if err := s.enter(sickKey(i)); err != nil {
			return err
		}
	}
	status, err := node.Status(ctx)
	if err == nil && len(groups) < len(status.Spreads)-1 {
		err = fmt.Errorf("only %d of %d mail groups have a user; use -groups 1", len(groups),
			len(status.Spreads)-1)
	}
	return err
}

// sickGen repeats a fixed cycle, so that a few seconds have every kind of operation.
type sickGen struct{ *appendGen }

func (s sickLoad) Generator(seed *gen.Seed, workers int) gen.Gen {
	return sickGen{s.appendLoad.Generator(seed, workers).(*appendGen)}
}

func (g sickGen) Next(worker int) gen.Op {
	draws := g.draws[worker]
	g.sent[worker]++
	op := gen.Op{F: check.FDeliver, K: sickKey(worker / sickNodes % sickUsers), Node: worker % sickNodes}
	in := check.AppendIn{ID: fmt.Sprintf("%d.%d", worker, g.sent[worker])}
	switch (worker + g.sent[worker]) % 5 {
	case 0:
		in.Size = draws.Number(300, 3000)
	case 2:
		in.Size = check.InlineMax + drawSize(draws)
	case 3:
		op.F, in.Size = check.FAppend, drawSize(draws)
	default:
		op.F = check.FRead
		return op
	}
	op.V = in
	return op
}

type sickClient struct{ appendClient }

func (sickLoad) NewClient(e *Env, draws *gen.Stream, node *cluster.Node) Client {
	return &sickClient{appendClient{newSession(e, draws, node)}}
}

func (c *sickClient) Invoke(ctx context.Context, op gen.Op) Result {
	if nodes := c.env.Cluster.Nodes; c.fixed == nil {
		c.fixed = nodes[op.Node%len(nodes)]
		if c.fixed.IsWitness() {
			c.fixed = nodes[0]
		}
	}
	switch op.F {
	case check.FRead:
		return c.readAndSample(op.K)
	case check.FAudit:
		op.F = check.FFinal
	}
	return c.appendClient.Invoke(ctx, op)
}

func (s *session) readAndSample(key string) Result {
	out, err := s.read(key, false)
	if err == nil {
		err = s.sample(out)
	}
	if err != nil {
		return s.notDone(err)
	}
	return s.done(history.OK, out, "")
}

// sample fetches the newest message and a random one.
func (s *session) sample(out *check.ReadOut) error {
	count := len(out.Rows)
	if count == 0 {
		return nil
	}
	for _, row := range []check.Row{out.Rows[count-1], out.Rows[s.draws.Intn(count)]} {
		reply, err := s.ask(fmt.Sprintf("UID FETCH %d (UID BODY.PEEK[])", row.UID))
		if err != nil {
			return err
		}
		var got check.ReadOut
		takeRows(reply, true, &got)
		row.Good = len(got.Rows) == 1 && got.Rows[0].ID == row.ID && got.Rows[0].Good
		out.Sampled = append(out.Sampled, row)
	}
	return nil
}
