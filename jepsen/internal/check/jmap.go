package check

import (
	"math"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"

	"murder/jepsen/internal/history"
)

// Operations of the jmap workload. The last two add a message, which must change the state.
const (
	FJMAPGet     = "jmap-get"
	FJMAPSet     = "jmap-set"
	FJMAPAppend  = "jmap-append"
	FJMAPDeliver = "jmap-deliver"
)

// JMAPOp is what an operation sent and saw. A version identifies one Email/set; the first is "".
type JMAPOp struct {
	IfInState string `json:"if,omitempty"`
	Expect    string `json:"expect,omitempty"`   // the version that was seen with IfInState
	Version   string `json:"version,omitempty"`  // written, or read
	State     string `json:"state,omitempty"`    // that came with the version
	Mismatch  bool   `json:"mismatch,omitempty"` // the condition failed
	Reader    string `json:"reader,omitempty"`   // of a shared account; each has its own epoch
}

type jmapStep struct {
	JMAPOp
	f             string
	unknown, last bool
}

// jmapRegister has only a lower bound for the state, as other keys change the account too.
type jmapRegister struct {
	version string
	seen    uint64 // the highest state that has been seen
	changed bool   // the state is now above it
	over    bool   // the history has ended; writes that never happened go here
}

// jmapState splits a state into its epoch and its number. That is raised by one: a new index
// starts at 0 with all earlier mail, and so is above a register that has seen no state.
func jmapState(state string) (string, uint64) {
	epoch, text, _ := strings.Cut(state, "-")
	number, _ := strconv.ParseUint(text, 16, 64)
	return epoch, number + 1
}

func (r jmapRegister) mayShow(version string, state uint64) bool {
	return r.version == version && (state > r.seen || (state == r.seen && !r.changed))
}

func (r jmapRegister) step(step jmapStep) (bool, jmapRegister) {
	_, before := jmapState(step.IfInState)
	_, after := jmapState(step.State)
	switch {
	case step.last || r.over:
		return step.last || step.unknown, jmapRegister{over: true}
	case step.f == FJMAPGet:
		return r.mayShow(step.Version, after), jmapRegister{version: r.version, seen: after}
	case step.f != FJMAPSet:
		r.changed = true
		return true, r
	case step.Mismatch:
		r.changed = r.changed || before == r.seen
		return true, r
	case step.unknown:
		return r.mayShow(step.Expect, before),
			jmapRegister{version: step.Version, seen: before, changed: true}
	}
	return r.mayShow(step.Expect, before) && after > before,
		jmapRegister{version: step.Version, seen: after}
}

var jmapModel = porcupine.Model{
	Init: func() interface{} { return jmapRegister{} },
	Step: func(state, input, _ interface{}) (bool, interface{}) {
		return state.(jmapRegister).step(input.(jmapStep))
	},
}

// jmapStepOf is false for a call that says nothing about the register.
func jmapStepOf(call *history.Call) (jmapStep, bool) {
	step := jmapStep{f: call.F, unknown: call.Type == history.Info}
	if len(call.Out) > 0 && (call.F == FJMAPGet || call.F == FJMAPSet) {
		decode(call.Out, &step.JMAPOp)
	}
	return step, call.Type == history.OK || step.Mismatch || (step.unknown && call.F == FJMAPSet)
}

// JMAP checks that the emails of each key and the state are a linearizable compare-and-set
// register, and that no reader's epoch changes.
func JMAP(h *history.History, _ *Witness) Result {
	r := NewResult("jmap")
	byKey := h.ByKey()
	for _, key := range sortedKeys(byKey) {
		ops := []porcupine.Operation{{Input: jmapStep{last: true},
			Call: math.MaxInt64 - 2, Return: math.MaxInt64 - 1}}
		epochs, changed := map[string]string{}, ""
		for _, call := range byKey[key] {
			step, counts := jmapStepOf(call)
			if !counts {
				continue
			}
			ops = append(ops, porcupine.Operation{ClientId: int(call.Process), Input: step,
				Call: int64(call.Begin.I), Return: returnOf(call)})
			r.Count[call.F+" "+string(call.Type)]++
			if epoch, _ := jmapState(step.State); epoch != "" {
				if known := epochs[step.Reader]; known != "" && known != epoch {
					changed = known + " to " + epoch
				}
				epochs[step.Reader] = epoch
			}
		}
		if changed != "" {
			r.Failed(nil, "%s: the epoch of the states changes from %s", key, changed)
			continue
		}
		judgeRegister(&r, key, jmapModel, ops, byKey[key], jmapWinners)
	}
	return r
}

// jmapWinners gives two acknowledged writes with the same condition, if there are any.
func jmapWinners(calls []*history.Call) []*history.Call {
	first := map[string]*history.Call{}
	for _, call := range calls {
		step, _ := jmapStepOf(call)
		if call.Type != history.OK || call.F != FJMAPSet {
			continue
		}
		if first[step.IfInState] != nil {
			return []*history.Call{first[step.IfInState], call}
		}
		first[step.IfInState] = call
	}
	return nil
}
