package workload

import (
	"context"
	"errors"
	"time"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/client"
	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/gen"
	"murder/jepsen/internal/history"
)

func init() { register(feedLoad{dirLoad{"feed"}}) }

// feedLoad is dir, while others watch all names: they follow an UPDATE, as the
// frontends of a Cyrus murder do, and go to another node when it ends.
type feedLoad struct{ dirLoad }

// Watchers are the first workers. Some stay with a node of their own: four, as
// there may be fewer.
const (
	watchers = 6
	homely   = 4
)

// listenLow and listenTop: so long a stream is listened to between two NOOPs.
const (
	listenLow = 200 * time.Millisecond
	listenTop = 400 * time.Millisecond
)

func (f feedLoad) Checkers() []check.Checker {
	return append(f.dirLoad.Checkers(), check.Func(check.Feed))
}

func (f feedLoad) Final(key string) gen.Op {
	if key == check.WatchKey {
		return gen.Op{F: check.FWatch, K: key}
	}
	return f.dirLoad.Final(key)
}

type feedGen struct {
	dir   *dirGen
	asked []bool // by NOOP, at last: now they listen
}

func (f feedLoad) Generator(s *gen.Seed, workers int) gen.Gen {
	return feedGen{newDirGen(s, f.name, workers), make([]bool, workers)}
}

func (g feedGen) Next(worker int) gen.Op {
	if worker >= watchers {
		return g.dir.Next(worker)
	}
	op := gen.Op{F: check.FWatch, K: check.WatchKey}
	if g.asked[worker] {
		op.F = check.FListen
	}
	g.asked[worker] = !g.asked[worker]
	if worker < homely {
		op.V = worker
	}
	return op
}

// feedClient has a session more, as nothing but NOOP may follow an UPDATE.
type feedClient struct {
	*dirClient
	stream *dirClient
}

func (f feedLoad) NewClient(e *Env, draws *gen.Stream, node *cluster.Node) Client {
	return &feedClient{&dirClient{session: newSession(e, draws, node)},
		&dirClient{session: newSession(e, draws, node)}}
}

func (c *feedClient) Close() {
	c.dirClient.Close()
	c.stream.Close()
}

func (c *feedClient) Invoke(ctx context.Context, op gen.Op) Result {
	if op.K != check.WatchKey {
		return c.dirClient.Invoke(ctx, op)
	}
	if home, ok := op.V.(int); ok {
		members := c.env.Cluster.Frontends()
		c.stream.fixed = members[home%len(members)]
	}
	act := c.stream.watch
	if op.F == check.FListen {
		act = c.stream.listen
	}
	out, err := act()
	if err != nil {
		return c.stream.told(history.Fail, nil, err.Error())
	}
	return c.stream.told(history.OK, out, "")
}

// watch takes what has changed by now. A stream that fails is not used again.
func (c *dirClient) watch() (*check.WatchOut, error) {
	out := &check.WatchOut{}
	var err error
	if out.Fresh, err = c.dial(speaker); err != nil {
		return nil, err
	}
	if out.Fresh {
		if err := c.take(out, "UPDATE"); err != nil {
			return nil, err
		}
	}
	return out, c.take(out, "NOOP")
}

// listen takes what is told unasked.
func (c *dirClient) listen() (*check.WatchOut, error) {
	if c.master == nil || c.master.Dead() {
		return nil, errors.New("there is no stream")
	}
	records, err := c.master.Listen(c.draws.Between(listenLow, listenTop))
	return &check.WatchOut{Lines: linesOf(records)}, err
}

// take adds what a command that only reads is answered.
func (c *dirClient) take(out *check.WatchOut, command string, arguments ...string) error {
	records, err := c.ask(command, arguments...)
	out.Lines = append(out.Lines, linesOf(records)...)
	return err
}

// ask gives what a command that only reads is answered.
func (c *dirClient) ask(command string, arguments ...string) ([]client.Record, error) {
	timeout := client.WriteTimeout
	if c.patient {
		timeout = finalTimeout
	}
	reply, records, err := c.master.Do(timeout, command, arguments...)
	if err == nil && !reply.OK() {
		c.master.Close()
		err = errors.New(reply.Text)
	}
	return records, err
}

func linesOf(records []client.Record) []check.Line {
	var lines []check.Line
	for _, record := range records {
		lines = append(lines, check.Line{Name: record.Name, Place: placeOf(record),
			After: record.After.Microseconds()})
	}
	return lines
}
