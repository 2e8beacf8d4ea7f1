package nemesis

import (
	"context"
	"errors"
	"time"

	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/gen"
	"murder/jepsen/internal/store"
)

// Store is the nemesis of the object store. A run with it has a bucket.
const Store = "store"

func init() {
	makers[Store] = func(c *cluster.Cluster) Nemesis { return &storeFault{c: c, variant: -1} }
}

var storeVariants = []struct {
	what   string
	faults store.Faults
}{
	{"slow", store.Faults{Delay: time.Second}},
	{"alters new objects", store.Faults{Puts: store.Altered}},
	{"down", store.Faults{Down: true}},
	{"forgets all objects", store.Faults{Gets: store.Forgotten}},
	{"loses replies", store.Faults{Unanswered: true}},
	{"loses new objects", store.Faults{Puts: store.Forgotten}},
	{"throttles", store.Faults{Throttled: true}},
	{"alters all objects", store.Faults{Gets: store.Altered}},
	{"writes late", store.Faults{Late: 4 * time.Second}},
	{"truncates new objects", store.Faults{Puts: store.Truncated}},
	{"lists late", store.Faults{Lag: 5 * time.Second}},
}

// storeFault takes the variants in turn, so that a short run has many of them.
type storeFault struct {
	c       *cluster.Cluster
	variant int
}

func (s *storeFault) Name() string              { return Store }
func (s *storeFault) Needs(cluster.Caps) string { return "" }

func (s *storeFault) Next(draws *gen.Stream, v View) Fault {
	if s.variant < 0 {
		s.variant = draws.Intn(len(storeVariants))
	}
	s.variant = (s.variant + 1) % len(storeVariants)
	f := Fault{Nemesis: Store, What: storeVariants[s.variant].what, Variant: s.variant,
		Hold: v.hold(draws)}
	if draws.Chance(0.2) {
		f.Nodes = []string{v.Nodes[draws.Intn(len(v.Nodes))]}
	}
	return f
}

func (s *storeFault) Inject(_ context.Context, f *Fault) error {
	faults := storeVariants[f.Variant].faults
	if len(f.Nodes) > 0 {
		faults.Only = f.Nodes[0]
	}
	s.c.Store.SetFaults(faults)
	return nil
}

func (s *storeFault) Acted(*Fault) error {
	if s.c.Store.Felt() == 0 {
		return errors.New("no request reached the store")
	}
	return nil
}

func (s *storeFault) Heal(context.Context) error {
	s.c.Store.SetFaults(store.Faults{})
	return nil
}
