package run

import (
	"context"
	"time"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/history"
	"murder/jepsen/internal/nemesis"
)

const (
	// watchedHold is how long a fault lasts after status must show it. An operation that
	// hangs until the fault is healed must exceed check.WaitMax.
	watchedHold = check.WaitMax + 2*time.Second
	pollPause   = 500 * time.Millisecond
)

func (o *Options) isWatched() bool { return o.isSick() && nemesis.IsWatched(o.Nemeses[0]) }

// watcher is a nemesis that writes the events for check.Readiness, check.Reports and
// check.BootedCopies.
type watcher struct {
	nemesis.Watched
	s           *state
	period      check.Period
	stopPolling func()
}

func (w *watcher) poll(ctx context.Context) check.Poll {
	poll := w.s.cluster.Poll(ctx)
	w.s.writeNemesis(history.OK, check.FPoll, poll)
	return poll
}

// keepPolling lets the poll that is under way finish when it is stopped.
func (w *watcher) keepPolling(ctx context.Context) (stop func()) {
	polling, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for w.poll(ctx); sleep(polling, pollPause); {
			w.poll(ctx)
		}
	}()
	return func() {
		cancel()
		<-ended
	}
}

func (w *watcher) Inject(ctx context.Context, f *nemesis.Fault) error {
	if err := w.s.cluster.AwaitWell(ctx); err != nil {
		return err
	}
	if err := w.Watched.Inject(ctx, f); err != nil {
		return err
	}
	w.period = check.Period{What: f.What, Begin: w.s.out.Now()}
	w.stopPolling = w.keepPolling(ctx)
	w.period.Expectation = w.Settle(ctx, f)
	w.period.Noticed = w.s.out.Now()
	return nil
}

// Heal polls until the cluster is well. If it never is, the checker says so.
func (w *watcher) Heal(ctx context.Context) error {
	if w.stopPolling == nil {
		return w.Watched.Heal(ctx)
	}
	w.stopPolling()
	w.stopPolling = nil
	w.period.Healed = w.s.out.Now()
	err := w.Watched.Heal(ctx)
	limited, cancel := context.WithTimeout(ctx, cluster.WellTimeout)
	defer cancel()
	for w.poll(ctx).Unwell() != "" && err == nil && sleep(limited, pollPause) {
	}
	w.s.writeNemesis(history.OK, check.FWatched, w.period)
	return err
}
