package check

import (
	"sort"
	"testing"
	"time"

	"murder/jepsen/internal/history"
)

var (
	well   = Report{Readiness: "ready", State: "well", MayFail: 1, Text: "all is well"}
	broken = Report{Readiness: "ready", State: "trouble", Text: "trouble: n1: no link to n2\nlinks n1"}
	cutOff = Report{Readiness: "no_majority", State: "stopped", Text: "stopped"}
)

// story is a correct history until a test changes it. The fault isolates n3. It is judged
// from 15 s, healed at 30 s, and over at 32 s. There is a poll every second.
type story struct {
	Period
	polls []Poll
	calls []storyCall
}

type storyCall struct {
	from, to float64
	node     string
	end      history.Type
	why      string
	f        string
	v        interface{}
}

func newStory() *story {
	s := &story{Period: Period{Noticed: 15 * time.Second, Healed: 30 * time.Second,
		Expectation: Expectation{Grace: 15 * time.Second, Serving: []string{"n1", "n2"},
			Trouble: true, NoneMayFail: true, Says: []string{"^.*link to n2"}, Isolated: "n3"}}}
	for second := 0; second <= 32; second++ {
		if second < 3 || second > 30 {
			s.polls = append(s.polls, Poll{"n1": well, "n2": well, "n3": well})
		} else {
			s.polls = append(s.polls, Poll{"n1": broken, "n2": broken, "n3": cutOff})
		}
	}
	s.calls = []storyCall{
		{16, 16, "n1", history.OK, "", FRead, box()},
		{17, 17, "n2", history.OK, "", FDeliver, message("a")},
		{18, 18, "n2", history.OK, "", FDeliver, AppendIn{"b", InlineMax + 1}},
	}
	return s
}

func (s *story) deliver(from, to float64, node string, end history.Type, why string) {
	s.calls = append(s.calls, storyCall{from, to, node, end, why, FDeliver, message("c")})
}

// change alters a node's reports from one second to another.
func (s *story) change(node string, from, to int, edit func(r *Report)) {
	for _, poll := range s.polls[from : to+1] {
		report := poll[node]
		edit(&report)
		poll[node] = report
	}
}

func (s *story) past(t *testing.T) *past {
	p := &past{t: t}
	for _, c := range s.calls {
		p.timed(c.from, c.to, c.node, c.end, c.f, c.v)
		p.events[len(p.events)-1].Why = c.why
	}
	for second, poll := range s.polls {
		p.nemesis(float64(second), history.OK, FPoll, poll)
	}
	p.nemesis(32, history.OK, FWatched, s.Period)
	sort.SliceStable(p.events, func(a, b int) bool { return p.events[a].T < p.events[b].T })
	for i := range p.events {
		p.events[i].I = i
	}
	return p
}

type storyCase struct {
	tell    func(s *story)
	verdict Verdict
	word    string
}

func judgeStories(t *testing.T, checker Func, cases map[string]storyCase) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			s := newStory()
			c.tell(s)
			s.past(t).expect(checker, nil, c.verdict, c.word)
		})
	}
}

func TestReadiness(t *testing.T) {
	const ok, fail, info = history.OK, history.Fail, history.Info
	const later, never = "NO [] 451 4.3.0 later", "NO [] 550 5.1.1 unknown"
	ready := func(r *Report) { r.Readiness = "ready" }
	judgeStories(t, Readiness, map[string]storyCase{
		"correct":              {func(s *story) {}, Pass, ""},
		"refused in the grace": {func(s *story) { s.deliver(6, 16, "n1", fail, later) }, Pass, ""},
		"refused":              {func(s *story) { s.deliver(20, 20, "n1", fail, later) }, Fail, "did not serve"},
		"no reply":             {func(s *story) { s.deliver(20, 21, "n2", info, "EOF") }, Fail, "did not serve"},
		"refused in recovery":  {func(s *story) { s.deliver(31, 31, "n1", fail, later) }, Fail, "did not serve"},
		"waits for healing":    {func(s *story) { s.deliver(5, 30, "n1", ok, "") }, Fail, "waited 15000 ms"},
		"refused while unready": {func(s *story) {
			s.deliver(20, 20, "n3", fail, later)
			s.deliver(29, 31.5, "n3", fail, later)
		}, Pass, ""},
		"refused as it becomes unready": {func(s *story) {
			s.change("n3", 3, 20, ready)
			s.deliver(20.2, 20.4, "n3", fail, later)
		}, Pass, ""},
		"the isolated node claims to be ready": {func(s *story) {
			s.change("n3", 20, 21, ready)
			s.deliver(20.2, 20.4, "n3", fail, later)
		}, Fail, "did not serve"},
		"a node must be ready": {func(s *story) {
			s.change("n2", 25, 25, func(r *Report) { r.Readiness = "degraded" })
		}, Fail, "n2 is not ready: degraded"},
		"a kind is missing": {func(s *story) { s.calls = s.calls[:2] }, Unknown, "no large delivery"},
		"a kind only after healing": {func(s *story) { s.calls[0].from, s.calls[0].to = 31, 31 },
			Unknown, "no read"},
		"the odd node defers": {func(s *story) {
			s.Deferring = "n1"
			s.deliver(20, 20, "n1", fail, later)
		}, Pass, ""},
		"another node defers": {func(s *story) {
			s.Deferring = "n2"
			s.deliver(20, 20, "n1", fail, later)
		}, Fail, "did not serve"},
		"the odd node drops": {func(s *story) {
			s.Deferring = "n1"
			s.deliver(20, 20, "n1", fail, "EOF")
		}, Fail, "did not serve"},
		"bounced at any time": {func(s *story) { s.deliver(1, 1, "n3", fail, never) }, Fail, "bounced"},
		"too big":             {func(s *story) { s.deliver(1, 1, "n3", fail, "NO [TOOBIG] x") }, Fail, "bounced"},
	})
}

func TestReports(t *testing.T) {
	is := func(report Report) func(*Report) { return func(r *Report) { *r = report } }
	reworded := func(s *story) {
		s.change("n1", 20, 20, func(r *Report) { r.Text = "trouble: n1: an unreliable link to n2" })
	}
	moved := func(until int) func(s *story) {
		return func(s *story) { s.change("n1", 20, until, func(r *Report) { r.Leaders = "g1:2" }) }
	}
	electing := func(until int) func(s *story) {
		return func(s *story) {
			s.change("n1", 20, until, is(Report{State: "stopped", Text: "1 group without a leader"}))
		}
	}
	harmless := func(s *story) {
		s.Expectation = Expectation{}
		for node := range s.polls[0] {
			s.change(node, 0, 30, is(well))
		}
	}
	judgeStories(t, Reports(false), map[string]storyCase{
		"correct":                    {func(s *story) {}, Pass, ""},
		"reworded":                   {reworded, Pass, ""},
		"a leader moves and returns": {moved(22), Pass, ""},
		"an election":                {electing(21), Pass, ""},
		"no leader":                  {electing(28), Fail, "lacks a leader"},
		"noticed late":               {func(s *story) { s.change("n1", 3, 15, is(well)) }, Fail, "n1 is well"},
		"well once":                  {func(s *story) { s.change("n3", 22, 22, is(well)) }, Fail, "n3 is well"},
		"may fail": {func(s *story) { s.change("n2", 3, 30, func(r *Report) { r.MayFail = 1 }) },
			Fail, "may fail"},
		"the cause is not first": {func(s *story) {
			s.change("n2", 3, 30, func(r *Report) { r.Text = "trouble: slots\nno link to n2" })
		}, Fail, "lacks"},
		"no answer": {func(s *story) { s.change("n3", 20, 20, is(Report{Error: "EOF"})) }, Fail, "EOF"},
		"the state flaps": {func(s *story) {
			s.change("n1", 20, 20, func(r *Report) { r.State = "stopped" })
		}, Fail, "n1 flaps"},
		"readiness flaps": {func(s *story) {
			s.change("n3", 20, 20, func(r *Report) { r.Readiness = "ready" })
		}, Fail, "n3 flaps"},
		"never well again": {func(s *story) { s.change("n2", 31, 32, is(broken)) }, Fail, "after healing"},
		"never ready again": {func(s *story) {
			s.change("n2", 31, 32, func(r *Report) { r.Readiness = "cut_off" })
		}, Fail, "after healing"},
		"too few polls":         {func(s *story) { s.Noticed = 29 * time.Second }, Unknown, "only 2 times"},
		"no poll after healing": {func(s *story) { s.polls = s.polls[:29] }, Unknown, "not polled"},
		"the balancer works": {func(s *story) {
			harmless(s)
			s.change("n1", 20, 22, func(r *Report) { r.State = "changing" })
		}, Pass, ""},
		"a harmless fault troubles": {func(s *story) {
			harmless(s)
			s.change("n1", 20, 22, is(broken))
		}, Fail, "n1 is trouble"},
	})
	judgeStories(t, Reports(true), map[string]storyCase{
		"strictly correct":  {func(s *story) {}, Pass, ""},
		"strictly reworded": {reworded, Fail, "n1 flaps"},
		"a better diagnosis": {func(s *story) {
			s.change("n1", 20, 30, func(r *Report) { r.Text = "trouble: large packets, link to n2" })
		}, Pass, ""},
		"a leader moves": {moved(30), Pass, ""},
		"a leader flaps": {moved(22), Fail, "n1 flaps"},
	})
}

func TestBootedCopies(t *testing.T) {
	ends := func(edit func(end *CopyEnd)) func(s *story) {
		return func(s *story) {
			s.Copies = []CopyEnd{{Of: "n3", Status: CopyStatus, Log: "data is a copy of the node n3"}}
			edit(&s.Copies[0])
		}
	}
	judgeStories(t, BootedCopies, map[string]storyCase{
		"correct":    {ends(func(*CopyEnd) {}), Pass, ""},
		"runs on":    {ends(func(e *CopyEnd) { e.Running = true }), Fail, "does not stop"},
		"exits 0":    {ends(func(e *CopyEnd) { e.Status = 0 }), Fail, "exited with 0"},
		"is silent":  {ends(func(e *CopyEnd) { e.Log = "stopped" }), Fail, "does not say why"},
		"has served": {ends(func(e *CopyEnd) { e.Accepted = []string{"expunge"} }), Fail, "expunge"},
	})
}
