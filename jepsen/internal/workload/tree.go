package workload

import (
	"context"
	"errors"
	"fmt"
	"sort"
	"strings"
	"time"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/client"
	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/gen"
	"murder/jepsen/internal/history"
	"murder/jepsen/internal/model"
)

func init() { register(treeLoad{}) }

// treeLoad: trees of mailboxes are renamed, get leaves and lose them while others
// list them. Nobody ever sees half a rename.
type treeLoad struct{}

func (treeLoad) Name() string            { return "tree" }
func (treeLoad) MinOKPerSecond() float64 { return 10 }

func (treeLoad) Setup(ctx context.Context, e *Env) error {
	return addUsers(ctx, e, UsersMax)
}

func (treeLoad) Checkers() []check.Checker { return []check.Checker{check.Func(check.Tree)} }
func (treeLoad) Final(key string) gen.Op   { return gen.Op{F: check.FList, K: key} }

// leavesMax of a tree, its root among them.
const leavesMax = 4

type treeGen struct {
	keys  *gen.Keys
	draws []*gen.Stream
	count []int
}

func (treeLoad) Generator(s *gen.Seed, workers int) gen.Gen {
	g := &treeGen{keys: gen.NewKeys(workers, gen.KeyWorkers), count: make([]int, workers)}
	for i := 0; i < workers; i++ {
		g.draws = append(g.draws, s.Stream(fmt.Sprintf("tree client %d", i)))
	}
	return g
}

func (g *treeGen) Next(worker int) gen.Op {
	draws, key := g.draws[worker], g.keys.Next(worker)
	f := []string{check.FList, check.FRenameTree, check.FAddLeaf,
		check.FDropLeaf}[draws.Pick(50, 25, 13, 12)]
	in := check.TreeIn{Leaf: draws.Intn(leavesMax)}
	switch f {
	case check.FList:
		return gen.Op{F: f, K: key}
	case check.FRenameTree:
		g.count[worker]++
		in = check.TreeIn{To: fmt.Sprintf("%s-%d_%d", nameOf(key), worker, g.count[worker])}
	}
	return gen.Op{F: f, K: key, V: in}
}

// treeClient remembers the trees that it has seen, for its next change.
type treeClient struct {
	*session
	seen map[string][]model.Tree
}

func (treeLoad) NewClient(e *Env, draws *gen.Stream, node *cluster.Node) Client {
	return &treeClient{newSession(e, draws, node), map[string][]model.Tree{}}
}

func (c *treeClient) Invoke(_ context.Context, op gen.Op) Result {
	user, _ := split(op.K)
	if err := c.open(user); err != nil {
		return c.notDone(err)
	}
	if op.F == check.FList {
		out, err := c.list(op.K)
		if err != nil {
			return c.notDone(err)
		}
		return c.done(history.OK, out, "")
	}
	in := op.V.(check.TreeIn)
	if op.F == check.FRenameTree {
		if result, planted := c.plant(op.K, in.To); planted {
			return result
		}
	}
	tree, err := c.pick(op.K)
	if err != nil {
		return c.notDone(err)
	}
	return c.change(op, tree, in)
}

// change says which tree it was, whatever became of it.
func (c *treeClient) change(op gen.Op, tree string, in check.TreeIn) Result {
	leaf := check.LeafName(tree, in.Leaf)
	command := map[string]string{
		check.FRenameTree: fmt.Sprintf("RENAME %s %s", tree, in.To),
		check.FAddLeaf:    "CREATE " + leaf,
		check.FDropLeaf:   "DELETE " + leaf,
	}[op.F]
	reply, err := c.imap.Do(client.WriteTimeout, command)
	result := c.result(reply, err)
	out := check.TreeOut{Tree: tree}
	if result.Type == history.Fail && err == nil {
		// All other codes say nothing of the trees.
		why := "NONEXISTENT HASCHILDREN"
		if op.F == check.FAddLeaf {
			why = "ALREADYEXISTS"
		}
		out.Refused = reply.Code != "" && strings.Contains(why, reply.Code)
	}
	if result.Type == history.OK {
		delete(c.seen, op.K) // it is not as it was
	}
	result.V = out
	return result
}

// pick gives a tree of the key, mostly a whole one, as seen not long ago.
func (c *treeClient) pick(key string) (string, error) {
	if len(c.seen[key]) == 0 {
		if _, err := c.list(key); err != nil {
			return "", err
		}
	}
	trees := c.seen[key]
	if len(trees) == 0 {
		return "", errors.New("there is no tree")
	}
	tree := trees[c.draws.Intn(len(trees))]
	for _, other := range trees {
		if !tree.Whole && other.Whole && c.draws.Chance(0.8) {
			tree = other
		}
	}
	return tree.Name, nil
}

// ---- planting ----

// plant makes the first tree of a key, if this is the first change of it: under
// a name that no list shows, so that it appears as a whole.
func (c *treeClient) plant(key, to string) (result Result, planted bool) {
	err := c.env.ensure(key, func() error {
		planted = true
		bed := "bed-" + to
		if err := c.fill(bed); err != nil {
			result = c.notDone(err)
			return err
		}
		reply, err := c.imap.Do(client.WriteTimeout, "RENAME "+bed+" "+to)
		result = c.result(reply, err)
		result.V = check.TreeOut{}
		if result.Type != history.OK {
			return errors.New(result.Why)
		}
		return nil
	})
	return result, planted || err != nil
}

// branch is how many names of a body stand together.
const branch = 10

func (c *treeClient) fill(bed string) error {
	for i := 0; i < check.TreeBody; i++ {
		name := fmt.Sprintf("%s/b%d", bed, i/branch)
		if i%branch > 0 {
			name += fmt.Sprintf("/c%d", i%branch)
		}
		if err := c.create(name); err != nil {
			return err
		}
	}
	return nil
}

// ---- lists ----

// oldAfter: a node that finds no majority lists what it knows, but first it waits
// for as long as this, less what clocks differ by (raft/replica/requests/reader.h).
const oldAfter = 280 * time.Millisecond

// list reads all trees of the key.
func (c *treeClient) list(key string) (*check.TreeOut, error) {
	begin := time.Now()
	reply, err := c.ask(fmt.Sprintf(`LIST "" "%s-*"`, nameOf(key)))
	if err != nil {
		return nil, err
	}
	out := &check.TreeOut{Old: !c.patient && time.Since(begin) >= oldAfter}
	trees, bodies := map[string]*model.Tree{}, map[string]int{}
	for _, u := range reply.Untagged {
		// What has no mailbox may be told for what is below it.
		if u.Name == "LIST" && len(u.Values) == 3 &&
			!strings.Contains(strings.Join(u.Values[0].Texts(), " "), `\No`) {
			takeName(u.Values[2].Text, trees, bodies)
		}
	}
	for name, tree := range trees {
		tree.Whole = bodies[name] == check.TreeBody
		if !tree.Whole && bodies[name] > 0 {
			out.Half = fmt.Sprintf("%s has %d names of %d", name, bodies[name], check.TreeBody)
		}
		out.Trees = append(out.Trees, *tree)
	}
	sort.Slice(out.Trees, func(i, j int) bool { return out.Trees[i].Name < out.Trees[j].Name })
	c.seen[key] = out.Trees
	return out, nil
}

// takeName counts a mailbox as a part of its tree.
func takeName(name string, trees map[string]*model.Tree, bodies map[string]int) {
	words := strings.Split(name, "/")
	tree := trees[words[0]]
	if tree == nil {
		tree = &model.Tree{Name: words[0]}
		trees[words[0]] = tree
	}
	leaf := 0
	switch {
	case len(words) > 1 && words[1][0] == 'b':
		bodies[words[0]]++
		return
	case len(words) > 1:
		fmt.Sscanf(words[1], "x%d", &leaf)
	}
	tree.Leaves |= 1 << leaf
}
