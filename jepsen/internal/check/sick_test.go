package check

import (
	"testing"
	"time"

	"murder/jepsen/internal/history"
)

// stamp sets the time and the node of the last event.
func (p *past) stamp(seconds float64, node string) {
	last := &p.events[len(p.events)-1]
	last.T, last.Node = int64(seconds*1e6), node
}

// timed is an operation of a process of its own.
func (p *past) timed(from, to float64, node string, kind history.Type, f string, v interface{}) {
	process := len(p.events)
	p.event(process, history.Invoke, f, v)
	p.stamp(from, "")
	p.event(process, kind, f, v)
	p.stamp(to, node)
}

func (p *past) nemesis(at float64, kind history.Type, f string, v interface{}) {
	p.event(int(history.Nemesis), kind, f, v)
	p.stamp(at, "")
}

func TestService(t *testing.T) {
	const ok, fail, info = history.OK, history.Fail, history.Info
	both := []string{"n1", "n2"}
	for name, c := range map[string]struct {
		from, to      float64 // n3 is sick from 0 to 20 s
		node          string
		end           history.Type
		large         []string // the nodes that take a large message
		strict, loose Verdict
		word          string
	}{
		"fast":                     {11, 11.9, "n1", ok, both, Pass, Pass, ""},
		"slow":                     {11, 12, "n1", ok, both, Fail, Pass, "waited 1000 ms"},
		"refused at once":          {11, 11, "n2", fail, both, Fail, Pass, "not served"},
		"cut off":                  {11, 11, "n2", info, both, Fail, Pass, "not served"},
		"slow at the sick node":    {11, 16, "n3", info, both, Pass, Pass, ""},
		"slow in the grace time":   {1, 10.5, "n1", fail, both, Pass, Pass, ""},
		"waits beyond it":          {1, 12, "n1", ok, both, Fail, Pass, "waited 2000 ms"},
		"a node lacks a kind":      {11, 11, "n1", ok, both[:1], Unknown, Pass, "large delivery"},
		"no healthy node has that": {11, 11, "n1", ok, []string{"n3"}, Unknown, Unknown, "large delivery"},
	} {
		t.Run(name, func(t *testing.T) {
			p, period := &past{t: t}, SickPeriod{Healthy: both}
			p.nemesis(0, history.Invoke, FSick, period)
			p.timed(c.from, c.to, c.node, c.end, FDeliver, message("a"))
			for _, node := range both {
				p.timed(18, 18, node, ok, FRead, box())
				p.timed(18, 18, node, ok, FDeliver, message("b"))
			}
			for _, node := range c.large {
				p.timed(19, 19, node, ok, FDeliver, AppendIn{"c", InlineMax + 1})
			}
			p.nemesis(20, ok, FSick, period)
			p.timed(21, 25, "n1", fail, FRead, nil) // healing is not judged
			p.expect(Service(time.Second), nil, c.strict, c.word)
			p.expect(Service(0), nil, c.loose, "")
		})
	}
}

func TestBodies(t *testing.T) {
	p := &past{t: t}
	p.do(1, history.OK, FRead, nil, ReadOut{Sampled: []Row{row(1, "a")}})
	p.do(1, history.Fail, FRead, nil, nil)
	p.expect(Bodies, nil, Pass, "")
	p.do(1, history.OK, FRead, nil, ReadOut{Sampled: []Row{{UID: 2}}})
	p.expect(Bodies, nil, Fail, "UID 2")
	p.do(1, history.Fail, FFinal, nil, nil)
	p.expect(Bodies, nil, Fail, "unreadable")
}

func TestStatus(t *testing.T) {
	whole, empty, garbled := box(row(1, "a")), box(), box(Row{UID: 1, ID: "a"})
	for name, c := range map[string]struct {
		delivery history.Type
		audits   []*ReadOut // at n2; nil fails
		verdict  Verdict
		word     string
	}{
		"all is read":        {history.OK, []*ReadOut{&whole}, Pass, ""},
		"after an election":  {history.OK, []*ReadOut{nil, &whole}, Pass, ""},
		"never acknowledged": {history.Info, []*ReadOut{&empty}, Pass, ""},
		"missing":            {history.OK, []*ReadOut{&empty}, Fail, "a is lost"},
		"wrong bytes":        {history.OK, []*ReadOut{&garbled}, Fail, "a is lost"},
		"unreadable":         {history.OK, []*ReadOut{nil, nil}, Fail, "unreadable"},
		"not read":           {history.OK, nil, Unknown, "not read at n2"},
	} {
		t.Run(name, func(t *testing.T) {
			p := &past{t: t}
			p.timed(0, 0, "n3", c.delivery, FDeliver, message("a"))
			p.nemesis(1, history.OK, FDestroyed, Destruction{Survivors: []string{"n1", "n2"}})
			p.timed(2, 2, "n1", history.OK, FAudit, whole)
			for _, out := range c.audits {
				end := history.OK
				if out == nil {
					end = history.Fail
				}
				p.timed(3, 3, "n2", end, FAudit, out)
			}
			// A later round must not make up for this one.
			p.nemesis(4, history.OK, FDestroyed, Destruction{Survivors: []string{"n2"}})
			p.timed(5, 5, "n2", history.OK, FAudit, whole)
			p.expect(Status, nil, c.verdict, c.word)
		})
	}
}
