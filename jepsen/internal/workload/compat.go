package workload

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync/atomic"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/client"
	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/gen"
	"murder/jepsen/internal/history"
	"murder/jepsen/internal/model"
)

func init() { register(compatLoad{}) }

// compatLoad: two backends of stock Cyrus have the nodes as their master, while
// their administrators make, share, rename, move and delete INBOXes.
type compatLoad struct{}

func (compatLoad) Name() string            { return "compat" }
func (compatLoad) MinOKPerSecond() float64 { return 5 }

// missing: where Cyrus is not installed there is nothing to try.
func (compatLoad) missing() string {
	if _, err := os.Stat("/usr/lib/cyrus/bin/mupdate"); err != nil {
		return "cyrus-murder is not installed"
	}
	return ""
}

func (compatLoad) Setup(ctx context.Context, e *Env) error {
	if err := allow(ctx, e, speaker, "*"); err != nil {
		return err
	}
	first := e.Cluster.Nodes[0]
	if _, err := first.Ctl(ctx, cyrusPassword+"\n", "user", "add", cyrusUser); err != nil {
		return err
	}
	if _, err := first.Ctl(ctx, "", "mupdate", "allow", cyrusUser, "*"); err != nil {
		return err
	}
	var err error
	e.cyrus, err = startCyrus(e)
	return err
}

func (compatLoad) Checkers() []check.Checker { return []check.Checker{check.Func(check.Compat)} }
func (compatLoad) Final(key string) gen.Op   { return gen.Op{F: check.FCompare, K: key} }

// compatGen: each worker has names of its own, user.w<worker>...
type compatGen struct {
	draws []*gen.Stream
	count []int
}

func (compatLoad) Generator(s *gen.Seed, workers int) gen.Gen {
	g := &compatGen{count: make([]int, workers)}
	for i := 0; i < workers; i++ {
		g.draws = append(g.draws, s.Stream(fmt.Sprintf("compat client %d", i)))
	}
	return g
}

func (g *compatGen) Next(worker int) gen.Op {
	f := []string{check.FMake, check.FShare, check.FRename, check.FXfer, check.FDrop,
		check.FFind}[g.draws[worker].Pick(30, 10, 15, 5, 10, 30)]
	g.count[worker]++
	return gen.Op{F: f, K: "cyrus", V: fmt.Sprintf("user.w%dn%d", worker, g.count[worker])}
}

// compatClient is logged in to both backends, and asks masters. It remembers the
// names that it has made, and the server of each.
type compatClient struct {
	*dirClient
	sides [2]*client.IMAP
	names []inbox
}

type inbox struct {
	name string
	side int
}

func (compatLoad) NewClient(e *Env, draws *gen.Stream, node *cluster.Node) Client {
	return &compatClient{dirClient: &dirClient{session: newSession(e, draws, node)}}
}

func (c *compatClient) Close() {
	c.dirClient.Close()
	for _, side := range c.sides {
		if side != nil {
			side.Close()
		}
	}
}

func (c *compatClient) Invoke(_ context.Context, op gen.Op) Result {
	if op.F == check.FCompare {
		return c.compare()
	}
	fresh := op.V.(string)
	if op.F == check.FMake || len(c.names) == 0 {
		side := c.draws.Intn(len(c.sides))
		return c.change(side, []inbox{{fresh, side}}, nil, "CREATE "+fresh)
	}
	at := c.draws.Intn(len(c.names))
	old := c.names[at]
	if op.F == check.FFind {
		return c.findOne(old.name)
	}
	c.names = append(c.names[:at:at], c.names[at+1:]...)
	switch op.F {
	case check.FShare:
		return c.change(old.side, []inbox{old}, nil,
			"SETACL "+old.name+" "+strings.TrimPrefix(fresh, "user.")+" lrs")
	case check.FRename:
		return c.change(old.side, []inbox{{fresh, old.side}}, []string{old.name},
			"RENAME "+old.name+" "+fresh)
	case check.FXfer:
		there := inbox{old.name, 1 - old.side}
		return c.change(old.side, []inbox{there}, nil,
			"XFER "+old.name+" "+cyrusServers[there.side].name)
	}
	return c.change(old.side, nil, []string{old.name},
		"SETACL "+old.name+" "+speaker+" lrswipkxtecda", "DELETE "+old.name)
}

// change has a backend carry out commands. If all are done, there are these
// INBOXes, and those names are gone. Else nobody knows: the names are left alone.
func (c *compatClient) change(side int, there []inbox, gone []string, commands ...string) Result {
	out := check.CompatOut{Seats: map[string]string{}}
	for _, name := range gone {
		out.Seats[name] = ""
	}
	for _, one := range there {
		out.Seats[one.name] = cyrusServers[one.side].name
	}
	if err := c.enterCyrus(side); err != nil { // nothing was begun
		return Result{Type: history.Fail, V: check.CompatOut{}, Why: err.Error()}
	}
	for _, command := range commands {
		reply, err := c.sides[side].Do(client.WriteTimeout, command)
		if kind, why := outcomeOfCyrus(reply, err); kind != history.OK {
			return Result{Type: kind, V: out, Why: why, Node: cyrusServers[side].name}
		}
	}
	c.names = append(c.names, there...)
	return Result{Type: history.OK, V: out, Node: cyrusServers[side].name}
}

// outcomeOfCyrus: XFER says OK in the end also if it has moved nobody ("* NO USER").
func outcomeOfCyrus(reply *client.Reply, err error) (history.Type, string) {
	kind, why := client.Outcome(reply, err)
	if kind != history.OK {
		return kind, why
	}
	for _, line := range reply.Untagged {
		if line.Name == "NO" {
			return history.Fail, fmt.Sprint("untagged NO: ", line.Values)
		}
	}
	return kind, why
}

// enterCyrus makes sure that there is a connection to that backend.
func (c *compatClient) enterCyrus(side int) error {
	if c.sides[side] != nil && !c.sides[side].Dead() {
		return nil
	}
	conn, err := c.env.Cluster.Clients.Dial(cyrusServers[side].addr, cluster.IMAPPort,
		client.DialTimeout)
	if err == nil {
		c.sides[side], err = client.NewIMAP(conn, speaker, cyrusPassword)
	}
	return err
}

// findOne asks any master for one name.
func (c *compatClient) findOne(name string) Result {
	out := check.CompatOut{Asked: name}
	err := c.learn(&out, "FIND", name)
	return c.answered(out, err)
}

func (c *compatClient) answered(out check.CompatOut, err error) Result {
	if err != nil {
		return c.told(history.Fail, check.CompatOut{}, err.Error())
	}
	return c.told(history.OK, out, "")
}

// learn takes what a master says of the backends' names.
func (c *compatClient) learn(out *check.CompatOut, command string, arguments ...string) error {
	if _, err := c.dial(speaker); err != nil {
		return err
	}
	records, err := c.ask(command, arguments...)
	out.Told = map[string]model.Place{}
	for _, record := range records {
		if strings.HasPrefix(record.Name, "user.w") {
			out.Told[record.Name] = model.Place{Kind: record.Kind, Location: record.Location,
				ACL: record.ACL}
		}
	}
	return err
}

// compare asks one master for all, and the backends what they have. Who is the last
// to do so then has them bring the masters into line, and compares once more.
func (c *compatClient) compare() Result {
	var out check.CompatOut
	err := c.both(&out)
	readers := atomic.AddInt64(&c.env.cyrus.readers, 1)
	if err == nil && int(readers) == len(c.env.Cluster.Frontends()) {
		out.Pushed = &check.CompatOut{}
		if err = c.env.cyrus.ask("push", &struct{}{}); err == nil {
			err = c.both(out.Pushed)
		}
	}
	return c.answered(out, err)
}

func (c *compatClient) both(out *check.CompatOut) error {
	if err := c.learn(out, "LIST"); err != nil {
		return err
	}
	return c.env.cyrus.ask("list", &out.Have)
}
