package run

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/gen"
	"murder/jepsen/internal/history"
	"murder/jepsen/internal/nemesis"
	"murder/jepsen/internal/workload"
)

// state is a run under way.
type state struct {
	o       *Options
	dir     string
	seed    *gen.Seed
	work    workload.Workload
	cluster *cluster.Cluster
	out     *history.Writer
	load    *load
	faults  *faults
	notes   Notes
	began   time.Time
}

// step tells whoever watches what begins now.
func (s *state) step(what string) {
	fmt.Fprintf(s.o.Log, "# %5.1f s: %s\n", time.Since(s.began).Seconds(), what)
}

// Run makes one run and judges it. An error is one of the harness; what the
// cluster does wrong is in the verdict.
func Run(ctx context.Context, o *Options) (*Verdict, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	if err := o.fitSick(); err != nil {
		return nil, err
	}
	work, err := workload.Find(o.Workload)
	if err != nil {
		return nil, err
	}
	s := &state{o: o, work: work, seed: gen.NewSeed(o.Seed), began: time.Now()}
	s.dir = filepath.Join(o.Store, o.Name())
	if err := os.MkdirAll(filepath.Join(s.dir, "nodes"), 0o755); err != nil {
		return nil, err
	}
	if err := writeJSON(filepath.Join(s.dir, "test.json"), o); err != nil {
		return nil, err
	}
	if err := o.writeRepro(filepath.Join(s.dir, "repro.sh")); err != nil {
		return nil, err
	}
	fmt.Fprintf(o.Log, "# %s\n", s.dir)
	v, err := s.run(ctx)
	if err != nil {
		s.giveUp()
		if ctx.Err() != nil {
			os.RemoveAll(s.dir) // half a run proves nothing
		}
	}
	return v, err
}

// giveUp keeps what the nodes said and takes the rest away.
func (s *state) giveUp() {
	if s.cluster != nil {
		s.cluster.Close()
		s.keepNodes()
	}
	cluster.Remove(s.notes.Data)
}

func (s *state) run(ctx context.Context) (*Verdict, error) {
	if err := s.open(ctx); err != nil {
		return nil, err
	}
	defer s.cluster.Close()
	s.step("the cluster starts")
	if err := s.cluster.Start(ctx); err != nil {
		return nil, err
	}
	if err := s.drive(ctx); err != nil {
		return nil, err
	}
	s.step("logs, and clean restarts")
	s.end(ctx)
	s.cluster.Close()
	s.keepNodes()
	s.step("judgement")
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("interrupted: %w", err)
	}
	return Judge(s.dir)
}

func (s *state) open(ctx context.Context) error {
	// Names of sockets are short, and data of a run need not last.
	data, err := os.MkdirTemp("", "jepsen-")
	if err != nil {
		return err
	}
	s.notes.Data = data
	options := cluster.Options{
		Dir: data, Build: s.o.Build, Nodes: s.o.Nodes, Layout: cluster.Layouts[s.o.Layout],
		Tools: filepath.Join(s.o.Root, "test/shim"),
	}
	if s.o.Groups > 0 {
		options.Settings = fmt.Sprintf("mail_groups = %d;\n", s.o.Groups)
	}
	options.Settings += workload.Settings(s.o.Workload)
	if s.o.needs("member") {
		options.Spares = 1
	}
	if s.o.needs("power") {
		options.Shim = filepath.Join(s.o.Build, "test/shim/faultshim.so")
		if _, err := os.Stat(options.Shim); err != nil {
			return fmt.Errorf("power cuts need the shim: %w", err)
		}
	}
	if s.o.isSick() {
		options.OwnDisks = nemesis.NeedsOwnDisks(s.o.Nemeses[0])
		options.SickShim = filepath.Join(s.o.Build, "test/shim/sickshim.so")
		if _, err := os.Stat(options.SickShim); err != nil {
			return fmt.Errorf("sick nodes need the shim: %w", err)
		}
	}
	options.Tune = s.o.Tune
	if s.o.isWatched() {
		options.Watched, options.Tune = true, nemesis.Tune(s.o.Nemeses[0])+s.o.Tune
	}
	if s.o.hasBucket() {
		options.Bucket, options.Tune = true, bucketTune+options.Tune
	}
	if s.o.Mutant != "" {
		options.Env = append(options.Env, "MURDER_MUTANT="+s.o.Mutant)
	}
	// Temporary files are this process's own: so is the origin of its runs.
	options.Origin = filepath.Join(os.TempDir(), fmt.Sprintf("origin%d-%d%s", s.o.Nodes, s.o.Groups, s.o.Layout))
	s.step("a cluster is made, if there is none yet")
	if err := cluster.Origin(ctx, options, options.Origin); err != nil {
		return fmt.Errorf("make a cluster: %w", err)
	}
	s.cluster, err = cluster.New(options, s.seed)
	return err
}

// drive is setup, load with faults, healing, final reads.
func (s *state) drive(ctx context.Context) error {
	env := workload.NewEnv(s.cluster)
	defer env.Close()
	env.Root, env.GoIMAP = s.o.Root, s.o.GoIMAP
	s.step("mailboxes")
	if err := s.work.Setup(ctx, env); err != nil {
		return fmt.Errorf("setup: %w", err)
	}
	out, err := history.NewWriter(s.dir)
	if err != nil {
		return err
	}
	s.out = out
	s.load = newLoad(s.o, env, s.work, s.seed, out)
	if s.faults, err = newFaults(ctx, s.o, s.cluster, s.seed, out, s.dir); err != nil {
		return err
	}
	s.step("load and faults")
	s.underFaults(ctx)
	// A sick run knows its length only now.
	if err := writeJSON(filepath.Join(s.dir, "test.json"), s.o); err != nil {
		return err
	}
	if !s.o.isSick() || s.faults.err == nil { // or else healing has failed already
		s.step("healing")
		s.recover(ctx)
	}
	if !errors.Is(s.faults.err, errUnreadable) {
		s.inBucket(ctx, "all mail moves to the bucket", s.flushMail)
		s.step("final reads")
		s.load.final(ctx, s.cluster)
		if s.o.Workload == workload.Objects {
			s.inBucket(ctx, "the store loses objects", s.loseObjects)
		}
		s.inBucket(ctx, "all mail is recalled", s.emptyBucket)
	}
	if _, err := out.Close(); err != nil {
		return err
	}
	s.notes.Skipped = s.faults.skipped
	if s.faults.err != nil {
		s.notes.failed("%v", s.faults.err)
	}
	return s.faults.script.Close()
}

// underFaults has clients work until the time is over and no fault is left.
func (s *state) underFaults(ctx context.Context) {
	if len(s.faults.nemeses) > 1 {
		s.cluster.BrokenUntil = time.Now().Add(s.o.Time)
	}
	// A replica that the balancer moves leaves its log behind too.
	if s.o.needs("member") || s.o.Nodes > 3 {
		defer s.cluster.KeepArchiving(ctx)()
	}
	load, stop := context.WithCancel(ctx)
	go func() {
		defer stop()
		if s.o.isSick() {
			s.sickRounds(ctx)
			return
		}
		drawn, cancel := context.WithTimeout(ctx, s.o.Time)
		defer cancel()
		if s.o.Script != nil {
			s.faults.replay(drawn, s.o.Script)
		} else {
			s.faults.run(drawn)
		}
		<-drawn.Done()
	}()
	s.load.run(load)
}

// recover heals what is left, waits until the cluster is whole, and has each node
// read all that it stores while nobody writes.
func (s *state) recover(ctx context.Context) {
	s.out.Write(history.Event{P: history.Nemesis, Type: history.OK, F: "heal"})
	s.cluster.Switch.Heal()
	for _, n := range s.cluster.Members() {
		if n.Paused() {
			n.Continue()
		}
		if err := n.Start(ctx); err != nil {
			s.notes.failed("after healing: %v", err)
		}
	}
	if err := s.cluster.AwaitWhole(ctx); err != nil {
		s.notes.failed("after healing: %v", err)
	}
	rest := time.Now().Add(s.o.Recovery)
	if err := s.cluster.Verify(ctx); err != nil {
		s.notes.failed("%v", err)
	}
	sleep(ctx, time.Until(rest))
}

// end dumps the logs, and restarts and stops all nodes cleanly.
func (s *state) end(ctx context.Context) {
	s.notes.Links = s.cluster.Switch.Count()
	for _, step := range []struct {
		name string
		do   func(n *cluster.Node) error
	}{
		{"log dump", func(n *cluster.Node) error {
			return n.DumpLog(ctx, s.nodeFile(n, "log.jsonl"))
		}},
		{"stop", (*cluster.Node).Stop},
		{"restart", func(n *cluster.Node) error { return n.Start(ctx) }},
		{"stop again", (*cluster.Node).Stop},
	} {
		if err := s.cluster.Each(step.do); err != nil {
			s.notes.failed("%s: %v", step.name, err)
		}
	}
	for _, n := range s.cluster.Members() {
		s.notes.Starts = append(s.notes.Starts, n.Starts())
	}
}

// nodeFile is a file about a node in the run's directory.
func (s *state) nodeFile(n *cluster.Node, name string) string {
	dir := filepath.Join(s.dir, "nodes", filepath.Base(n.Dir))
	os.MkdirAll(dir, 0o755)
	return filepath.Join(dir, name)
}

// keepNodes brings logs, cores and, of failed runs, data into the run's
// directory. The nodes are gone.
func (s *state) keepNodes() {
	for _, n := range s.cluster.Machines() {
		for _, path := range n.OldLogs() {
			if octets, err := os.ReadFile(path); err == nil {
				os.WriteFile(s.nodeFile(n, filepath.Base(path)), octets, 0o644)
			}
		}
		if octets, err := os.ReadFile(n.LogPath()); err == nil {
			os.WriteFile(s.nodeFile(n, "log"), octets, 0o644)
			s.notes.readLog(n.Name, octets)
		}
		cores, _ := filepath.Glob(filepath.Join(n.Dir, "core*"))
		for _, core := range cores {
			s.notes.failed("%s left a core: %s", n.Name, core)
			os.Rename(core, s.nodeFile(n, filepath.Base(core)))
		}
	}
	writeJSON(filepath.Join(s.dir, "notes.json"), &s.notes)
	writeJSON(filepath.Join(s.dir, "net.json"), s.notes.Links)
}

// keepData saves the data directories of a run that did not pass.
func keepData(dir, data string, verdict check.Verdict) error {
	defer cluster.Remove(data)
	if verdict == check.Pass || data == "" {
		return nil
	}
	nodes, err := os.ReadDir(data)
	if err != nil {
		return nil // judged again: they are there already
	}
	for _, node := range nodes {
		if _, err := os.Stat(filepath.Join(data, node.Name(), "data")); err != nil {
			continue // a spare one
		}
		tar := exec.Command("tar", "-cSf", filepath.Join(dir, "nodes", node.Name(), "data.tar"),
			"--exclude=*.sock", "-C", filepath.Join(data, node.Name()), "data")
		if out, err := tar.CombinedOutput(); err != nil {
			return fmt.Errorf("keep the data of %s: %w: %s", node.Name(), err,
				strings.TrimSpace(string(out)))
		}
	}
	return nil
}
