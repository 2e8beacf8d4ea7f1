package check

import (
	"math"
	"strings"

	"murder/jepsen/internal/history"
)

// Operations of the schedule workload.
const (
	FInvite  = "invite"  // the organiser appends a word to a meeting's title, and moves it
	FAnswer  = "answer"  // an attendee accepts
	FInbox   = "inbox"   // an attendee reads the scheduling inbox, and empties it
	FBooking = "booking" // reads the room's copy of a meeting
	FMeeting = "meeting" // reads all copies of a meeting
)

// Room and Guests attend every meeting. The guests' keys sort last, so that the final
// reads of their inboxes follow those of the meetings.
const Room = "room"

var Guests = []string{"z0", "z1"}

// Copy is what one user has of a meeting; it is zero if there is none.
type Copy struct {
	Title   string `json:"title,omitempty"`
	Start   string `json:"start,omitempty"`
	Answers string `json:"answers,omitempty"` // "room=ACCEPTED z0=NEEDS-ACTION ..."
}

// Copies has the organiser's first.
type Copies []Copy

// Converged is true if all copies agree, and the room has answered.
func (copies Copies) Converged() bool {
	for _, other := range copies {
		if other != copies[0] {
			return false
		}
	}
	return !strings.Contains(copies[0].Answers, Room+"=NEEDS-ACTION")
}

// Notice is a message in an inbox. An inbox lists them in the order of their arrival.
type Notice struct {
	Name    string `json:"name"`
	Meeting string `json:"meeting"`
	Title   string `json:"title"`
}

// Schedule checks that the copies of each meeting converge, that each guest gets each
// change once and in order, and that the room is never booked twice.
func Schedule(h *history.History, _ *Witness) Result {
	r := NewResult("schedule")
	byKey := h.ByKey()
	words := map[string]bool{} // the changes that took effect
	booked := map[string]string{}
	var holds []hold
	for _, key := range sortedKeys(byKey) {
		if byKey[key][0].F == FInbox {
			continue
		}
		holds = append(holds, holdsOf(byKey[key])...)
		final := checkMeeting(&r, key, byKey[key], words)
		if !strings.Contains(final.Answers, Room+"=ACCEPTED") {
			continue
		}
		if other := booked[final.Start]; other != "" {
			r.Failed(nil, "%s and %s both have the room at %s", other, key, final.Start)
		}
		booked[final.Start] = key
	}
	r.Count["changes"], r.Count["bookings"] = len(words), len(booked)
	r.Count["holds"] = len(holds)
	checkHolds(&r, holds)
	if len(booked) == 0 {
		r.Undecided("the room has accepted no meeting")
	}
	for _, guest := range Guests {
		if r.Verdict != Unknown {
			checkInbox(&r, guest, byKey[guest+"/inbox"], words)
		}
	}
	return r
}

// hold is a part of the history in which a meeting certainly had the room. It begins when
// a read that shows the acceptance has ended, so that read may be stale. It ends when a
// change begins that the copy lacks, unless that change has failed.
type hold struct {
	read  *history.Call
	start string // meetings last an hour and start on the hour
	until int    // an index in the history
}

// holdsOf takes the calls of one meeting.
func holdsOf(calls []*history.Call) []hold {
	var holds []hold
	for _, read := range calls {
		if read.F != FBooking || read.Type != history.OK {
			continue
		}
		var seen Copy
		decode(read.Out, &seen)
		until := nextChange(calls, seen.Title)
		if strings.Contains(seen.Answers, Room+"=ACCEPTED") && read.End.I < until {
			holds = append(holds, hold{read, seen.Start, until})
		}
	}
	return holds
}

// nextChange is the beginning of the first change that may follow the one with this title.
func nextChange(calls []*history.Call, title string) int {
	first := math.MaxInt
	for _, call := range calls {
		if call.F != FInvite || call.Type == history.Fail || call.Begin.I > first {
			continue
		}
		var word string
		decode(call.In, &word)
		if !strings.Contains(" "+title+" ", " "+word+" ") {
			first = call.Begin.I
		}
	}
	return first
}

// checkHolds finds double bookings that a later change may have removed.
func checkHolds(r *Result, holds []hold) {
	byStart := map[string][]hold{}
	for _, b := range holds {
		for _, a := range byStart[b.start] {
			if a.read.K != b.read.K && a.read.End.I < b.until && b.read.End.I < a.until {
				r.Failed([]*history.Call{a.read, b.read},
					"%s and %s both had the room at %s", a.read.K, b.read.K, b.start)
			}
		}
		byStart[b.start] = append(byStart[b.start], b)
	}
}

// checkMeeting adds to `words`, and returns the organiser's final copy.
func checkMeeting(r *Result, key string, calls []*history.Call, words map[string]bool) Copy {
	var copies Copies
	for _, call := range calls {
		if call.F == FMeeting && call.Type == history.OK {
			copies = nil
			decode(call.Out, &copies)
			if !copies.Converged() {
				r.Failed([]*history.Call{call}, "%s has not converged: %v", key, copies)
			}
		}
	}
	if copies == nil {
		r.Undecided("%s was not read at the end", key)
		return Copy{}
	}
	for _, word := range strings.Fields(copies[0].Title) {
		words[word] = true
	}
	for _, call := range calls {
		if call.F != FInvite || call.Type == history.Info {
			continue
		}
		var word string
		decode(call.In, &word)
		if words[word] != (call.Type == history.OK) {
			r.Failed([]*history.Call{call}, "%s has the title %q", key, copies[0].Title)
		}
	}
	return copies[0]
}

func checkInbox(r *Result, guest string, calls []*history.Call, words map[string]bool) {
	names := map[string]string{} // by word
	complete := false
	for _, call := range calls {
		if call.Type != history.OK {
			continue
		}
		complete = complete || call.Final
		var notices []Notice
		decode(call.Out, &notices)
		titles := map[string]string{} // the latest, by meeting
		for _, n := range notices {
			word := n.Title[strings.LastIndex(n.Title, " ")+1:]
			switch evidence := []*history.Call{call}; {
			case !words[word]:
				r.Failed(evidence, "%s got %s, which never took effect", guest, word)
			case names[word] != "" && names[word] != n.Name:
				r.Failed(evidence, "%s got %s twice", guest, word)
			case !strings.HasPrefix(n.Title, titles[n.Meeting]):
				r.Failed(evidence, "%s got %s out of order", guest, word)
			}
			names[word], titles[n.Meeting] = n.Name, n.Title
		}
	}
	if !complete {
		r.Undecided("the inbox of %s was not read at the end", guest)
	} else if len(names) < len(words) {
		r.Failed(nil, "%s got %d of %d changes", guest, len(names), len(words))
	}
}
