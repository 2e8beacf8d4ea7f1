package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"hash/fnv"
	"os"
	"path/filepath"
	"strings"
	"time"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/nemesis"
	"murder/jepsen/internal/report"
	"murder/jepsen/internal/run"
	"murder/jepsen/internal/workload"
)

// ---- short: the merge gate ----

// plan is a run of the short mode.
type plan struct {
	workload string
	nemeses  []string
}

func (p plan) String() string { return p.workload + "+" + strings.Join(p.nemeses, "+") }

// gate is what every merge must pass; with one node a partition means the clients'
// links.
var gate = []plan{
	{"append", []string{"power", "packet"}},
	{"flags", []string{"pause", "packet"}},
	{"member", []string{"member", "kill"}},
	{"expunge", []string{"packet", "kill"}},
	{"move", []string{"crash", "power"}},
	{"usermove", []string{"kill"}},
	{"rename", []string{"crash", "partition"}},
	{"sieve", []string{"kill"}},
	{"conns", []string{"stop", "partition"}},
	{"tree", []string{"partition"}},
	{"feed", []string{"power"}}, // with all that dir has
	{"dav", []string{"kill", "partition"}},
	{"schedule", []string{"kill", "partition"}},
	{"jmap", []string{"kill", "partition"}},
	{"jmap-shared", []string{"power"}},
	{"compat", []string{"kill"}},
}

// gateGroups of mail for each node: some on every node, and soon made.
const gateGroups = 1

// How long the gate may take in all, and the load of one run for each of its
// nemeses: they take turns.
const (
	gateTime    = 480 * time.Second
	gateLoadMin = 8 * time.Second
	gateLoadMax = 11 * time.Second
)

// chosen gives the runs of the gate, or one for each of these workloads; with
// these nemeses instead of its own ones.
func chosen(workloads string, nemeses []string) []plan {
	if workloads == "" && len(nemeses) == 0 {
		return gate
	}
	plans := append([]plan(nil), gate...)
	if workloads != "" {
		plans = nil
		for _, workload := range strings.Split(workloads, ",") {
			plans = append(plans, ofGate(workload))
		}
	}
	for i := range plans {
		if len(nemeses) > 0 {
			plans[i].nemeses = nemeses
		}
	}
	return plans
}

// without leaves out the runs of these workloads.
func without(plans []plan, workloads string) (kept []plan) {
	for _, p := range plans {
		if !strings.Contains(","+workloads+",", ","+p.workload+",") {
			kept = append(kept, p)
		}
	}
	return kept
}

// ofGate gives the run of a workload; those that the gate leaves out are killed.
func ofGate(workload string) plan {
	for _, p := range gate {
		if p.workload == workload {
			return p
		}
	}
	return plan{workload, []string{"kill"}}
}

// short runs the gate, or what was chosen instead, and reports in TAP. The seed
// is the commit's: another one for each commit, the same for each try.
func short(ctx context.Context, arguments []string) (int, error) {
	s := newSettings("short")
	s.options.Mode, s.options.Seed, s.options.Workload = "short", 0, ""
	s.options.Groups = gateGroups
	except := s.String("except", "", "workloads to leave out, with commas")
	o := s.parse(arguments)
	plans := without(chosen(o.Workload, o.Nemeses), *except)
	seedByCommit(o)
	o.Log = os.Stderr
	worst, start, besides := 0, time.Now(), 20*time.Second
	for i, p := range plans {
		one := *o
		one.Workload, one.Nemeses, one.Seed = p.workload, p.nemeses, o.Seed+uint64(i)
		one.GoIMAP = p.workload == "append"
		one.Time = gateLoad(time.Since(start), plans[i:], besides)
		began := time.Now()
		status, err := tap(ctx, &one)
		if err != nil {
			return statusBroken, err
		}
		worst = worse(worst, status)
		if i > 0 { // the first one has made the cluster, too
			besides = time.Since(began) - one.Time
		}
	}
	return worst, nil
}

// seedByCommit sets the seed, unless one was chosen.
func seedByCommit(o *run.Options) {
	if o.Seed == 0 {
		hash := fnv.New32a()
		hash.Write([]byte(o.Commit))
		o.Seed = uint64(hash.Sum32())
	}
}

// gateLoad shares the time that is left among the runs that are: a loaded machine
// needs more of it for what is done besides the load.
func gateLoad(gone time.Duration, left []plan, besides time.Duration) time.Duration {
	nemeses := 0
	for _, p := range left {
		nemeses += len(p.nemeses)
	}
	load := (gateTime - gone - time.Duration(len(left))*besides) / time.Duration(nemeses)
	if load < gateLoadMin {
		load = gateLoadMin
	}
	if load > gateLoadMax {
		load = gateLoadMax
	}
	return time.Duration(len(left[0].nemeses)) * load.Round(time.Second)
}

func tap(ctx context.Context, o *run.Options) (int, error) {
	name := plan{o.Workload, o.Nemeses}.String()
	if missing := workload.Missing(o.Workload); missing != "" {
		fmt.Printf("ok %s # SKIP %s\n", name, missing)
		return 0, nil
	}
	v, err := tapRun(ctx, o)
	if err != nil {
		return statusBroken, err
	}
	return v.Status(), nil
}

// tapRun makes a run and prints its line of TAP.
func tapRun(ctx context.Context, o *run.Options) (*run.Verdict, error) {
	name := plan{o.Workload, o.Nemeses}.String()
	v, err := run.Run(ctx, o)
	if err != nil {
		fmt.Printf("not ok %s\n", name)
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if v.Verdict == check.Pass {
		fmt.Printf("ok %s\n", name)
	} else {
		tell(v)
		fmt.Printf("not ok %s\n", name)
	}
	return v, nil
}

// ---- long: all pairs, as long as there is time ----

// longRun is how long one run of the long mode is.
const longRun = 90 * time.Second

// long goes through all pairs of workloads and nemeses, those first that the store
// has the fewest runs of, until their load adds up to the time, and records them in
// docs/testing.md.
func long(ctx context.Context, arguments []string) (int, error) {
	s := newSettings("long")
	s.options.Time, s.options.Mode, s.options.Workload = time.Hour, "default", ""
	results := s.String("results", filepath.Join(s.options.Root, "docs/testing.md"),
		"the page that gets the results")
	each := s.Duration("each", longRun, "of load in one run")
	o := s.parse(arguments)
	pairs := pairsOf(o)
	had, err := runsOf(o.Store)
	if err != nil {
		return statusBroken, err
	}
	var runs []report.Run
	worst := 0
	for i := 0; time.Duration(i)**each < o.Time && ctx.Err() == nil; i++ {
		next := least(pairs, had)
		had[next.String()]++
		one := *o
		one.Workload, one.Nemeses = next.workload, next.nemeses
		one.Time, one.Seed, one.GoIMAP = *each, o.Seed+uint64(i), i%4 == 3
		v, err := run.Run(ctx, &one)
		if err != nil {
			if ctx.Err() != nil {
				break
			}
			return statusBroken, err
		}
		tell(v)
		worst = worse(worst, v.Status())
		runs = append(runs, ran(&one, v))
	}
	return worst, report.Record(o.Root, *results, o.Nodes, runs)
}

// runsOf counts the runs of each pair in a store.
func runsOf(store string) (map[string]int, error) {
	pieces, err := run.Pieces(store)
	had := map[string]int{}
	for _, piece := range pieces {
		for _, one := range piece.Runs {
			had[one.Pair]++
		}
	}
	return had, err
}

// least gives the first of the pairs with the fewest runs.
func least(pairs []plan, had map[string]int) plan {
	best := pairs[0]
	for _, p := range pairs {
		if had[p.String()] < had[best.String()] {
			best = p
		}
	}
	return best
}

func ran(o *run.Options, v *run.Verdict) report.Run {
	return report.Run{Pair: o.Pair(),
		Verdict: string(v.Verdict), Time: o.Time, OK: v.OK, Fail: v.Fail, Info: v.Info,
		Faults: v.Faults, Outage: v.Outage}
}

// pairsOf gives the runs of the long mode. Those of the workload sick come first: they
// are few, and would not get their turn within hours.
func pairsOf(o *run.Options) (pairs []plan) {
	rest := *o
	rest.Nemeses = nil
	var ofSick []string
	for _, name := range o.Nemeses {
		if isOfSick(name) {
			ofSick = append(ofSick, name)
		} else {
			rest.Nemeses = append(rest.Nemeses, name)
		}
	}
	if len(o.Nemeses) == 0 && o.Layout == "" &&
		(o.Workload == workload.Sick || o.Workload == "" && o.Nodes == 3) {
		ofSick = watchedRuns()
	}
	for _, name := range ofSick {
		pairs = append(pairs, plan{workload.Sick, []string{name}})
	}
	if len(pairs) > 0 && len(rest.Nemeses) == 0 && (len(o.Nemeses) > 0 || o.Workload != "") {
		return pairs
	}
	return append(pairs, crossed(&rest)...)
}

// crossed gives each workload with each nemesis, and with all of them at once.
func crossed(o *run.Options) []plan {
	workloads := []string{"append", "flags", "expunge", "conns", "move", "tree", "dir",
		"feed", "backend", "usermove", "usermove-expunge", "rename", "sieve",
		"dav", "schedule", "jmap", "jmap-shared", workload.Objects}
	if workload.Missing("compat") == "" {
		workloads = append(workloads, "compat")
	}
	nemeses := []string{"kill", "stop", "pause", "partition", "packet", "power",
		"crash", nemesis.Store}
	if o.Nodes > 1 {
		workloads, nemeses = append(workloads, "member"), append(nemeses, "member")
	}
	if o.Workload != "" {
		workloads = strings.Split(o.Workload, ",")
	}
	if len(o.Nemeses) > 0 {
		nemeses = o.Nemeses
	}
	var pairs []plan
	for _, nemesis := range nemeses {
		for _, workload := range workloads {
			pairs = append(pairs, plan{workload, []string{nemesis}})
		}
	}
	if len(nemeses) > 1 {
		for _, workload := range workloads {
			pairs = append(pairs, plan{workload, nemeses})
		}
	}
	return pairs
}

// ---- replay ----

func replay(ctx context.Context, arguments []string) (int, error) {
	flags := flag.NewFlagSet("replay", flag.ExitOnError)
	times := flags.Int("times", 1, "how often")
	flags.Parse(arguments)
	if flags.NArg() != 1 {
		return statusBroken, fmt.Errorf("replay: which run?")
	}
	defaults := newSettings("replay").parse(nil)
	o, err := run.Again(flags.Arg(0), defaults)
	if err != nil {
		return statusBroken, err
	}
	failed, worst := 0, 0
	for i := 0; i < *times && ctx.Err() == nil; i++ {
		status, err := once(ctx, o)
		if err != nil {
			return statusBroken, err
		}
		worst = worse(worst, status)
		if status == 1 {
			failed++
		}
	}
	fmt.Printf("%d/%d reproduced\n", failed, *times)
	return worst, nil
}

// ---- mutants ----

// budget of one mutant.
const budget = 10 * time.Minute

// mutant is a line of mutants.txt: the name, the workload, the nemeses, and maybe
// what is tuned so that it can be seen.
type mutant struct {
	name string
	plan
	tune string
}

func readMutants(path string) ([]mutant, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var all []mutant
	lines := bufio.NewScanner(file)
	for lines.Scan() {
		line := strings.TrimSpace(strings.SplitN(lines.Text(), "#", 2)[0])
		if line == "" {
			continue
		}
		words := strings.Fields(line)
		if len(words) != 3 && len(words) != 4 {
			return nil, fmt.Errorf("%s: not MUTANT WORKLOAD NEMESES [TUNE]: %s", path, line)
		}
		m := mutant{name: words[0], plan: plan{words[1], strings.Split(words[2], ",")}}
		if len(words) == 4 {
			m.tune = "," + words[3]
		}
		all = append(all, m)
	}
	return all, lines.Err()
}

// mutants runs each broken build until it is found out or its budget is gone,
// and reports in TAP.
func mutants(ctx context.Context, arguments []string) (int, error) {
	s := newSettings("mutants")
	s.options.Time, s.options.Mode = 15*time.Second, "short"
	s.options.Bound = 0 // a slow machine must not pass for a caught mutant
	list := s.String("list", filepath.Join(s.options.Root, "jepsen/mutants.txt"), "what there is")
	only := s.String("only", "", "names, with commas")
	limit := s.Duration("budget", budget, "for each")
	o := s.parse(arguments)
	all, err := readMutants(*list)
	if err != nil {
		return statusBroken, err
	}
	status := 0
	o.Log = os.Stderr
	for _, m := range all {
		if *only != "" && !strings.Contains(","+*only+",", ","+m.name+",") {
			continue
		}
		caught, err := hunt(ctx, o, m, *limit)
		if err != nil {
			return statusBroken, err
		}
		if !caught {
			status = 1
		}
	}
	return status, nil
}

// hunt runs one mutant with seed after seed.
func hunt(ctx context.Context, o *run.Options, m mutant, limit time.Duration) (bool, error) {
	start := time.Now()
	for i := 0; time.Since(start) < limit; i++ {
		one := *o
		one.Workload, one.Nemeses, one.Mutant = m.workload, m.nemeses, m.name
		one.Seed, one.Tune = o.Seed+uint64(i), o.Tune+m.tune
		if name, _, _ := strings.Cut(m.nemeses[0], "@"); nemesis.IsWatched(name) {
			one.Rounds, one.Variant = 1, 1+i%nemesis.Variants(name) // a verdict after each
		}
		v, err := run.Run(ctx, &one)
		if err != nil {
			return false, err
		}
		if v.Verdict == check.Fail {
			fmt.Printf("ok %s # by %s, run %d, %.0f s: %s\n", m.name, m.workload, i+1,
				time.Since(start).Seconds(), v.First())
			return true, nil
		}
	}
	fmt.Printf("not ok %s # not caught by %s within %s\n", m.name, m.workload, limit)
	return false, nil
}

// ---- report ----

// results prints the runs of the store as one row a commit.
func results(_ context.Context, arguments []string) (int, error) {
	o := newSettings("report").parse(arguments)
	pieces, err := run.Pieces(o.Store)
	if err != nil {
		return statusBroken, err
	}
	fmt.Print(report.ResultsHead)
	for _, piece := range pieces {
		fmt.Print(piece.Row())
	}
	return 0, nil
}
