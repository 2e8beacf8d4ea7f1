package workload

import (
	"context"
	"time"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/gen"
	"murder/jepsen/internal/history"
)

// Objects is the workload of a cluster with a bucket: usermove, with reads of whole messages.
const Objects = "objects"

func init() {
	register(userMoveLoad{objectsLoad{appendLoad{Objects}}, Objects, appendAndBodies})
}

func appendAndBodies(h *history.History, w *check.Witness) check.Result {
	if r := check.Bodies(h, w); r.Verdict != check.Pass {
		return r
	}
	return check.Append(h, w)
}

type objectsLoad struct{ appendLoad }

type objectsClient struct{ appendClient }

func (objectsLoad) NewClient(e *Env, draws *gen.Stream, node *cluster.Node) Client {
	return &objectsClient{appendClient{newSession(e, draws, node)}}
}

func (c *objectsClient) Invoke(ctx context.Context, op gen.Op) Result {
	if op.F == check.FRead {
		return c.readAndSample(op.K)
	}
	return c.appendClient.Invoke(ctx, op)
}

// objectsPause is the operator's mean pause between two commands.
const objectsPause = 3 * time.Second

// OperateObjects flushes and recalls until ctx ends. It ignores errors: the node or the
// store may be down.
func OperateObjects(ctx context.Context, e *Env, draws *gen.Stream) {
	for verb := "flush"; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(draws.Think(objectsPause)):
		}
		nodes := e.Cluster.Frontends()
		_, _ = nodes[draws.Intn(len(nodes))].Ctl(ctx, "", "objects", verb)
		switch {
		case verb == "recall" || draws.Chance(0.2): // the last resume may have failed
			verb = "resume"
		case draws.Chance(0.3):
			verb = "recall"
		default:
			verb = "flush"
		}
	}
}
