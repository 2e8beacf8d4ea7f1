package check

import (
	"math"
	"time"

	"github.com/anishathalye/porcupine"

	"murder/jepsen/internal/history"
)

// Operations of the dav workload. Every write is conditional.
const (
	FDAVGet    = "dav-get"
	FDAVPut    = "dav-put"
	FDAVDelete = "dav-delete"
)

const davPatience = 60 * time.Second // for the search of one key

// DAVOp is what an operation sent and saw. A version is the text that identifies one PUT, and
// "" stands for no resource.
type DAVOp struct {
	Expect  string `json:"expect,omitempty"`  // the version that the condition names
	Version string `json:"version,omitempty"` // written, or read
	Refused bool   `json:"refused,omitempty"` // the condition failed
}

type davStep struct {
	DAVOp
	read, unknown, last bool
}

// davOver is the state after the history, where writes that never happened can be placed.
const davOver = "\x00"

var davModel = porcupine.Model{
	Init: func() interface{} { return "" },
	Step: func(state, input, _ interface{}) (bool, interface{}) {
		step := input.(davStep)
		switch {
		case step.last || state == davOver:
			return step.last || step.unknown, davOver
		case step.read:
			return state == step.Version, state
		case step.Refused:
			return state != step.Expect, state
		}
		return state == step.Expect, step.Version
	},
}

// davOperation is false for a call that says nothing about the resource.
func davOperation(call *history.Call) (porcupine.Operation, bool) {
	step := davStep{read: call.F == FDAVGet, unknown: call.Type == history.Info}
	if len(call.Out) > 0 {
		decode(call.Out, &step.DAVOp)
	}
	counts := call.Type == history.OK || step.Refused || (step.unknown && !step.read)
	return porcupine.Operation{ClientId: int(call.Process), Input: step,
		Call: int64(call.Begin.I), Return: returnOf(call)}, counts
}

// judgeRegister adds the verdict on one key. If it fails, winners picks the calls to show.
func judgeRegister(r *Result, key string, model porcupine.Model, ops []porcupine.Operation,
	calls []*history.Call, winners func([]*history.Call) []*history.Call) {
	switch porcupine.CheckOperationsTimeout(model, ops, davPatience) {
	case porcupine.Ok:
		r.Count["keys"]++
	case porcupine.Illegal:
		r.Failed(winners(calls), "%s: the history is not linearizable", key)
	case porcupine.Unknown:
		r.Undecided("%s: the search did not end", key)
	}
}

// DAV checks that each resource is a linearizable compare-and-set register.
func DAV(h *history.History, _ *Witness) Result {
	r := NewResult("dav")
	byKey := h.ByKey()
	for _, key := range sortedKeys(byKey) {
		ops := []porcupine.Operation{{Input: davStep{last: true},
			Call: math.MaxInt64 - 2, Return: math.MaxInt64 - 1}}
		for _, call := range byKey[key] {
			if op, ok := davOperation(call); ok {
				ops = append(ops, op)
				r.Count[call.F+" "+string(call.Type)]++
			}
		}
		judgeRegister(&r, key, davModel, ops, byKey[key], davWinners)
	}
	return r
}

// davWinners gives two acknowledged writes that replaced the same version, if there are any.
func davWinners(calls []*history.Call) []*history.Call {
	first := map[string]*history.Call{}
	for _, call := range calls {
		op, _ := davOperation(call)
		expect := op.Input.(davStep).Expect
		if call.Type != history.OK || expect == "" {
			continue
		}
		if first[expect] != nil {
			return []*history.Call{first[expect], call}
		}
		first[expect] = call
	}
	return nil
}
