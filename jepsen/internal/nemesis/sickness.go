package nemesis

import (
	"context"
	"fmt"
	"time"

	"murder/jepsen/internal/cluster"
)

// target is the node that a step acts on.
type target struct {
	ctx  context.Context
	node *cluster.Node
	seed int64 // of the fault
}

// step is one action of a fault.
type step func(t target) error

// variant is one form of a fault.
type variant struct {
	what  string
	steps []step
}

// sickness is a kind of fault of one node that stays a member.
type sickness struct {
	name     string
	variants []variant
	group    int                 // its leader gets the fault
	felt     func(t target) bool // nil: the steps fail unless they have an effect
	after    step                // nil, or a check after the cure
}

const (
	slow     = 2 * time.Second
	sluggish = 300 * time.Millisecond
	hung     = cluster.Hung
	year     = 365 * 24 * time.Hour
	lowSpace = 100 << 20 // bytes; below the default of store.space_min
	segments = "bodies/*.seg"
	groups   = "g[0-9]*" // the mail groups of a node, which need not include g1
)

var zeroMessagePage = zero(groups+"/data.mdb", pagesWith(`<[0-9.]+@jepsen>`))

var sicknesses = []sickness{
	{name: "slow-disk", group: 1, felt: wasDelayed, variants: []variant{
		does("syncs take 2 s", delay(cluster.Delays{Sync: slow})),
		does("every call takes 0.3 s",
			delay(cluster.Delays{Sync: sluggish, Read: sluggish, Write: sluggish})),
	}},
	{name: "hung-disk", group: 1, felt: wasDelayed, variants: []variant{
		does("every call hangs", delay(cluster.Delays{Sync: hung, Read: hung, Write: hung})),
		does("reads hang", delay(cluster.Delays{Read: hung})),
		does("writes of bodies hang", delay(cluster.Delays{Write: hung, Below: "bodies/"})),
	}},
	{name: "full-disk", group: 1, felt: isUnwell, variants: []variant{
		does("100 MiB are free", fill(lowSpace)),
		does("nothing is free", fill(0)),
		does("it starts with nothing free", stopNode, fill(0), startNode),
	}},
	{name: "lost-files", group: 1, variants: []variant{
		does("body files, while it runs", remove(segments)),
		does("bodies/", stopNode, remove("bodies"), startNode),
		does("a mail group's folder", stopNode, remove(groups), startNode),
		does("wal/", stopNode, remove("wal"), startNode),
	}},
	{name: "damaged-page", group: 1, variants: []variant{
		// The restart flushes the write buffer to the file.
		does("of a mail group, while it runs", stopNode, startNode, zeroMessagePage),
		does("of each body file, while it runs", zero(segments, middlePage)),
		does("of the body index", stopNode, zero("bodies/index/data.mdb", rootPage), startNode),
		does("of the directory", stopNode, zero("directory/data.mdb", pagesWith(`user.u0`)),
			startNode),
	}},
	{name: "clock-jump", group: 0, felt: wasShifted, after: undeleteUser, variants: []variant{
		does("a year ahead", removeUser, shift(year)),
		does("a year back", removeUser, shift(-year)),
		does("it starts a year ahead", removeUser, stopNode, shift(year), startNode),
	}},
}

func does(what string, steps ...step) variant { return variant{what: what, steps: steps} }

func delay(d cluster.Delays) step { return func(t target) error { return t.node.DelayDisk(d) } }
func fill(free uint64) step       { return func(t target) error { return t.node.FillDisk(free) } }
func shift(by time.Duration) step { return func(t target) error { return t.node.ShiftClock(by) } }

func stopNode(t target) error  { return t.node.Stop() }
func startNode(t target) error { return t.node.Start(t.ctx) }

func wasDelayed(t target) bool { return t.node.WasDelayed() }
func wasShifted(t target) bool { return t.node.WasShifted() }

func isUnwell(t target) bool {
	status, err := t.node.Status(t.ctx)
	return err != nil || status.Health.State != "well"
}

func removedUser(t target) string { return fmt.Sprintf("removed%d", t.seed) }

// removeUser leaves something that a wrong clock could purge too early.
func removeUser(t target) error {
	_, err := t.node.Ctl(t.ctx, cluster.Password+"\n", "user", "add", removedUser(t))
	if err == nil {
		_, err = t.node.Ctl(t.ctx, "", "user", "remove", removedUser(t))
	}
	return err
}

func undeleteUser(t target) error {
	out, err := t.node.Ctl(t.ctx, "", "mailbox", "undelete", "user."+removedUser(t))
	if err != nil {
		return fmt.Errorf("a removed user is lost: %w%s", err, out)
	}
	return nil
}
