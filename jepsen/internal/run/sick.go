package run

import (
	"context"
	"errors"
	"fmt"
	"time"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/gen"
	"murder/jepsen/internal/history"
	"murder/jepsen/internal/nemesis"
	"murder/jepsen/internal/workload"
)

// A run of the workload `sick` has one nemesis, and lasts for a number of faults
// instead of a time.

const (
	sickRate   = 30               // operations a second: latency must show the fault, not the load
	sickCalm   = 4 * time.Second  // before the first fault
	sickWindow = 8 * time.Second  // that is judged, after check.SickGrace
	auditLimit = 30 * time.Second // for the survivors to serve a mailbox again
	auditPause = 500 * time.Millisecond
)

var errUnreadable = errors.New("status said that a node may fail, but mail is unreadable")

func (o *Options) isSick() bool { return o.Workload == workload.Sick }

// fitSick sets the options that the workload `sick` determines.
func (o *Options) fitSick() error {
	if !o.isSick() {
		for _, name := range o.Nemeses {
			if nemesis.Variants(name) > 0 {
				return fmt.Errorf("the nemesis %s needs the workload %s", name, workload.Sick)
			}
		}
		return nil
	}
	if len(o.Nemeses) != 1 || nemesis.Variants(o.Nemeses[0]) == 0 {
		return fmt.Errorf("the workload %s needs one nemesis of %v", o.Workload,
			append(nemesis.SickNames(), nemesis.WatchedNames()...))
	}
	if count := nemesis.Variants(o.Nemeses[0]); o.Variant < 0 || o.Variant > count {
		return fmt.Errorf("the nemesis %s has the variants 1 to %d", o.Nemeses[0], count)
	}
	o.Workers = workload.SickWorkers
	if o.Rate > sickRate {
		o.Rate = sickRate
	}
	if o.Groups == 0 {
		o.Groups = 1
	}
	if o.Rounds == 0 {
		o.Rounds = nemesis.Variants(o.Nemeses[0])
	}
	return nil
}

// sickRounds injects the faults one after the other, until one ends in an error.
// The seed alone determines them, so a replay needs no script.
func (s *state) sickRounds(ctx context.Context) {
	view := s.faults.view
	view.HoldLow, view.HoldHigh = check.SickGrace+sickWindow, 0
	if s.o.isWatched() {
		view.HoldLow = watchedHold
	}
	sleep(ctx, sickCalm)
	for _, n := range s.faults.nemeses {
		draws := s.seed.Stream("nemesis " + n.Name())
		for i := 0; i < s.o.Rounds && s.faults.err == nil && ctx.Err() == nil; i++ {
			fault := n.Next(draws, view)
			s.step(fault.Nemesis + ": " + fault.What)
			s.faults.strike(ctx, s.observe(n), &fault)
		}
	}
	s.o.Time = s.out.Now()
}

func (s *state) observe(n nemesis.Nemesis) nemesis.Nemesis {
	if watched, ok := n.(nemesis.Watched); ok {
		return &watcher{Watched: watched, s: s}
	}
	return &observed{Nemesis: n, s: s}
}

func (s *state) writeNemesis(kind history.Type, f string, v interface{}) {
	s.out.Write(history.Event{P: history.Nemesis, Type: kind, F: f, V: gen.JSON(v)})
}

// observed is a nemesis that writes the events for check.Service and check.Status.
type observed struct {
	nemesis.Nemesis
	s      *state
	period *check.SickPeriod
	lost   bool // mail is unreadable, so healing would wait in vain
}

func (o *observed) Inject(ctx context.Context, f *nemesis.Fault) error {
	if err := o.Nemesis.Inject(ctx, f); err != nil {
		return err
	}
	var others []string
	for _, n := range o.s.cluster.Members() {
		if n.Name != f.Sick {
			others = append(others, n.Name)
		}
	}
	if f.Sick != "" {
		o.period = &check.SickPeriod{What: f.What, Healthy: others}
		o.s.writeNemesis(history.Invoke, check.FSick, o.period)
		return nil
	}
	o.s.writeNemesis(history.OK, check.FDestroyed,
		check.Destruction{What: f.What, Promise: f.Promise, Survivors: others})
	err := o.s.cluster.Each(func(n *cluster.Node) error { return o.s.load.audit(ctx, n) })
	o.lost = err != nil
	return err
}

func (o *observed) Heal(ctx context.Context) error {
	if o.period != nil {
		o.s.writeNemesis(history.OK, check.FSick, o.period)
	}
	if o.lost {
		return o.s.cluster.Each((*cluster.Node).Cure)
	}
	return o.Nemesis.Heal(ctx)
}

// audit reads all mail at a node.
func (l *load) audit(ctx context.Context, node *cluster.Node) error {
	client := l.work.NewClient(l.env, l.seed.Stream("audit "+node.Name), node)
	defer client.Close()
	process := l.newProcess()
	for _, key := range l.usedKeys() {
		end := time.Now().Add(auditLimit)
		for l.invoke(ctx, client, process, gen.Op{F: check.FAudit, K: key}) != history.OK {
			if time.Now().After(end) || !sleep(ctx, auditPause) {
				return errUnreadable
			}
		}
	}
	return nil
}

// atSickNode is whether a sick run's fault had hit the node during the call.
func (j *judged) atSickNode(call *history.Call) bool {
	for _, one := range j.script {
		during := call.End.T >= one.At.Microseconds() &&
			call.Begin.T <= (one.At+one.Held).Microseconds()
		for _, node := range one.Fault.Nodes {
			if j.o.isSick() && during && node == call.End.Node {
				return true
			}
		}
	}
	return false
}

// Count returns one count of the checker of that name.
func (v *Verdict) Count(checker, what string) int {
	for _, result := range v.Checks {
		if result.Name == checker {
			return result.Count[what]
		}
	}
	return 0
}
