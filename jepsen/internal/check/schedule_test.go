package check

import (
	"fmt"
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
