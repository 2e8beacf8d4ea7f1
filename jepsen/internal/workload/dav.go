package workload

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/client"
	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/gen"
	"murder/jepsen/internal/history"
)

func init() { register(davLoad{}) }

// davLoad: an event is a register that clients on all nodes change with If-Match and
// If-None-Match. The key "u1/k7" is k7.ics in the default calendar of u1.
type davLoad struct{}

func (davLoad) Name() string              { return "dav" }
func (davLoad) MinOKPerSecond() float64   { return 20 }
func (davLoad) Checkers() []check.Checker { return []check.Checker{check.Func(check.DAV)} }
func (davLoad) Final(key string) gen.Op   { return gen.Op{F: check.FDAVGet, K: key} }

func (davLoad) Setup(ctx context.Context, e *Env) error { return addUsers(ctx, e, UsersMax) }

func (davLoad) crashPoints() []string {
	return append([]string{"dav_put_uploaded", "dav_put_applied"}, crashPoints...)
}

type davGen struct {
	keys  *gen.Keys
	draws []*gen.Stream
	count []int
}

func (davLoad) Generator(s *gen.Seed, workers int) gen.Gen {
	g := &davGen{keys: gen.NewKeys(workers, gen.KeyWorkers), count: make([]int, workers)}
	for i := 0; i < workers; i++ {
		g.draws = append(g.draws, s.Stream(fmt.Sprintf("dav client %d", i)))
	}
	return g
}

func (g *davGen) Next(worker int) gen.Op {
	op := gen.Op{K: g.keys.Next(worker)}
	op.F = []string{check.FDAVGet, check.FDAVPut, check.FDAVDelete}[g.draws[worker].Pick(45, 50, 5)]
	if op.F == check.FDAVPut {
		g.count[worker]++
		op.V = check.DAVOp{Version: fmt.Sprintf("v%d.%d", worker, g.count[worker])}
	}
	return op
}

// davSeen is a version with its ETag; both are empty if there was no resource.
type davSeen struct{ version, etag string }

// davClient writes on the condition that the resource is as it saw it last.
type davClient struct {
	*session
	http *client.HTTP
	seen map[string]davSeen
}

func (davLoad) NewClient(e *Env, draws *gen.Stream, node *cluster.Node) Client {
	return &davClient{session: newSession(e, draws, node), seen: map[string]davSeen{}}
}

func (c *davClient) Close() {
	if c.http != nil {
		c.http.Close()
	}
}

func (c *davClient) connect(user string) error {
	if c.http != nil && !c.http.Dead() && c.user == user {
		return nil
	}
	c.Close()
	c.node, c.number, c.user = c.pick(), c.env.nextConn(), user
	conn, err := c.env.Cluster.Dial(c.node, cluster.DAVPort, client.DialTimeout)
	if err == nil {
		c.http = client.NewHTTP(conn, user, cluster.Password)
	}
	return err
}

func davEvent(key, version string) string {
	return "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:jepsen\r\nBEGIN:VEVENT\r\nUID:" + key +
		"\r\nDTSTAMP:20260101T000000Z\r\nDTSTART:20260101T100000Z\r\nSUMMARY:" + version +
		"\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
}

// davVersion of a body that no client wrote is the body, which no history explains.
func davVersion(key, body string) string {
	_, rest, _ := strings.Cut(body, "SUMMARY:")
	version, _, _ := strings.Cut(rest, "\r\n")
	if body != davEvent(key, version) {
		return "damaged: " + body
	}
	return version
}

func (c *davClient) Invoke(_ context.Context, op gen.Op) Result {
	user, name := split(op.K)
	if err := c.connect(user); err != nil {
		return c.notDone(err)
	}
	path := "/dav/calendars/user/" + user + "/Default/" + name + ".ics"
	if op.F == check.FDAVGet {
		return c.get(op.K, path)
	}
	return c.write(op, path)
}

func (c *davClient) get(key, path string) Result {
	timeout := client.ReadTimeout
	if c.patient {
		timeout = finalTimeout
	}
	response, err := c.http.Do(timeout, http.MethodGet, path, http.Header{}, "")
	switch {
	case err != nil:
		return c.notDone(err)
	case response.Status == http.StatusOK:
		c.seen[key] = davSeen{davVersion(key, response.Body), response.ETag}
	case response.Status == http.StatusNotFound:
		c.seen[key] = davSeen{}
	default:
		return c.notDone(fmt.Errorf("status %d", response.Status))
	}
	return c.done(history.OK, check.DAVOp{Version: c.seen[key].version}, "")
}

func (c *davClient) write(op gen.Op, path string) Result {
	seen := c.seen[op.K]
	out := check.DAVOp{Expect: seen.version}
	method, body, header := http.MethodDelete, "", http.Header{"If-Match": {seen.etag}}
	if seen.version == "" {
		header = http.Header{"If-None-Match": {"*"}}
	}
	if op.F == check.FDAVPut {
		out.Version = op.V.(check.DAVOp).Version
		method, body = http.MethodPut, davEvent(op.K, out.Version)
		header.Set("Content-Type", "text/calendar")
	} else if seen.version == "" {
		return c.notDone(errors.New("nothing to delete"))
	}
	response, err := c.http.Do(client.WriteTimeout, method, path, header, body)
	if err != nil {
		kind, why := client.Outcome(nil, err)
		return c.done(kind, out, why)
	}
	if response.Status == http.StatusCreated || response.Status == http.StatusNoContent {
		c.seen[op.K] = davSeen{out.Version, response.ETag}
		return c.done(history.OK, out, "")
	}
	// Any other status promises that the write has not happened, and never will.
	out.Refused = response.Status == http.StatusPreconditionFailed ||
		response.Status == http.StatusNotFound
	return c.done(history.Fail, out, fmt.Sprintf("status %d", response.Status))
}
