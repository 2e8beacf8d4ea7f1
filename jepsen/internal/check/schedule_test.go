package check

import (
	"fmt"
	"strings"
	"testing"

	"murder/jepsen/internal/gen"
	"murder/jepsen/internal/history"
)

func TestScheduleInbox(t *testing.T) {
	tests := map[string]struct {
		titles  []string
		verdict Verdict
	}{
		"each once": {[]string{"a", "a b"}, Pass},
		"lost":      {[]string{"a b"}, Fail},
		"doubled":   {[]string{"a", "a", "a b"}, Fail},
		"reordered": {[]string{"a b", "a"}, Fail},
		"invented":  {[]string{"a", "a b", "a b c"}, Fail},
	}
	for name, test := range tests {
		var notices []Notice
		for i, title := range test.titles {
			notices = append(notices, Notice{fmt.Sprint(i), "m", title})
		}
		r := NewResult(name)
		read := &history.Call{Type: history.OK, Final: true, Out: gen.JSON(notices)}
		checkInbox(&r, "z0", []*history.Call{read}, map[string]bool{"a": true, "b": true})
		if r.Verdict != test.verdict {
			t.Errorf("%s: %s, want %s", name, r.Verdict, test.verdict)
		}
	}
}

func TestScheduleMeeting(t *testing.T) {
	a := Copy{Title: "a"}
	tests := map[string]struct {
		end     history.Type
		copies  Copies
		verdict Verdict
	}{
		"converged":        {history.OK, Copies{a, a}, Pass},
		"never made":       {history.Info, Copies{{}, {}}, Pass},
		"not delivered":    {history.Info, Copies{a, {}}, Fail},
		"lost":             {history.OK, Copies{{}, {}}, Fail},
		"refused but made": {history.Fail, Copies{a, a}, Fail},
	}
	for name, test := range tests {
		r := NewResult(name)
		checkMeeting(&r, "m", []*history.Call{
			{F: FInvite, Type: test.end, In: gen.JSON("a")},
			{F: FMeeting, Type: history.OK, Out: gen.JSON(test.copies)},
		}, map[string]bool{})
		if r.Verdict != test.verdict {
			t.Errorf("%s: %s, want %s", name, r.Verdict, test.verdict)
		}
	}
}

// Each history ends with the meetings a and b at different hours.
func TestScheduleHolds(t *testing.T) {
	call := func(f, key string, begin, end int, kind history.Type) *history.Call {
		return &history.Call{F: f, K: key, Type: kind,
			Begin: history.Event{I: begin}, End: history.Event{I: end}}
	}
	invite := func(word string, begin, end int, kind history.Type) *history.Call {
		c := call(FInvite, word[:1], begin, end, kind)
		c.In = gen.JSON(word)
		return c
	}
	read := func(title, start, answer string, begin, end int) *history.Call {
		c := call(FBooking, title[:1], begin, end, history.OK)
		c.Out = gen.JSON(Copy{title, start, Room + "=" + answer})
		return c
	}
	const yes, no = "ACCEPTED", "DECLINED"
	type calls = []*history.Call
	a, b := read("a1", "9", yes, 10, 11), read("b1", "9", yes, 20, 21)
	tests := map[string]struct {
		calls   calls
		verdict Verdict
	}{
		"moved later":       {calls{a, b, invite("a2", 22, 23, history.OK)}, Fail},
		"move refused":      {calls{a, invite("a2", 12, 13, history.Fail), b}, Fail},
		"moved between":     {calls{a, invite("a2", 12, 13, history.OK), b}, Pass},
		"move under way":    {calls{a, invite("a2", 12, 30, history.OK), b}, Pass},
		"perhaps moved":     {calls{a, invite("a2", 12, 13, history.Info), b}, Pass},
		"late old move":     {calls{invite("a", 5, 6, history.Info), a, b}, Pass},
		"stale read":        {calls{invite("a2", 5, 6, history.OK), a, b}, Pass},
		"declined":          {calls{a, read("b1", "9", no, 20, 21)}, Pass},
		"another hour":      {calls{a, read("b1", "8", yes, 20, 21)}, Pass},
		"one meeting twice": {calls{a, read("a1", "9", yes, 20, 21)}, Pass},
		"moved during the other read": {calls{a, invite("a2", 13, 14, history.OK),
			read("b1", "9", yes, 12, 21)}, Pass},
		"moved onto the other": {calls{a, invite("b2", 12, 13, history.OK),
			read("b1 b2", "9", yes, 20, 21), invite("a2", 22, 23, history.OK)}, Fail},
	}
	for name, test := range tests {
		all := append(calls{invite("a1", 1, 2, history.OK), invite("b1", 3, 4, history.OK)},
			test.calls...)
		titles := map[string]string{}
		for _, c := range all {
			if c.F == FInvite && c.Type == history.OK {
				titles[c.K] += " " + strings.Trim(string(c.In), `"`)
			}
		}
		var notices []Notice
		for _, key := range []string{"a", "b"} {
			final := call(FMeeting, key, 40, 41, history.OK)
			final.Out = gen.JSON(Copies{{titles[key], key, Room + "=" + yes}})
			all = append(all, final)
			title := ""
			for _, word := range strings.Fields(titles[key]) {
				title += " " + word
				notices = append(notices, Notice{word, key, title})
			}
		}
		for _, guest := range Guests {
			inbox := call(FInbox, guest+"/inbox", 42, 43, history.OK)
			inbox.Final, inbox.Out = true, gen.JSON(notices)
			all = append(all, inbox)
		}
		if r := Schedule(&history.History{Calls: all}, nil); r.Verdict != test.verdict {
			t.Errorf("%s: %s, want %s", name, r.Verdict, test.verdict)
		}
	}
}
