package check

import "testing"

func TestUserMoves(t *testing.T) {
	for _, c := range []struct {
		actions []string
		want    Verdict
	}{
		{[]string{"open", "freeze", "leave", "arrive"}, Pass},
		{[]string{"open", "cancel"}, Unknown},
		{[]string{"freeze", "arrive"}, Fail},
		{[]string{"leave", "arrive", "cancel"}, Fail},
	} {
		w := &Witness{Dumps: []*Dump{{}}, Log: map[int][]*Command{}}
		for _, action := range c.actions {
			w.Log[1] = append(w.Log[1],
				&Command{Kind: "MOVE_STEP", Action: action, Intent: 7, Effective: true})
		}
		if got := UserMoves(nil, w).Verdict; got != c.want {
			t.Errorf("%v: %s, want %s", c.actions, got, c.want)
		}
	}
}
