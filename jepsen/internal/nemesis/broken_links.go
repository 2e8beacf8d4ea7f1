package nemesis

import (
	"context"
	"fmt"

	"murder/jepsen/internal/check"
	wire "murder/jepsen/internal/net"
)

// holeRule is a path whose MTU is too small, and that sends no ICMP.
var holeRule = wire.Rule{MTU: 1400}

// The nodes of a breakage, as indexes into watched.cast. In a pair the first two are the
// servers.
const (
	theLeader = iota
	theSecond
	theThird
)

// breakage is the directions of links that get a rule.
type breakage struct {
	titled
	ways     [][2]int // from, to
	isolates bool     // the leader has no link left
}

var cuts = []breakage{
	{titled{"a link of the leader"}, [][2]int{{theLeader, theSecond}, {theSecond, theLeader}}, false},
	{titled{"one way, from the leader"}, [][2]int{{theLeader, theSecond}}, false},
	{titled{"the link between the followers"}, [][2]int{{theSecond, theThird}, {theThird, theSecond}}, false},
	{titled{"one way, to the leader"}, [][2]int{{theSecond, theLeader}}, false},
}

// Any two in a row have one link and all links of a node.
var holes = []breakage{
	cuts[0],
	{titled{"all links, from the leader"}, [][2]int{{theLeader, theSecond}, {theLeader, theThird}}, true},
	cuts[1],
	{titled{"all links, to the leader"}, [][2]int{{theSecond, theLeader}, {theThird, theLeader}}, true},
	cuts[3],
	{titled{"all links of the leader"}, [][2]int{{theLeader, theSecond}, {theLeader, theThird},
		{theSecond, theLeader}, {theThird, theLeader}}, true},
}

// brokenLinks is the nemeses cut-link and black-hole.
type brokenLinks struct {
	watched
	variants []breakage
	rule     wire.Rule
	links    links
}

func newBrokenLinks(w watched, variants []breakage, rule wire.Rule) Watched {
	return &brokenLinks{watched: w, variants: variants, rule: rule, links: links{c: w.c}}
}

func (b *brokenLinks) Inject(ctx context.Context, f *Fault) error {
	chosen, cast := b.variants[f.Variant], b.cast(ctx, f)
	for _, way := range chosen.ways {
		f.Rules = append(f.Rules, LinkRule{cast[way[0]], cast[way[1]], b.rule})
	}
	if chosen.isolates {
		f.Nodes, f.Down = cast[:1], cast[:1]
	}
	b.links.impose(f.Rules)
	return nil
}

func (b *brokenLinks) Settle(ctx context.Context, f *Fault) check.Expectation {
	e := check.Expectation{Grace: check.LinkGrace, Serving: namesOf(b.c.Frontends()),
		Trouble: true, NoneMayFail: true}
	if b.variants[f.Variant].isolates {
		e.Isolated = f.Nodes[0]
		e.Serving = others(e.Serving, e.Isolated)
		e.Says = []string{`^.*\b` + e.Isolated + `\b`}
	} else {
		e.Says = []string{fmt.Sprintf(`^.*(%[1]s: .*link to %[2]s|%[2]s: .*link to %[1]s)`,
			f.Rules[0].From, f.Rules[0].To)}
	}
	rest(ctx, e.Grace)
	return e
}

func (b *brokenLinks) Acted(f *Fault) error           { return b.links.Acted(f) }
func (b *brokenLinks) Heal(ctx context.Context) error { return b.links.Heal(ctx) }
