package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/client"
)

// readiness is the first word of /health/ready. It needs Options.Watched.
func (c *Cluster) readiness(n *Node) (string, error) {
	conn, err := c.Dial(n, MonitorPort, client.DialTimeout)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	response, err := client.NewHTTP(conn, "", "").Do(client.ReadTimeout, http.MethodGet,
		"/health/ready", http.Header{}, "")
	if err != nil {
		return "", err
	}
	word, _, _ := strings.Cut(strings.TrimSpace(response.Body), ":")
	if word == "ready" && response.Status != http.StatusOK {
		return "", fmt.Errorf("/health/ready says ready with status %d", response.Status)
	}
	return word, nil
}

func (c *Cluster) report(ctx context.Context, n *Node) (r check.Report) {
	var status *Status
	var err error
	if r.Readiness, err = c.readiness(n); err == nil {
		status, err = n.Status(ctx)
	}
	if err != nil {
		r.Error = err.Error()
		return r
	}
	r.State, r.MayFail, r.Text = status.Health.State, status.Health.MayFail, status.Health.Verdict
	for _, group := range status.Spreads {
		r.Leaders += fmt.Sprintf("g%d:%d ", group.Group, group.Leader)
	}
	for _, trouble := range status.Troubles {
		r.Text += fmt.Sprintf("\n%s %s: %s", trouble.Kind, trouble.Name, trouble.Problem)
	}
	for _, refused := range status.RefusedCopies {
		r.Text += fmt.Sprintf("\ncopy of %s at %s", refused.Name, refused.Host)
	}
	for _, member := range status.Members {
		r.Text += fmt.Sprintf("\nmember %s at %s", member.Name, member.Address)
	}
	return r
}

// Poll asks all members for their readiness and status.
func (c *Cluster) Poll(ctx context.Context) check.Poll {
	var lock sync.Mutex
	poll := check.Poll{}
	_ = c.Each(func(n *Node) error {
		report := c.report(ctx, n)
		lock.Lock()
		defer lock.Unlock()
		poll[n.Name] = report
		return nil
	})
	return poll
}

// WellTimeout is how long status may take to be well. A repaired link stays a trouble
// for up to two minutes (docs/design/links.md).
const WellTimeout = 3 * time.Minute

// AwaitWell waits until all members are well and all frontends ready.
func (c *Cluster) AwaitWell(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, WellTimeout)
	defer cancel()
	return persist(limited, func() error {
		if why := c.Poll(ctx).Unwell(); why != "" {
			return errors.New("the cluster is not well: " + why)
		}
		return nil
	})
}

// clientPatience is the least time that a client of a watched cluster waits. An operation then
// ends with the node's own answer, even on a loaded machine.
const clientPatience = 3 * check.WaitMax

type patientConn struct{ Conn }

func (p patientConn) SetDeadline(at time.Time) error {
	if earliest := time.Now().Add(clientPatience); at.Before(earliest) {
		at = earliest
	}
	return p.Conn.SetDeadline(at)
}
