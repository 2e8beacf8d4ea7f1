package check

import (
	"testing"

	"murder/jepsen/internal/history"
)

func TestDAV(t *testing.T) {
	type call struct {
		end history.Type
		f   string
		op  DAVOp
	}
	put := func(end history.Type, expect, version string) call {
		return call{end, FDAVPut, DAVOp{expect, version, end == history.Fail}}
	}
	get := func(version string) call { return call{history.OK, FDAVGet, DAVOp{Version: version}} }
	ok, fail, info := history.OK, history.Fail, history.Info
	tests := map[string]struct {
		calls   []call
		verdict Verdict
	}{
		"one winner": {[]call{put(ok, "", "a"), put(ok, "a", "b"), put(fail, "a", "c"), get("b"),
			{ok, FDAVDelete, DAVOp{Expect: "b"}}, get("")}, Pass},
		"a late write":         {[]call{put(info, "", "a"), get(""), get("a")}, Pass},
		"a write never made":   {[]call{put(ok, "", "a"), put(info, "x", "b"), get("a")}, Pass},
		"two winners":          {[]call{put(ok, "", "a"), put(ok, "a", "b"), put(ok, "a", "c")}, Fail},
		"two creators":         {[]call{put(ok, "", "a"), put(ok, "", "b")}, Fail},
		"a stale read":         {[]call{put(ok, "", "a"), put(ok, "a", "b"), get("a")}, Fail},
		"a groundless refusal": {[]call{put(ok, "", "a"), put(fail, "a", "b")}, Fail},
		"a refused write":      {[]call{put(ok, "", "a"), put(fail, "", "b"), get("b")}, Fail},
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
		if r := DAV(h, nil); r.Verdict != test.verdict {
			t.Errorf("%s: %s, want %s", name, r.Verdict, test.verdict)
		}
	}
}
