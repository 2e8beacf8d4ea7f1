package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"murder/jepsen/internal/run"
)

func TestTheGateHasItsTime(t *testing.T) {
	const fast, slow = 8 * time.Second, 14 * time.Second
	for _, besides := range []time.Duration{fast, slow} {
		gone := 20 * time.Second // a cluster is made
		for i, p := range gate {
			load := gateLoad(gone, gate[i:], besides)
			if load < time.Duration(len(p.nemeses))*gateLoadMin {
				t.Errorf("%s: only %s of load", p, load)
			}
			gone += load + besides
		}
		if gone > gateTime {
			t.Errorf("%s besides the load: it takes %s", besides, gone)
		}
	}
}

func TestWhatIsChosenIsRun(t *testing.T) {
	tests := map[string]struct {
		workloads string
		nemeses   []string
		plans     string
	}{
		"nothing":     {"", nil, fmt.Sprint(gate)},
		"a workload":  {"feed,dir", nil, "[feed+power dir+kill]"},
		"both":        {"move", []string{"kill", "pause"}, "[move+kill+pause]"},
		"one nemesis": {"", []string{"stop"}, ""},
	}
	for name, test := range tests {
		plans := chosen(test.workloads, test.nemeses)
		if test.plans != "" && fmt.Sprint(plans) != test.plans {
			t.Errorf("%s: %v", name, plans)
		}
		for _, p := range plans {
			if len(test.nemeses) > 0 && fmt.Sprint(p.nemeses) != fmt.Sprint(test.nemeses) {
				t.Errorf("%s: %v", name, p)
			}
		}
	}
}

func TestTheLongModeHasTheWatchedFaults(t *testing.T) {
	const watched = "[sick+cut-link sick+black-hole sick+copy sick+setting " +
		"sick+cut-link@pair sick+black-hole@pair"
	for want, o := range map[string]run.Options{
		watched + " append+kill ": {Nodes: 3},
		watched + "]":             {Nodes: 3, Workload: "sick"},
		"[append+kill flags+kill": {Nodes: 5},
		"[move+kill move+stop":    {Nodes: 3, Workload: "move"},
		"[sick+copy@pair]":        {Nodes: 3, Nemeses: []string{"copy@pair"}},
		"[sick+copy move+kill]":   {Nodes: 3, Workload: "move", Nemeses: []string{"kill", "copy"}},
	} {
		if got := fmt.Sprint(pairsOf(&o)); !strings.HasPrefix(got, want) {
			t.Errorf("%.150s, not %s", got, want)
		}
	}
}
