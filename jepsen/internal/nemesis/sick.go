package nemesis

import (
	"context"
	"fmt"

	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/gen"
)

func init() {
	for _, kind := range sicknesses {
		kind := kind
		makers[kind.name] = func(c *cluster.Cluster) Nemesis { return &sick{sickness: kind, c: c} }
	}
}

// SickNames lists the nemeses that make a node sick.
func SickNames() (names []string) {
	for _, kind := range sicknesses {
		names = append(names, kind.name)
	}
	return append(names, Destroy)
}

// Variants is the number of faults after which one of SickNames or WatchedNames has
// taken every form. It is 0 for other nemeses.
func Variants(name string) int {
	if name == Destroy {
		return len(preludes)
	}
	for _, kind := range sicknesses {
		if kind.name == name {
			return len(kind.variants)
		}
	}
	return len(findWatched(name).whats)
}

// NeedsOwnDisks is whether the nemesis fills a disk.
func NeedsOwnDisks(name string) bool { return name == "full-disk" || name == Destroy }

// rotation goes through the variants in order, from one that is drawn.
type rotation struct{ turn int }

func (r *rotation) next(draws *gen.Stream, v View, count int) int {
	if r.turn == 0 && v.First > 0 {
		r.turn = count + v.First - 2
	} else if r.turn == 0 {
		r.turn = draws.Intn(count)
	}
	r.turn++
	return r.turn % count
}

func needsThreeNodes(caps cluster.Caps) string {
	if caps.Members != 3 {
		return "the cluster does not have three nodes"
	}
	return ""
}

// apply takes each step on all nodes before the next step.
func (v variant) apply(ctx context.Context, f *Fault, nodes ...*cluster.Node) error {
	for _, do := range v.steps {
		for _, n := range nodes {
			if err := do(target{ctx, n, f.Seed}); err != nil {
				return err
			}
		}
	}
	return nil
}

// sick gives one node a sickness. After the cure, the node must recover without
// a restart and with no other command than `verify`.
type sick struct {
	sickness
	rotation
	c      *cluster.Cluster
	target target
}

func (s *sick) Name() string                   { return s.name }
func (s *sick) Needs(caps cluster.Caps) string { return needsThreeNodes(caps) }

func (s *sick) Next(draws *gen.Stream, v View) Fault {
	i := s.next(draws, v, len(s.variants))
	return Fault{Nemesis: s.name, What: s.variants[i].what, Variant: i, Hold: v.hold(draws),
		Seed: draws.Int63()}
}

func (s *sick) Inject(ctx context.Context, f *Fault) error {
	s.c.ArchiveRunning(ctx) // a rebuilt replica loses its log
	f.Sick = leaderName(ctx, s.c, int64(s.group))
	f.Nodes, f.Down = []string{f.Sick}, []string{f.Sick}
	s.target = target{ctx, s.c.Node(f.Sick), f.Seed}
	return s.variants[f.Variant].apply(ctx, f, s.target.node)
}

func (s *sick) Acted(f *Fault) error {
	if s.felt != nil && !s.felt(s.target) {
		return fmt.Errorf("%s shows no effect", f.Sick)
	}
	return nil
}

func (s *sick) Heal(ctx context.Context) error {
	t := s.target
	if t.node == nil {
		return nil
	}
	s.target.node = nil
	if err := t.node.Cure(); err != nil {
		return err
	}
	if !t.node.Running() {
		return fmt.Errorf("%s has exited", t.node.Name)
	}
	if err := s.c.AwaitRepair(ctx, t.node); err != nil || s.after == nil {
		return err
	}
	return s.after(t)
}
