package check

import "murder/jepsen/internal/history"

// UserMoves reads the moves of users in the logs. A move that has arrived at its
// target has left its source, and was not rolled back. A run in which no move
// arrives shows nothing.
func UserMoves(_ *history.History, w *Witness) Result {
	r := NewResult("user moves")
	if w == nil || len(w.Dumps) == 0 {
		r.Undecided("there is no log")
		return r
	}
	steps := map[string]map[uint64]bool{"leave": {}, "arrive": {}, "cancel": {}}
	for _, log := range w.Log {
		for _, c := range log {
			if c.Effective && c.Kind == "MOVE_STEP" && steps[c.Action] != nil {
				steps[c.Action][c.Intent] = true
			}
		}
	}
	for move := range steps["arrive"] {
		if !steps["leave"][move] {
			r.Failed(nil, "move %d has arrived and has not left its source", move)
		}
	}
	for move := range steps["leave"] {
		if steps["cancel"][move] {
			r.Failed(nil, "move %d was both switched and rolled back", move)
		}
	}
	r.Count["moved"], r.Count["rolled back"] = len(steps["arrive"]), len(steps["cancel"])
	if len(steps["arrive"]) == 0 {
		r.Undecided("no user was moved")
	}
	return r
}
