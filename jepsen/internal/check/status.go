package check

import "murder/jepsen/internal/history"

const (
	// FDestroyed is an event of the nemesis, with a Destruction.
	FDestroyed = "destroyed"
	// FAudit reads a whole mailbox at a surviving node, before the destroyed one is
	// replaced. It is repeated if it fails, as it may during an election.
	FAudit = "audit"
)

// The name of Status's result, and its count.
const (
	StatusName   = "status"
	CountAudited = "messages"
)

// Destruction says why a node could be destroyed.
type Destruction struct {
	What      string   `json:"what"`
	Promise   string   `json:"promise"` // of `murderctl status`
	Survivors []string `json:"survivors"`
}

// Status: after a node was destroyed because status said that one may fail, each
// survivor returns every acknowledged message.
func Status(h *history.History, _ *Witness) Result {
	r := NewResult(StatusName)
	byKey := h.ByKey()
	until := len(h.Events)
	for i := until - 1; i >= 0; i-- {
		if h.Events[i].F != FDestroyed {
			continue
		}
		var d Destruction
		decode(h.Events[i].V, &d)
		for _, key := range sortedKeys(byKey) {
			for _, node := range d.Survivors {
				if audit := lastAudit(byKey[key], node, i, until); audit != nil {
					d.judge(&r, audit, byKey[key])
				} else if byKey[key][0].Begin.I < i {
					r.Undecided("%s: %s was not read at %s", d.What, key, node)
				}
			}
		}
		until = i
	}
	return r
}

func lastAudit(calls []*history.Call, node string, from, until int) (last *history.Call) {
	for _, call := range calls {
		if call.F == FAudit && call.End.Node == node && call.Begin.I > from && call.Begin.I < until {
			last = call
		}
	}
	return last
}

func (d *Destruction) judge(r *Result, audit *history.Call, calls []*history.Call) {
	if audit.Type != history.OK {
		r.Failed([]*history.Call{audit}, "%s is unreadable after %q (%s): %s", audit.K,
			d.Promise, d.What, audit.End.Why)
		return
	}
	var out ReadOut
	decode(audit.Out, &out)
	good := map[string]bool{}
	for _, row := range out.Rows {
		good[row.ID] = row.Good
	}
	for _, call := range calls {
		if call.F != FAppend && call.F != FDeliver || call.Type != history.OK || !call.Before(audit) {
			continue
		}
		var in AppendIn
		decode(call.In, &in)
		r.Count[CountAudited]++
		if !good[in.ID] {
			r.Failed([]*history.Call{call, audit}, "%s: message %s is lost after %q (%s)",
				audit.K, in.ID, d.Promise, d.What)
		}
	}
}
