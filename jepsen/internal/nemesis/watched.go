package nemesis

import (
	"context"
	"time"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/gen"
)

// Watched is a nemesis whose faults are judged by readiness and `murderctl status`
// (check.Period).
type Watched interface {
	Nemesis
	// Settle follows Inject, and returns once status must show the fault.
	Settle(ctx context.Context, f *Fault) check.Expectation
}

// watchedKind is a row of the table of these nemeses.
type watchedKind struct {
	name  string
	whats []string // of the variants
	tune  string   // for MURDER_TUNE
	make  func(w watched) Watched
}

var watchedKinds = []watchedKind{
	{"cut-link", whatsOf(cuts), "", func(w watched) Watched { return newBrokenLinks(w, cuts, cutRule) }},
	{"black-hole", whatsOf(holes), "", func(w watched) Watched { return newBrokenLinks(w, holes, holeRule) }},
	{"copy", whatsOf(copyings), "", func(w watched) Watched { return &copies{watched: w} }},
	{"setting", whatsOf(typos), settingTune, func(w watched) Watched { return &setting{watched: w} }},
}

func init() {
	for _, kind := range watchedKinds {
		kind := kind
		makers[kind.name] = func(c *cluster.Cluster) Nemesis {
			return kind.make(watched{watchedKind: kind, c: c})
		}
	}
}

// titled is the part that the variants of all kinds share.
type titled struct{ what string }

func (t titled) title() string { return t.what }

func whatsOf[V interface{ title() string }](variants []V) (whats []string) {
	for _, v := range variants {
		whats = append(whats, v.title())
	}
	return whats
}

// WatchedNames lists the nemeses that are Watched.
func WatchedNames() (names []string) {
	for _, kind := range watchedKinds {
		names = append(names, kind.name)
	}
	return names
}

// findWatched returns the zero value for other nemeses.
func findWatched(name string) watchedKind {
	for _, kind := range watchedKinds {
		if kind.name == name {
			return kind
		}
	}
	return watchedKind{}
}

// IsWatched is whether the nemesis is one of WatchedNames.
func IsWatched(name string) bool { return findWatched(name).name != "" }

// Tune is what the nemesis needs in MURDER_TUNE; it ends with a comma, or is "".
func Tune(name string) string { return findWatched(name).tune }

// watched is the part that these nemeses share.
type watched struct {
	watchedKind
	rotation
	c *cluster.Cluster
}

func (w *watched) Name() string                   { return w.name }
func (w *watched) Needs(caps cluster.Caps) string { return needsThreeNodes(caps) }

func (w *watched) Next(draws *gen.Stream, v View) Fault {
	i := w.next(draws, v, len(w.whats))
	return Fault{Nemesis: w.name, What: w.whats[i], Variant: i, Hold: v.hold(draws),
		Seed: draws.Int63()}
}

// cast returns the leader of mail group 1, another frontend, and the third node.
func (w *watched) cast(ctx context.Context, f *Fault) []string {
	first := leaderName(ctx, w.c, 1)
	frontends := others(namesOf(w.c.Frontends()), first)
	second := frontends[f.Seed%int64(len(frontends))]
	return []string{first, second, others(others(w.c.Names(), first), second)[0]}
}

// rest is false if the context has ended first.
func rest(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
