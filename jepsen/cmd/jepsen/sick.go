package main

import (
	"context"
	"fmt"
	"os"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/nemesis"
	"murder/jepsen/internal/report"
	"murder/jepsen/internal/run"
	"murder/jepsen/internal/workload"
)

const sickHead = "| nemesis | faults | operations | result | verdict | commit | machine |\n" +
	"|---|---:|---:|---|---|---|---|\n"

// sick makes one run for each nemesis that makes a node sick, and reports in TAP.
func sick(ctx context.Context, arguments []string) (int, error) {
	s := newSettings("sick")
	s.options.Seed = 0
	s.options.Tune = "" // faster timers would hide a slow repair
	page := s.String("results", "", "the page that gets the results")
	o := s.parse(arguments)
	o.Workload, o.Log = workload.Sick, os.Stderr
	seedByCommit(o)
	if len(o.Nemeses) == 0 {
		o.Nemeses = nemesis.SickNames()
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
		fmt.Println("#", sickResult(name, v))
		if *page == "" {
			continue
		}
		row := fmt.Sprintf("| %s | %d | %d | %s | %s | @COMMIT@ | @MACHINE@ |\n", name,
			v.Faults[name], v.OK+v.Fail+v.Info, sickResult(name, v), v.Verdict)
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
	return fmt.Sprintf("the slowest of %d judged operations took %d ms",
		v.Count(check.ServiceName, check.CountJudged), v.Count(check.ServiceName, check.CountSlowest))
}
