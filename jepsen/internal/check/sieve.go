package check

import "murder/jepsen/internal/history"

// FFilter is one attempt of an MTA to deliver a message to a user with a script.
const FFilter = "filter"

// FilterIn is the same for all attempts at one message.
type FilterIn struct {
	ID       string `json:"id"`
	Size     int    `json:"size"`
	Sender   string `json:"sender"`
	Redirect bool   `json:"redirect,omitempty"`
}

// FilterOut is what a key holds at the end. The folders and redirects count
// message ids. The others count senders.
type FilterOut struct {
	Own       map[string]int `json:"own"`
	Shared    map[string]int `json:"shared"` // a folder of another user
	Inbox     map[string]int `json:"inbox"`
	Redirects map[string]int `json:"redirects"`
	Replies   map[string]int `json:"replies"`
	Cut       map[string]int `json:"cut"` // replies without their final dot
}

// attempts are all deliveries of one message, or from one sender.
type attempts struct {
	in       FilterIn
	calls    []*history.Call
	accepted bool // one got a 250
	possible bool // one got a 250 or no reply
}

func addAttempt(all map[string]*attempts, name string, in FilterIn, c *history.Call) {
	if all[name] == nil {
		all[name] = &attempts{in: in}
	}
	a := all[name]
	a.calls = append(a.calls, c)
	a.accepted = a.accepted || c.Type == history.OK
	a.possible = a.possible || c.Type != history.Fail
}

// Sieve checks that a message is filed once however often it is delivered, that
// it is redirected at least once, and that a sender gets one vacation reply. A
// reply may be missing only if the relay saw it cut off before its final dot.
func Sieve(h *history.History, _ *Witness) Result {
	r := NewResult("sieve")
	byKey := map[string][]*history.Call{}
	for _, c := range h.Calls {
		if c.K != "" {
			byKey[c.K] = append(byKey[c.K], c)
		}
	}
	for _, key := range sortedKeys(byKey) {
		checkFiltered(&r, key, byKey[key])
	}
	if r.Count["retried"] == 0 || r.Count["replies"] == 0 {
		r.Undecided("no message was retried, or no reply was sent")
	}
	return r
}

func checkFiltered(r *Result, key string, calls []*history.Call) {
	messages, senders := map[string]*attempts{}, map[string]*attempts{}
	var finals []FilterOut
	for _, c := range calls {
		if c.F == FFilter {
			var in FilterIn
			decode(c.In, &in)
			addAttempt(messages, in.ID, in, c)
			addAttempt(senders, in.Sender, in, c)
		} else if c.Type == history.OK {
			var out FilterOut
			decode(c.Out, &out)
			finals = append(finals, out)
		}
	}
	if len(finals) == 0 {
		r.Undecided("%s was not read at the end", key)
		return
	}
	for _, c := range calls { // in the order of the history, once each
		if c.F != FFilter {
			continue
		}
		var in FilterIn
		decode(c.In, &in)
		if a := messages[in.ID]; a.calls[0] == c {
			checkFiled(r, a, finals)
		}
		if a := senders[in.Sender]; a.calls[0] == c {
			checkReplied(r, a, finals[0])
		}
	}
}

// A refusal may follow the copy in the shared folder, which is stored first.
func checkFiled(r *Result, a *attempts, finals []FilterOut) {
	id := a.in.ID
	r.Count["messages"]++
	if len(a.calls) > 1 {
		r.Count["retried"]++
	}
	for _, out := range finals {
		own, shared := out.Own[id], out.Shared[id]
		switch {
		case own > 1 || shared > 1:
			r.Failed(a.calls, "%s was filed %d times, and %d times in the shared folder",
				id, own, shared)
		case out.Inbox[id] > 0:
			r.Failed(a.calls, "%s is in INBOX", id)
		case own == 0 && a.accepted:
			r.Failed(a.calls, "%s was accepted and is lost", id)
		case own > 0 && !a.possible:
			r.Failed(a.calls, "%s was refused and is there", id)
		case own > shared:
			r.Failed(a.calls, "%s is missing from the shared folder", id)
		case a.in.Redirect && (own > 0) != (out.Redirects[id] > 0):
			r.Failed(a.calls, "%s was filed %d times and redirected %d times",
				id, own, out.Redirects[id])
		default:
			continue
		}
		return
	}
}

func checkReplied(r *Result, a *attempts, out FilterOut) {
	sender := a.in.Sender
	replies := out.Replies[sender]
	r.Count["replies"] += replies
	switch {
	case replies > 1:
		r.Failed(a.calls, "%s got %d replies", sender, replies)
	case replies > 0 && !a.possible:
		r.Failed(a.calls, "%s got a reply to refused mail", sender)
	case replies == 0 && a.accepted && out.Cut[sender] == 0:
		r.Failed(a.calls, "%s got no reply", sender)
	case replies == 0 && a.accepted:
		r.Count["replies lost at the final dot"]++
	}
}
