package report

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sort"
	"strings"
	"time"
)

// Run is what a row of results adds up.
type Run struct {
	Pair    string // append+power
	Verdict string
	Time    time.Duration
	OK      int
	Fail    int
	Info    int
	Faults  map[string]int
	Outage  float64 // seconds, the longest in the run
}

// Piece is the runs of one commit on one machine: a row.
type Piece struct {
	Date, Commit, Machine, Build string
	Runs                         []Run
}

// ResultsHead is the head of the table that Row makes lines for.
const ResultsHead = `| date | commit | machine, build | pairs | runs | hours | operations | unknown | faults that acted | waits | verdicts |
|---|---|---|---|---|---|---|---|---|---|---|
`

// totals is the sum of some runs.
type totals struct {
	hours                   float64
	operations, unknown     int
	faults, verdicts, pairs map[string]int
	waits                   []float64 // ascending
}

func add(runs []Run) totals {
	t := totals{faults: map[string]int{}, verdicts: map[string]int{}, pairs: map[string]int{}}
	for _, run := range runs {
		t.hours += run.Time.Hours()
		t.operations += run.OK + run.Fail + run.Info
		t.unknown += run.Info
		t.waits = append(t.waits, run.Outage)
		t.pairs[run.Pair]++
		t.verdicts[run.Verdict]++
		for name, count := range run.Faults {
			t.faults[name] += count
		}
	}
	sort.Float64s(t.waits)
	return t
}

// Row is the piece as a line of the table.
func (p *Piece) Row() string {
	t := add(p.Runs)
	return fmt.Sprintf("| %s | %s | %s, %s | %s | %d | %.2f | %d | %.2f %% | %s | %.1f s, %.1f s | %s |\n",
		p.Date, p.Commit, p.Machine, p.Build, counts(t.pairs), len(p.Runs), t.hours,
		t.operations, percent(t.unknown, t.operations), counts(t.faults),
		t.waits[len(t.waits)/2], t.waits[len(t.waits)-1], counts(t.verdicts))
}

func percent(part, whole int) float64 {
	if whole == 0 {
		return 0
	}
	return 100 * float64(part) / float64(whole)
}

// counts is "kill 3, power 4".
func counts(of map[string]int) string {
	var parts []string
	for name, count := range of {
		parts = append(parts, fmt.Sprintf("%s %d", name, count))
	}
	sort.Strings(parts)
	return strings.Join(parts, ", ")
}

// byWorkload is the table for tools/record: one row for each workload that ran.
func byWorkload(nodes int, runs []Run) string {
	groups := map[string][]Run{}
	for _, run := range runs {
		workload, _, _ := strings.Cut(run.Pair, "+")
		groups[workload] = append(groups[workload], run)
	}
	var rows []string
	for workload, group := range groups {
		t := add(group)
		rows = append(rows, fmt.Sprintf(
			"| %s, %d nodes | %.2f | %d | %.2f %% | %s | %.1f s | %s | @COMMIT@ | @MACHINE@ |\n",
			workload, nodes, t.hours, t.operations, percent(t.unknown, t.operations),
			counts(t.faults), t.waits[len(t.waits)-1], counts(t.verdicts)))
	}
	sort.Strings(rows)
	return "| workload | hours | operations | unknown | faults | longest outage | verdicts | commit | machine |\n" +
		"|---|---:|---:|---:|---|---:|---|---|---|\n" + strings.Join(rows, "")
}

// Record replaces the rows of the workloads that ran in a page. root is the source tree.
func Record(root, page string, nodes int, runs []Run) error {
	if len(runs) == 0 {
		return nil
	}
	return RecordRows(root, page, "jepsen", byWorkload(nodes, runs))
}

// RecordRows merges a table into the one of that name in a page.
func RecordRows(root, page, name, table string) error {
	record := exec.Command(filepath.Join(root, "tools/record"), "--rows", page, name)
	record.Stdin = strings.NewReader(table)
	record.Stderr = os.Stderr
	return record.Run()
}
