package check

import (
	"testing"

	"murder/jepsen/internal/history"
)

func TestJMAP(t *testing.T) {
	type call struct {
		end history.Type
		f   string
		op  JMAPOp
	}
	ok, fail, info := history.OK, history.Fail, history.Info
	get := func(version, state string) call {
		return call{ok, FJMAPGet, JMAPOp{Version: version, State: state}}
	}
	// set replaces the first version, which has the state e-1.
	set := func(end history.Type, version, state string) call {
		return call{end, FJMAPSet, JMAPOp{"e-1", "", version, state, end == fail, ""}}
	}
	mail := func(end history.Type) call { return call{end, FJMAPDeliver, JMAPOp{}} }
	first := get("", "e-1")
	tests := map[string]struct {
		calls   []call
		verdict Verdict
	}{
		"one winner":            {[]call{set(ok, "a", "e-4"), set(fail, "b", ""), get("a", "e-4")}, Pass},
		"a late write":          {[]call{set(info, "a", ""), first, get("a", "e-4")}, Pass},
		"a write never made":    {[]call{set(ok, "a", "e-4"), set(info, "b", ""), get("a", "e-5")}, Pass},
		"new mail":              {[]call{first, mail(ok), set(fail, "a", ""), get("", "e-2")}, Pass},
		"mail before the index": {[]call{mail(ok), get("", "e-0")}, Pass},
		"mail that never came":  {[]call{first, mail(info), set(ok, "a", "e-4")}, Pass},
		"two winners":           {[]call{set(ok, "a", "e-4"), set(ok, "b", "e-7")}, Fail},
		"a stale read":          {[]call{set(ok, "a", "e-4"), first}, Fail},
		"a state goes back":     {[]call{get("", "e-2"), first}, Fail},
		"a read misses mail":    {[]call{first, mail(ok), first}, Fail},
		"a write misses mail":   {[]call{first, mail(ok), set(ok, "a", "e-4")}, Fail},
		"a groundless refusal":  {[]call{first, set(fail, "a", ""), first}, Fail},
		"a refused write":       {[]call{first, set(fail, "a", ""), get("a", "e-4")}, Fail},
		"a state that stays":    {[]call{set(ok, "a", "e-1")}, Fail},
		"another epoch":         {[]call{first, get("", "f-1")}, Fail},
		"another reader":        {[]call{first, {ok, FJMAPGet, JMAPOp{State: "f-1", Reader: "r"}}}, Pass},
	}
	for name, test := range tests {
		p := &past{}
		for process, c := range test.calls {
			p.do(process, c.end, c.f, nil, c.op)
		}
		h, err := history.New(p.events)
		if err != nil {
			t.Fatal(err)
		}
		if r := JMAP(h, nil); r.Verdict != test.verdict {
			t.Errorf("%s: %s, want %s", name, r.Verdict, test.verdict)
		}
	}
}
