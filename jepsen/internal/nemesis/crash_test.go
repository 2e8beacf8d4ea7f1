package nemesis

import (
	"testing"

	"murder/jepsen/internal/gen"
)

func TestCrashDrawsEveryNodeButTheWitness(t *testing.T) {
	view := View{Nodes: names(3), Witness: "n3", Points: names(2), HoldLow: 1, HoldHigh: 1000}
	draws, drawn := gen.NewSeed(5).Stream("crash"), map[string]int{}
	for i := 0; i < 50; i++ {
		drawn[makers["crash"](nil).Next(draws, view).Nodes[0]]++
	}
	if drawn["n1"] == 0 || drawn["n2"] == 0 || drawn["n3"] != 0 {
		t.Fatalf("drawn: %v", drawn)
	}
}
