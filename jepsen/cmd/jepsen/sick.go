package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/nemesis"
	"murder/jepsen/internal/report"
	"murder/jepsen/internal/run"
	"murder/jepsen/internal/workload"
)

const sickHead = "| nemesis | faults | operations | result | verdict | commit | machine |\n" +
	"|---|---:|---:|---|---|---|---|\n"

// watchedRuns are the nemeses of links, copies and settings. In a pair, no leader can
// move to the node between the ends of a broken link.
func watchedRuns() []string {
	return append(nemesis.WatchedNames(), "cut-link@pair", "black-hole@pair")
}

// isOfSick is whether the nemesis needs the workload sick.
func isOfSick(name string) bool {
	name, _, _ = strings.Cut(name, "@")
	return nemesis.Variants(name) > 0
}

// sick makes one run for each nemesis of the workload sick, and reports in TAP.
func sick(ctx context.Context, arguments []string) (int, error) {
	s := newSettings("sick")
	s.options.Seed = 0
	s.options.Tune = "" // faster timers would hide a slow repair
	page := s.String("results", "", "the page that gets the results")
	o := s.parse(arguments)
	o.Workload, o.Log = workload.Sick, os.Stderr
	seedByCommit(o)
	if len(o.Nemeses) == 0 {
		o.Nemeses = append(nemesis.SickNames(), watchedRuns()...)
	}
	if *page != "" && o.Bound != check.SickBound {
		return statusBroken, fmt.Errorf("-results needs the bound of %s", check.SickBound)
	}
	worst := 0
	for _, name := range o.Nemeses {
		one := *o
		one.Nemeses = []string{name}
		v, err := tapRun(ctx, &one)
		if err != nil {
			return statusBroken, err
		}
		worst = worse(worst, v.Status())
		result := sickResult(one.Nemeses[0], v)
		fmt.Println("#", result)
		if *page == "" {
			continue
		}
		row := fmt.Sprintf("| %s | %d | %d | %s | %s | @COMMIT@ | @MACHINE@ |\n", name,
			v.Faults[one.Nemeses[0]], v.OK+v.Fail+v.Info, result, v.Verdict)
		if err := report.RecordRows(o.Root, *page, "jepsen-sick", sickHead+row); err != nil {
			return statusBroken, err
		}
	}
	return worst, nil
}

func sickResult(name string, v *run.Verdict) string {
	if name == nemesis.Destroy {
		return fmt.Sprintf("%d messages checked at the survivors",
			v.Count(check.StatusName, check.CountAudited))
	}
	checker := check.ServiceName
	if nemesis.IsWatched(name) {
		checker = check.ReadinessName
	}
	return fmt.Sprintf("the slowest of %d judged operations took %d ms",
		v.Count(checker, check.CountJudged), v.Count(checker, check.CountSlowest))
}
