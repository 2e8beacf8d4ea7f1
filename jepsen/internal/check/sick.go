package check

import (
	"time"

	"murder/jepsen/internal/history"
)

// FSick marks the time in which a node is sick: an Invoke of the nemesis once the
// fault is in place, and an OK before it is healed. Both have a SickPeriod.
const FSick = "sick"

// SickPeriod describes that time.
type SickPeriod struct {
	What    string   `json:"what"`
	Healthy []string `json:"healthy"` // the other nodes
}

const (
	// SickGrace is the time that a cluster has to route round a sick node.
	SickGrace = 10 * time.Second
	// SickBound is the promised limit of a read or delivery after that.
	SickBound = time.Second
	// InlineMax is the largest message that travels in its log entry.
	InlineMax = 16 << 10
)

// The name of Service's result, and its counts.
const (
	ServiceName  = "service"
	CountJudged  = "operations"
	CountSlowest = "slowest ms"
)

// The kinds of operation that every user must complete.
const (
	smallDelivery = "small delivery"
	largeDelivery = "large delivery"
)

var everyKind = []string{FRead, smallDelivery, largeDelivery}

// Service judges the healthy nodes, from SickGrace after a node falls sick until
// it is healed. Every user must complete a read and deliveries of both sizes. With
// a bound above 0 that must hold at each healthy node, and every operation there
// must succeed in less than the bound.
func Service(bound time.Duration) Func {
	return func(h *history.History, _ *Witness) Result {
		r := NewResult(ServiceName)
		w := window{bound: bound.Microseconds()}
		for _, event := range h.Events {
			switch {
			case event.F != FSick:
			case event.Type == history.Invoke:
				w.from = event.T + SickGrace.Microseconds()
			default:
				decode(event.V, &w.SickPeriod)
				w.to = event.T
				w.judge(&r, h)
			}
		}
		return r
	}
}

// window is the judged part of a sick period, in microseconds.
type window struct {
	SickPeriod
	from, to, bound int64
}

func (w *window) judge(r *Result, h *history.History) {
	byKey := h.ByKey()
	for _, key := range sortedKeys(byKey) {
		nodesServing := map[string]int{} // by kind
		for _, node := range w.Healthy {
			served := map[string]bool{}
			for _, call := range byKey[key] {
				if call.End.Node == node && w.judgeCall(r, call) {
					served[kindOf(call)] = true
				}
			}
			for kind := range served {
				nodesServing[kind]++
			}
		}
		for _, kind := range everyKind {
			if count := nodesServing[kind]; count == 0 || w.bound > 0 && count < len(w.Healthy) {
				r.Undecided("%s: %s completed a %s at %d of the nodes %v", w.What, key, kind,
					count, w.Healthy)
			}
		}
	}
}

// judgeCall counts only the time that the call spent in the window. It returns
// whether the call began and succeeded there.
func (w *window) judgeCall(r *Result, call *history.Call) bool {
	begin, end := call.Begin.T, call.End.T
	inside := begin >= w.from && end <= w.to
	if begin < w.from {
		begin = w.from
	}
	if end > w.to {
		end = w.to
	}
	if end < begin {
		return false
	}
	ms := r.countWait(end - begin)
	switch one := []*history.Call{call}; {
	case w.bound == 0:
	case inside && call.Type != history.OK:
		r.Failed(one, "%s: %s was not served: %s", w.What, call.K, call.End.Why)
	case end-begin >= w.bound:
		r.Failed(one, "%s: %s waited %d ms", w.What, call.K, ms)
	}
	return inside && call.Type == history.OK
}

// countWait counts a judged operation, and returns its wait in milliseconds.
func (r *Result) countWait(microseconds int64) int {
	ms := int(microseconds / 1000)
	r.Count[CountJudged]++
	if ms > r.Count[CountSlowest] {
		r.Count[CountSlowest] = ms
	}
	return ms
}

func kindOf(call *history.Call) string {
	if call.F != FDeliver {
		return call.F
	}
	var in AppendIn
	decode(call.In, &in)
	if in.Size > InlineMax {
		return largeDelivery
	}
	return smallDelivery
}

// Bodies: a whole message that any read returns is the one that was sent, and
// every final read succeeds.
func Bodies(h *history.History, _ *Witness) Result {
	r := NewResult("bodies")
	for _, call := range h.Calls {
		one := []*history.Call{call}
		if call.F == FFinal && call.Type != history.OK {
			r.Failed(one, "%s is unreadable: %s", call.K, call.End.Why)
		}
		if call.F != FRead || call.Type != history.OK {
			continue
		}
		var out ReadOut
		decode(call.Out, &out)
		for _, row := range out.Sampled {
			r.Count["bodies"]++
			if !row.Good {
				r.Failed(one, "%s: FETCH of UID %d is OK without the right bytes", call.K, row.UID)
			}
		}
	}
	return r
}
