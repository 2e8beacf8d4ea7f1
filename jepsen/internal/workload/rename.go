package workload

import (
	"context"
	"fmt"
	"sort"
	"strings"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/client"
	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/gen"
	"murder/jepsen/internal/history"
)

func init() { register(renameLoad{appendLoad{"rename"}}) }

// renameLoad is `append` into folders that clients rename between the trees of
// several users, and so between mail groups. Each folder has one subfolder.
type renameLoad struct{ appendLoad }

const (
	renameOwners  = 4 // u0 to u3; the other users are the clients
	renameFolders = 4
)

func (renameLoad) MinOKPerSecond() float64 { return 10 }

func (renameLoad) Checkers() []check.Checker {
	return []check.Checker{check.Func(check.Append), check.Func(check.Views),
		check.Func(check.Renames), check.Func(check.UserMoves)}
}

func (renameLoad) crashPoints() []string { return userMoveLoad{}.crashPoints() }

func folderKey(n int) string { return fmt.Sprintf("k%d", n) }

// Setup gives the rights to the top folders; the others inherit them.
func (renameLoad) Setup(ctx context.Context, e *Env) error {
	if err := addUsers(ctx, e, UsersMax); err != nil {
		return err
	}
	var commands [][]string
	for n := 0; n < renameOwners; n++ {
		top := fmt.Sprintf("user.u%d.top", n)
		commands = append(commands, []string{"mailbox", "create", top},
			[]string{"mailbox", "acl", top, "anyone", "lrswipkxte"})
	}
	for n := 0; n < renameFolders; n++ {
		name := fmt.Sprintf("user.u%d.top.%s-first", n%renameOwners, folderKey(n))
		for _, made := range []string{name, name + ".sub"} {
			commands = append(commands, []string{"mailbox", "create", made},
				[]string{"mailbox", "acl", made, "anyone", "lrswipkxte"})
		}
	}
	for _, words := range commands {
		if _, err := e.Cluster.Nodes[0].Ctl(ctx, "", words...); err != nil {
			return err
		}
	}
	return nil
}

type renameGen struct {
	draws []*gen.Stream
	sent  []int
}

func (renameLoad) Generator(s *gen.Seed, workers int) gen.Gen {
	g := &renameGen{sent: make([]int, workers)}
	for i := 0; i < workers; i++ {
		g.draws = append(g.draws, s.Stream(fmt.Sprintf("rename client %d", i)))
	}
	return g
}

func (g *renameGen) Next(worker int) gen.Op {
	draws := g.draws[worker]
	key := folderKey(draws.Intn(renameFolders))
	g.sent[worker]++
	id := fmt.Sprintf("%d.%d", worker, g.sent[worker])
	switch draws.Pick(25, 45, 20, 10) {
	case 0:
		return gen.Op{F: check.FRead, K: key}
	case 1:
		return gen.Op{F: check.FAppend, K: key,
			V: check.AppendIn{ID: id, Size: draws.Number(300, 30000)}}
	case 2:
		return gen.Op{F: check.FLocate, K: key}
	}
	return gen.Op{F: check.FRenameFolder, K: key,
		V: fmt.Sprintf("Other Users/u%d/top/%s-%s", draws.Intn(renameOwners), key,
			strings.ReplaceAll(id, ".", "-"))}
}

type renameClient struct {
	appendClient
	login string
}

func (renameLoad) NewClient(e *Env, draws *gen.Stream, node *cluster.Node) Client {
	return &renameClient{appendClient{newSession(e, draws, node)},
		fmt.Sprintf("u%d", renameOwners+draws.Intn(UsersMax-renameOwners))}
}

// locate lists the names of a folder and of its subfolder.
func (c *renameClient) locate(key string) ([]string, error) {
	if err := c.open(c.login); err != nil {
		return nil, err
	}
	reply, err := c.ask(fmt.Sprintf(`LIST "" "*/top/%s-*"`, key))
	if err != nil {
		return nil, err
	}
	names := []string{}
	for _, u := range reply.Untagged {
		if u.Name == "LIST" && len(u.Values) == 3 {
			names = append(names, u.Values[2].Text)
		}
	}
	sort.Strings(names)
	return names, nil
}

func (c *renameClient) Invoke(ctx context.Context, op gen.Op) Result {
	names, err := c.locate(op.K)
	if err != nil {
		return c.notDone(err)
	}
	if op.F == check.FLocate {
		return c.done(history.OK, names, "")
	}
	if len(names) == 0 {
		return c.notDone(fmt.Errorf("%s is not listed", op.K))
	}
	if op.F == check.FRenameFolder {
		result := c.result(c.imap.Do(client.WriteTimeout,
			fmt.Sprintf("RENAME %q %q", names[0], op.V)))
		if result.Type == history.OK {
			result.V = names[0]
		}
		return result
	}
	op.K = fmt.Sprintf("%s/%q", c.login, names[0])
	// The folder exists, and must not be created under a name that it has left.
	if err := c.env.ensure(op.K, func() error { return nil }); err != nil {
		return c.notDone(err)
	}
	return c.appendClient.Invoke(ctx, op)
}
