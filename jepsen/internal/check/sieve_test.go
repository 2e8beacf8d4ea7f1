package check

import (
	"testing"

	"murder/jepsen/internal/history"
)

func TestSieve(t *testing.T) {
	type counts = map[string]int
	tests := map[string]struct {
		second  history.Type // of the only attempt at the second message
		change  func(out *FilterOut)
		verdict Verdict
		word    string
	}{
		"all is there once": {history.OK, func(*FilterOut) {}, Pass, ""},
		"filed twice":       {history.OK, func(o *FilterOut) { o.Own["a"] = 2 }, Fail, "filed 2"},
		"shared twice":      {history.OK, func(o *FilterOut) { o.Shared["a"] = 2 }, Fail, "2 times"},
		"lost":              {history.OK, func(o *FilterOut) { o.Own["b"] = 0 }, Fail, "is lost"},
		"not shared":        {history.OK, func(o *FilterOut) { o.Shared["b"] = 0 }, Fail, "missing"},
		"not filtered":      {history.OK, func(o *FilterOut) { o.Inbox["a"] = 1 }, Fail, "INBOX"},
		"refused and there": {history.Fail, func(*FilterOut) {}, Fail, "was refused"},
		"unknown and not there": {history.Info, func(o *FilterOut) {
			o.Own["b"], o.Replies["t"] = 0, 0
		}, Pass, ""},
		"not redirected":   {history.OK, func(o *FilterOut) { o.Redirects["a"] = 0 }, Fail, "redirected 0"},
		"redirected twice": {history.OK, func(o *FilterOut) { o.Redirects["a"] = 2 }, Pass, ""},
		"two replies":      {history.OK, func(o *FilterOut) { o.Replies["s"] = 2 }, Fail, "2 replies"},
		"no reply":         {history.OK, func(o *FilterOut) { o.Replies["t"] = 0 }, Fail, "no reply"},
		"a reply was cut off": {history.OK, func(o *FilterOut) {
			o.Replies["t"], o.Cut["t"] = 0, 1
		}, Pass, ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			p := &past{t: t}
			first := FilterIn{ID: "a", Sender: "s", Redirect: true}
			p.do(1, history.Info, FFilter, first, nil)
			p.do(2, history.OK, FFilter, first, nil)
			p.do(2, test.second, FFilter, FilterIn{ID: "b", Sender: "t"}, nil)
			p.final()
			out := FilterOut{Own: counts{"a": 1, "b": 1}, Shared: counts{"a": 1, "b": 1},
				Inbox: counts{}, Redirects: counts{"a": 1},
				Replies: counts{"s": 1, "t": 1}, Cut: counts{}}
			test.change(&out)
			p.do(3, history.OK, FFinal, nil, out)
			p.expect(Sieve, nil, test.verdict, test.word)
		})
	}
}
