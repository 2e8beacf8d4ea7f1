package workload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/client"
	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/gen"
	"murder/jepsen/internal/history"
)

func init() { register(sieveLoad{}) }

// sieveLoad delivers each message up to three times, through any nodes, to users
// whose scripts file it, redirect it and reply to it.
type sieveLoad struct{}

const redirectAddress = "elsewhere@example.net"

// sieveScript files into a folder of the user and into one of the next user, who
// is in another mail group.
const sieveScript = `require ["fileinto", "mailbox", "variables", "vacation"];
if header :matches "X-Folder" "*" {
	fileinto :create "${1}";
	fileinto :create "Other Users/%s/shared-${1}";
}
if exists "X-Redirect" { redirect "` + redirectAddress + `"; }
vacation :addresses "user@example.org" "I am away.";
`

func (sieveLoad) Name() string              { return "sieve" }
func (sieveLoad) MinOKPerSecond() float64   { return 5 }
func (sieveLoad) Checkers() []check.Checker { return []check.Checker{check.Func(check.Sieve)} }
func (sieveLoad) Final(key string) gen.Op   { return gen.Op{F: check.FFinal, K: key} }

// The script creates top-level folders of another user, by the rights on that INBOX.
func (sieveLoad) settings() string {
	return fmt.Sprintf("smtp.relay = %q;\nacl.inherit_from_inbox = true;\n", relayAddress)
}

func (sieveLoad) crashPoints() []string {
	return []string{"sieve_shared_stored", "sieve_outcome_stored", "apply_before_commit"}
}

func nextUser(user string) string {
	return fmt.Sprintf("u%d", (int(user[1]-'0')+1)%UsersMax)
}

func (sieveLoad) Setup(ctx context.Context, e *Env) (err error) {
	if e.relay, err = openRelay(e.Cluster); err != nil {
		return err
	}
	if err := addUsers(ctx, e, UsersMax); err != nil {
		return err
	}
	node := e.Cluster.Nodes[0]
	for i := 0; i < UsersMax; i++ {
		user := fmt.Sprintf("u%d", i)
		if _, err := node.Ctl(ctx, "", "mailbox", "acl", "user."+nextUser(user), user,
			"lik"); err != nil {
			return err
		}
		if _, err := node.Ctl(ctx, fmt.Sprintf(sieveScript, nextUser(user)),
			"sieve", "put", "--activate", user, "main", "-"); err != nil {
			return err
		}
	}
	return nil
}

// mta is one worker, with the message that it still has to repeat.
type mta struct {
	draws *gen.Stream
	sent  int
	left  int
	op    gen.Op
}

type sieveGen struct {
	keys *gen.Keys
	mtas []mta
}

func (sieveLoad) Generator(s *gen.Seed, workers int) gen.Gen {
	g := &sieveGen{keys: gen.NewKeys(workers, gen.KeyWorkers)}
	for i := 0; i < workers; i++ {
		g.mtas = append(g.mtas, mta{draws: s.Stream(fmt.Sprintf("sieve client %d", i))})
	}
	return g
}

func senderPrefix(key string) string { return strings.Replace(key, "/", "-", 1) + "-" }

// Next lets the workers of a key use the same senders at about the same time.
func (g *sieveGen) Next(worker int) gen.Op {
	m := &g.mtas[worker]
	if m.left == 0 {
		key := g.keys.Next(worker)
		m.sent++
		m.left = m.draws.Number(1, 3)
		m.op = gen.Op{F: check.FFilter, K: key, V: check.FilterIn{
			ID:       fmt.Sprintf("%d.%d", worker, m.sent),
			Size:     m.draws.Number(300, 20000),
			Sender:   fmt.Sprintf("%s%d@example.net", senderPrefix(key), m.sent/2),
			Redirect: m.draws.Chance(0.1),
		}}
	}
	m.left--
	return m.op
}

type sieveClient struct{ *session }

func (sieveLoad) NewClient(e *Env, draws *gen.Stream, node *cluster.Node) Client {
	return &sieveClient{newSession(e, draws, node)}
}

func (c *sieveClient) Invoke(ctx context.Context, op gen.Op) Result {
	if op.F == check.FFilter {
		return c.filter(op.K, op.V.(check.FilterIn))
	}
	out, err := c.final(ctx, op.K)
	if err != nil {
		return c.notDone(err)
	}
	return c.done(history.OK, out, "")
}

func (c *sieveClient) filter(key string, in check.FilterIn) Result {
	user, folder := split(key)
	header := "X-Folder: " + folder + "\r\n"
	if in.Redirect {
		header += "X-Redirect: yes\r\n"
	}
	c.node = c.pick()
	conn, err := c.env.Cluster.Dial(c.node, cluster.LMTPPort, client.DialTimeout)
	if err != nil {
		return c.notDone(err)
	}
	return c.result(client.Deliver(conn, in.Sender, user,
		append([]byte(header), client.Message(in.ID, in.Size)...)))
}

func (c *sieveClient) final(ctx context.Context, key string) (*check.FilterOut, error) {
	err := c.env.ensure("the queue is empty", func() error { return c.drain(ctx) })
	if err != nil {
		return nil, err
	}
	user, folder := split(key)
	out := &check.FilterOut{Own: map[string]int{}, Shared: map[string]int{},
		Inbox: map[string]int{}}
	for name, counts := range map[string]map[string]int{
		key: out.Own, user + "/INBOX": out.Inbox,
		nextUser(user) + "/shared-" + folder: out.Shared,
	} {
		read, err := c.read(name, false)
		if err != nil {
			return nil, err
		}
		for _, row := range read.Rows {
			counts[row.ID]++
		}
	}
	out.Redirects, out.Replies, out.Cut = c.env.relay.report(senderPrefix(key))
	return out, nil
}

// drainTimeout covers the longest pause after a failure of the relay.
const drainTimeout = 3 * time.Minute

func (c *sieveClient) drain(ctx context.Context) error {
	for end := time.Now().Add(drainTimeout); time.Now().Before(end); {
		var queue struct{ Total int }
		answer, err := c.fixed.Ctl(ctx, "", "queue", "flush")
		if err == nil && json.Unmarshal(answer, &queue) == nil && queue.Total == 0 {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(200 * time.Millisecond):
		}
	}
	return errors.New("the outgoing queue does not drain")
}
