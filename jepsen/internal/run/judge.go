package run

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sort"
	"time"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/history"
	"murder/jepsen/internal/nemesis"
	"murder/jepsen/internal/report"
	"murder/jepsen/internal/workload"
)

// Verdict of a run, as it stands in verdict.json.
type Verdict struct {
	Verdict    check.Verdict  `json:"verdict"`
	Why        []string       `json:"why,omitempty"` // it is not pass
	Checks     []check.Result `json:"checks"`
	OK         int            `json:"ok"`
	Fail       int            `json:"fail"`
	Info       int            `json:"info"`
	CalmRate   float64        `json:"ok_per_second_before_faults"`
	Faults     map[string]int `json:"faults"`       // that acted, by kind
	Without    map[string]int `json:"did_nothing"`  // faults that did not
	Outage     float64        `json:"longest_wait"` // seconds without an OK write
	Dir        string         `json:"dir"`
	LogsHeard  int            `json:"logs"`
	TimeJudged string         `json:"judged"`
}

// Status of the process.
func (v *Verdict) Status() int {
	return map[check.Verdict]int{check.Pass: 0, check.Fail: 1, check.Unknown: 2,
		check.Void: 3}[v.Verdict]
}

// worse verdicts win: a failure is one however little was done.
func (v *Verdict) worsen(verdict check.Verdict, format string, args ...interface{}) {
	rank := map[check.Verdict]int{check.Pass: 0, check.Void: 1, check.Unknown: 2, check.Fail: 3}
	if rank[verdict] > rank[v.Verdict] {
		v.Verdict = verdict
	}
	v.Why = append(v.Why, fmt.Sprintf(format, args...))
}

// judged is what a verdict is made of.
type judged struct {
	dir     string
	o       Options
	notes   Notes
	script  []Scripted
	history *history.History
	witness *check.Witness
	work    workload.Workload
}

// Judge reads a run's directory and writes its verdict.
func Judge(dir string) (*Verdict, error) {
	j := &judged{dir: dir}
	if err := j.read(); err != nil {
		return nil, err
	}
	v := &Verdict{Verdict: check.Pass, Dir: dir, Faults: map[string]int{},
		Without: map[string]int{}, LogsHeard: len(j.witness.Dumps),
		TimeJudged: time.Now().UTC().Format(time.RFC3339)}
	j.checks(v)
	j.count(v)
	j.faults(v)
	j.calm(v)
	j.progress(v)
	for _, text := range j.notes.Failed {
		v.worsen(check.Fail, "%s", text)
	}
	if err := writeJSON(filepath.Join(dir, "verdict.json"), v); err != nil {
		return nil, err
	}
	if err := j.draw(v); err != nil {
		return nil, err
	}
	if v.Verdict == check.Pass {
		tidy(dir)
	}
	return v, keepData(dir, j.notes.Data, v.Verdict)
}

func (j *judged) read() (err error) {
	if err = readJSON(filepath.Join(j.dir, "test.json"), &j.o); err != nil {
		return err
	}
	if err = readJSON(filepath.Join(j.dir, "notes.json"), &j.notes); err != nil {
		return err
	}
	if j.work, err = workload.Find(j.o.Workload); err != nil {
		return err
	}
	if j.script, err = readScript(filepath.Join(j.dir, "faults.jsonl")); err != nil {
		return err
	}
	if j.history, err = history.ReadFile(filepath.Join(j.dir, "history.jsonl")); err != nil {
		return err
	}
	return j.readDumps()
}

func readJSON(path string, value interface{}) error {
	octets, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(octets, value); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

func (j *judged) readDumps() error {
	paths, err := filepath.Glob(filepath.Join(j.dir, "nodes/*/log*.jsonl"))
	if err != nil {
		return err
	}
	var dumps []*check.Dump
	for _, path := range paths {
		in, err := os.Open(path)
		if err != nil {
			return err
		}
		dump, err := check.ReadDump(filepath.Base(filepath.Dir(path)), in)
		in.Close()
		if err != nil {
			j.notes.failed("%v", err)
			continue
		}
		dumps = append(dumps, dump)
	}
	j.witness = check.NewWitness(dumps)
	return nil
}

func (j *judged) checks(v *Verdict) {
	checkers := append(j.work.Checkers(), check.Func(check.Logs))
	if j.o.isWatched() {
		checkers = append(checkers, check.Func(check.Readiness), check.Reports(j.o.Bound > 0),
			check.Func(check.BootedCopies))
	} else if j.o.isSick() {
		checkers = append(checkers, check.Service(j.o.Bound))
	}
	for _, checker := range checkers {
		result := checker.Check(j.history, j.witness)
		v.Checks = append(v.Checks, result)
		if result.Verdict != check.Pass {
			v.worsen(result.Verdict, "%s: %s", result.Name, result.Verdict)
		}
	}
}

// infoMax is the part of operations whose end nobody heard: above it the
// checkers see too little.
const infoMax = 0.05

func (j *judged) count(v *Verdict) {
	expected := 0 // a sick node need not answer
	for _, call := range j.history.Calls {
		switch call.Type {
		case history.OK:
			v.OK++
		case history.Fail:
			v.Fail++
		case history.Info:
			v.Info++
			if j.atSickNode(call) {
				expected++
			}
		}
	}
	if all := v.OK + v.Fail + v.Info; float64(v.Info-expected) > infoMax*float64(all) {
		v.worsen(check.Void, "%d of %d operations have no known end", v.Info, all)
	}
}

func (j *judged) faults(v *Verdict) {
	for _, one := range j.script {
		if one.Acted == "" {
			v.Faults[one.Fault.Nemesis]++
		} else {
			v.Without[one.Fault.Nemesis]++
			if j.o.isSick() {
				v.worsen(check.Void, "%s: %s", one.Fault.What, one.Acted)
			}
		}
	}
	for _, name := range j.o.Nemeses {
		if why, skipped := j.notes.Skipped[name]; skipped {
			v.worsen(check.Void, "nemesis %s was skipped: %s", name, why)
		} else if v.Faults[name] == 0 {
			v.worsen(check.Void, "no fault of %s acted", name)
		}
	}
}

// calm is the rate before the first fault, when all clients log in, too. Who is
// slow then, on a loaded machine, may have done enough in the whole run.
func (j *judged) calm(v *Verdict) {
	end := j.o.Time.Microseconds()
	if calm := nemesis.Modes[j.o.Mode].Calm.Microseconds(); len(j.o.Nemeses) > 0 {
		end = calm
	}
	count, all := 0, 0
	for _, call := range j.history.Calls {
		if call.Type != history.OK || call.Final {
			continue
		}
		all++
		if call.End.T < end {
			count++
		}
	}
	v.CalmRate = float64(count) / (float64(end) / 1e6)
	wanted := j.work.MinOKPerSecond()
	if v.CalmRate < wanted && float64(all)/j.o.Time.Seconds() < wanted {
		v.worsen(check.Void, "%.0f operations a second before the first fault: %.0f are wanted",
			v.CalmRate, j.work.MinOKPerSecond())
	}
}

// Progress: after that grace there must be an OK in each window in which a
// majority was there.
const (
	graceTime  = 5 * time.Second
	windowTime = 10 * time.Second
)

// progress looks for windows without any OK write.
func (j *judged) progress(v *Verdict) {
	var oks []time.Duration
	end := j.o.Time // or later: until the last fault was healed
	for _, call := range j.history.Calls {
		if at := time.Duration(call.End.T) * time.Microsecond; !call.Final && at > end {
			end = at
		}
		if call.Type == history.OK && !call.Final && !check.IsRead(call.F) {
			oks = append(oks, time.Duration(call.End.T)*time.Microsecond)
		}
	}
	sort.Slice(oks, func(a, b int) bool { return oks[a] < oks[b] })
	last := time.Duration(0)
	for _, at := range append(oks, end) {
		if wait := at - last; wait.Seconds() > v.Outage {
			v.Outage = wait.Seconds()
		}
		for from := last; from+graceTime+windowTime <= at; from += time.Second {
			if j.served(from, from+graceTime+windowTime) {
				v.worsen(check.Fail, "no write was acknowledged from %.1f to %.1f s, "+
					"though a majority was there", from.Seconds(), at.Seconds())
				break
			}
		}
		last = at
	}
}

// served is whether a majority was up and connected in all of that time.
func (j *judged) served(from, to time.Duration) bool {
	down := map[string]bool{}
	cut := map[[2]string]bool{}
	for _, one := range j.script {
		if one.At < to && one.At+one.Held > from {
			for _, node := range one.Fault.Down {
				down[node] = true
			}
			for _, link := range one.Fault.Rules {
				if link.Rule.Cut {
					cut[[2]string{link.From, link.To}] = true
					cut[[2]string{link.To, link.From}] = true
				}
			}
		}
	}
	if 2*len(down) >= j.o.Nodes { // also nodes that have joined later
		return false
	}
	for i := 1; i <= j.o.Nodes; i++ {
		if 2*j.reach(fmt.Sprint("n", i), down, cut) > j.o.Nodes {
			return true
		}
	}
	return false
}

// reach counts the nodes that one reaches, also by detours, and adds them to skip.
func (j *judged) reach(node string, skip map[string]bool, cut map[[2]string]bool) int {
	if skip[node] {
		return 0
	}
	skip[node] = true
	count := 1
	for i := 1; i <= j.o.Nodes; i++ {
		if other := fmt.Sprint("n", i); !cut[[2]string{node, other}] {
			count += j.reach(other, skip, cut)
		}
	}
	return count
}

func (j *judged) draw(v *Verdict) error {
	var bands []report.Band
	for _, one := range j.script {
		bands = append(bands, report.Band{From: one.At, To: one.At + one.Held,
			Name: one.Fault.Nemesis, Text: one.Fault.What, Nodes: one.Fault.Nodes})
	}
	offending := map[int]bool{}
	for _, result := range v.Checks {
		for _, event := range result.Events {
			offending[event] = true
		}
		if err := report.Linear(j.dir, result.Drawings); err != nil {
			return err
		}
	}
	return report.Draw(j.dir, j.history, bands, offending, string(v.Verdict))
}
