package check

import (
	"fmt"
	"regexp"
	"sort"
	"strings"
	"time"

	"murder/jepsen/internal/history"
)

// A watched fault is a broken link, a booted copy or a differing setting. The tester
// polls /health/ready and `murderctl status` at all nodes while it lasts.
const (
	// FPoll is an event of the nemesis, with a Poll.
	FPoll = "poll"
	// FWatched is an event of the nemesis, with a Period. It follows the recovery.
	FWatched = "watched"
)

const (
	// LinkGrace is the time that a cluster has to route round a broken link.
	LinkGrace = 15 * time.Second
	// WaitMax is how long an operation at a ready node may take.
	WaitMax = 10 * time.Second
	// CopyStatus is the exit status of a murderd that is a copy.
	CopyStatus = 78
	// pollsMin is the number of polls that a verdict on status needs.
	pollsMin = 3
)

// The names of the results, and a count.
const (
	ReadinessName = "readiness"
	ReportsName   = "reports"
	CountPolls    = "polls"
)

// Report is what one node answered.
type Report struct {
	Readiness string `json:"readiness"` // the first word of /health/ready
	State     string `json:"state"`
	MayFail   int    `json:"may_fail"`
	Leaders   string `json:"leaders"` // the node of each group
	// Text is the verdict, and a line for each trouble, refused copy and member.
	Text  string `json:"text"`
	Error string `json:"error,omitempty"`
}

func (r Report) isReady() bool { return r.Readiness == "ready" }

// hasTrouble is false for "changing", which the balancer may cause at any time.
func (r Report) hasTrouble() bool { return r.State != "well" && r.State != "changing" }

func (r Report) verdict() string {
	line, _, _ := strings.Cut(r.Text, "\n")
	return line
}

// Poll is the reports of all members, by name.
type Poll map[string]Report

func (p Poll) nodes() (names []string) {
	for name := range p {
		names = append(names, name)
	}
	sort.Strings(names)
	return names
}

// Unwell describes a node that has not recovered, or is "". A witness is never ready.
func (p Poll) Unwell() string {
	for _, node := range p.nodes() {
		r := p[node]
		if r.State != "well" || r.MayFail == 0 || !r.isReady() && r.Readiness != "wrong_role" {
			return fmt.Sprintf("%s is %s and says %q%s", node, r.Readiness, r.verdict(), r.Error)
		}
	}
	return ""
}

// Expectation is what a fault allows.
type Expectation struct {
	Grace     time.Duration `json:"grace"`               // before service is judged
	Serving   []string      `json:"serving"`             // the nodes that must be ready
	Deferring string        `json:"deferring,omitempty"` // may answer LMTP with 4xx

	Trouble     bool     `json:"trouble"` // status must not be well; otherwise it must
	NoneMayFail bool     `json:"none_may_fail"`
	Says        []string `json:"says"`               // regular expressions for Report.Text
	Isolated    string   `json:"isolated,omitempty"` // cannot know the cause, so Says is not for it

	Copies []CopyEnd `json:"copies,omitempty"`
}

// CopyEnd is what became of a booted copy.
type CopyEnd struct {
	Of       string   `json:"of"`
	Running  bool     `json:"running"`
	Status   int      `json:"status"`
	Log      string   `json:"log"`      // its last lines
	Accepted []string `json:"accepted"` // requests, while it could reach the originals
}

// Period is one watched fault. The times are those of the history.
type Period struct {
	Expectation
	What    string        `json:"what"`
	Begin   time.Duration `json:"begin"`   // the fault is in place
	Noticed time.Duration `json:"noticed"` // status must show it from now on
	Healed  time.Duration `json:"healed"`
}

// watch is a period with its polls. It ends with the recovery.
type watch struct {
	Period
	end   time.Duration
	polls []timedPoll
}

type timedPoll struct {
	Poll
	at time.Duration
}

func timeOf(event history.Event) time.Duration { return time.Duration(event.T) * time.Microsecond }

func watchedPeriods(h *history.History) (all []watch) {
	var w watch
	for _, event := range h.Events {
		switch event.F {
		case FPoll:
			poll := timedPoll{at: timeOf(event)}
			decode(event.V, &poll.Poll)
			w.polls = append(w.polls, poll)
		case FWatched:
			decode(event.V, &w.Period)
			w.end = timeOf(event)
			all, w = append(all, w), watch{}
		}
	}
	return all
}

func (w *watch) between(from, to time.Duration) (polls []timedPoll) {
	for _, poll := range w.polls {
		if poll.at >= from && poll.at <= to {
			polls = append(polls, poll)
		}
	}
	return polls
}

func (w *watch) failed(r *Result, poll timedPoll, format string, args ...interface{}) {
	r.Failed(nil, "%s: at %.1f s, %s", w.What, poll.at.Seconds(), fmt.Sprintf(format, args...))
}

// ---- service ----

// The refusals of LMTP, and of IMAP for a message's size, as client.Outcome words them.
var (
	deferred = regexp.MustCompile(`^NO \[\] 4\d\d`)
	bounced  = regexp.MustCompile(`^NO (\[\] 5\d\d|\[TOOBIG\])`)
)

// Readiness judges service, from the end of a fault's grace time until the cluster has
// recovered. The nodes that must serve are ready, and every operation at a ready node
// succeeds. No message is ever refused for good.
func Readiness(h *history.History, _ *Witness) Result {
	r := NewResult(ReadinessName)
	for _, call := range h.Calls {
		if bounced.MatchString(call.End.Why) {
			r.Failed([]*history.Call{call}, "mail for %s bounced: %s", call.K, call.End.Why)
		}
	}
	for _, w := range watchedPeriods(h) {
		w.judgeReadiness(&r)
		byKey := h.ByKey()
		for _, key := range sortedKeys(byKey) {
			w.judgeUser(&r, key, byKey[key])
		}
	}
	return r
}

func (w *watch) judgeReadiness(r *Result) {
	for _, node := range w.Serving {
		for _, poll := range w.between(w.Begin+w.Grace, w.end) {
			if report := poll.Poll[node]; !report.isReady() {
				w.failed(r, poll, "%s is not ready: %s%s", node, report.Readiness, report.Error)
				break
			}
		}
	}
}

// judgeUser also wants each kind of operation to be done before the fault is healed.
func (w *watch) judgeUser(r *Result, key string, calls []*history.Call) {
	served := map[string]bool{}
	for _, call := range calls {
		if w.judgeCall(r, call) && timeOf(call.End) <= w.Healed {
			served[kindOf(call)] = true
		}
	}
	for _, kind := range everyKind {
		if !served[kind] {
			r.Undecided("%s: %s completed no %s", w.What, key, kind)
		}
	}
}

// judgeCall counts only the wait after the grace time. It returns whether the call
// began after that time and succeeded.
func (w *watch) judgeCall(r *Result, call *history.Call) bool {
	from, begin, end := w.Begin+w.Grace, timeOf(call.Begin), timeOf(call.End)
	inside := begin >= from
	if !inside {
		begin = from
	}
	if end < begin || begin > w.end || !w.wasReady(call.End.Node, begin, end) {
		return false
	}
	ms := r.countWait((end - begin).Microseconds())
	excused := call.End.Node == w.Deferring && deferred.MatchString(call.End.Why)
	switch one := []*history.Call{call}; {
	case inside && call.Type != history.OK && !excused:
		r.Failed(one, "%s: a ready node did not serve %s: %s", w.What, call.K, call.End.Why)
	case end-begin >= WaitMax:
		r.Failed(one, "%s: %s waited %d ms at a ready node", w.What, call.K, ms)
	}
	return inside && call.Type == history.OK
}

// wasReady is whether the node had to be ready, or said so from the last poll before
// `begin` to the first one after `end`.
func (w *watch) wasReady(node string, begin, end time.Duration) bool {
	for _, serving := range w.Serving {
		if serving == node {
			return true
		}
	}
	ready := false
	for _, poll := range w.polls {
		ready = poll.Poll[node].isReady() && (ready || poll.at <= begin)
		if poll.at > end {
			break
		}
	}
	return ready
}

// ---- status ----

// Reports judges `murderctl status` at every node. It shows the fault, keeps its state
// while the fault lasts, and is well again afterwards. If `strict`, neither its first line
// nor the leaders may go back and forth. That needs a quiet machine.
func Reports(strict bool) Func {
	return func(h *history.History, _ *Witness) Result {
		r := NewResult(ReportsName)
		for _, w := range watchedPeriods(h) {
			polls := w.between(w.Noticed, w.Healed)
			r.Count[CountPolls] += len(polls)
			if len(polls) < pollsMin {
				r.Undecided("%s: status was polled only %d times", w.What, len(polls))
				continue
			}
			for _, node := range polls[0].nodes() {
				w.judgeReports(&r, node, polls, strict)
			}
			if last := w.polls[len(w.polls)-1]; last.at < w.Healed {
				r.Undecided("%s: status was not polled after healing", w.What)
			} else if why := last.Unwell(); why != "" {
				w.failed(&r, last, "after healing, %s", why)
			}
		}
		return r
	}
}

// judgeReports reports the first wrong answer of the node. Status also shows each change
// of a leader for a moment, which the balancer or a loaded machine may cause.
func (w *watch) judgeReports(r *Result, node string, polls []timedPoll, strict bool) {
	var steady, lines, leaders trail
	elections := 0
	for _, poll := range polls {
		report := poll.Poll[node]
		if node != w.Isolated && strings.Contains(report.verdict(), "without a leader") {
			if elections++; 2*elections <= len(polls) {
				continue
			}
			w.failed(r, poll, "%s lacks a leader most of the time: %q", node, report.verdict())
			return
		}
		if why := w.contradiction(node, report); why != "" {
			w.failed(r, poll, "the status of %s %s: %q", node, why, report.verdict())
			return
		}
		var flapping trail
		switch {
		case steady.add(report.summary()) || len(steady) > 1:
			flapping = steady
		case strict && report.hasTrouble() && lines.add(report.verdict()):
			flapping = lines
		case strict && leaders.add(report.Leaders):
			flapping = leaders
		default:
			continue
		}
		w.failed(r, poll, "%s flaps: %q", node, flapping)
		return
	}
}

// trail is the values that something has had, one after the other.
type trail []string

// add is whether the value has returned after another one.
func (t *trail) add(value string) (returned bool) {
	if len(*t) > 0 && (*t)[len(*t)-1] == value {
		return false
	}
	for _, old := range *t {
		returned = returned || old == value
	}
	*t = append(*t, value)
	return returned
}

func (e *Expectation) contradiction(node string, report Report) string {
	switch {
	case report.Error != "":
		return "is not available (" + report.Error + ")"
	case report.hasTrouble() != e.Trouble:
		return "is " + report.State
	case e.NoneMayFail && report.MayFail > 0:
		return "says that a node may fail"
	case node == e.Isolated:
		return ""
	}
	for _, pattern := range e.Says {
		if !regexp.MustCompile(pattern).MatchString(report.Text) {
			return "lacks `" + pattern + "`"
		}
	}
	return ""
}

// summary is the part of a report that must not change at all.
func (r Report) summary() string {
	return fmt.Sprintf("ready %t, stopped %t", r.isReady(), r.State == "stopped")
}

// ---- copies ----

// BootedCopies: a booted copy stops with its status and message, and accepts no request while
// it can reach the originals.
func BootedCopies(h *history.History, _ *Witness) Result {
	r := NewResult("copies")
	for _, w := range watchedPeriods(h) {
		for _, end := range w.Copies {
			r.Count["copies"]++
			switch {
			case end.Running:
				r.Failed(nil, "%s: the copy of %s does not stop", w.What, end.Of)
			case end.Status != CopyStatus:
				r.Failed(nil, "%s: the copy of %s exited with %d", w.What, end.Of, end.Status)
			case !strings.Contains(end.Log, "is a copy of the node "+end.Of):
				r.Failed(nil, "%s: the copy of %s does not say why it stopped", w.What, end.Of)
			}
			if len(end.Accepted) > 0 {
				r.Failed(nil, "%s: the copy of %s accepted %q", w.What, end.Of, end.Accepted)
			}
		}
	}
	return r
}
