package report

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestRecordReplacesOnlyTheWorkloadsThatRan(t *testing.T) {
	page := filepath.Join(t.TempDir(), "page.md")
	run := func(pair string, ok int) Run {
		return Run{Pair: pair, Verdict: "pass", Time: time.Hour, OK: ok}
	}
	for _, runs := range [][]Run{
		{run("append+kill", 111), run("move+kill", 222)},
		{run("append+kill", 300), run("append+power", 33)},
	} {
		if err := Record("../../..", page, 3, runs); err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	for row, want := range map[string]int{
		"| append, 3 nodes |":              1,
		"| append, 3 nodes | 2.00 | 333 |": 1,
		"| move, 3 nodes | 1.00 | 222 |":   1,
	} {
		if got := strings.Count(string(text), row); got != want {
			t.Errorf("%q is there %d times, not %d:\n%s", row, got, want, text)
		}
	}
}
