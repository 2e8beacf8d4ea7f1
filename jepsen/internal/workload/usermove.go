package workload

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/gen"
)

func init() {
	register(userMoveLoad{appendLoad{"usermove"}, "usermove", check.Append})
	register(userMoveLoad{expungeLoad{}, "usermove-expunge", check.Expunge})
}

// userMoveLoad is another workload while an operator moves its users between
// mail groups.
type userMoveLoad struct {
	Workload
	name    string
	checker check.Func
}

// movePause is the operator's mean pause between two commands.
const movePause = 300 * time.Millisecond

func (u userMoveLoad) Name() string { return u.name }

// Checkers leaves out the comparison of messages with the logs: a command that
// a frozen mailbox has refused is in the log too, and is then repeated.
func (u userMoveLoad) Checkers() []check.Checker {
	return []check.Checker{u.checker, check.Func(check.Views), check.Func(check.UserMoves)}
}

func (userMoveLoad) crashPoints() []string {
	return []string{"user_move_taken", "user_move_opened", "user_move_reset",
		"user_move_rows", "user_move_frozen", "user_move_copied", "user_move_switched",
		"user_move_left", "user_move_arrived", "user_move_cleaned"}
}

// operate ignores errors: the node may be down, or the user already moving.
// Naming the group that a moving user is still in cancels the move.
func (userMoveLoad) operate(ctx context.Context, e *Env, draws *gen.Stream, users int) {
	var groups []cluster.Spread // the directory is the first
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(draws.Think(movePause)):
		}
		nodes := e.Cluster.Frontends()
		node := nodes[draws.Intn(len(nodes))]
		user, pick := draws.Intn(users), draws.Intn(1<<20)
		if draws.Chance(0.5) { // so that every group's leader reaches the crash points
			user = draws.Intn(UsersMax)
		}
		if len(groups) < 2 {
			if status, err := node.Status(ctx); err == nil {
				groups = status.Spreads
			}
			continue
		}
		group := groups[1+pick%(len(groups)-1)].Group
		_, _ = node.Ctl(ctx, "", "user", "move", "--no-wait", fmt.Sprintf("u%d", user),
			strconv.Itoa(group))
	}
}

// Operate does what an operator does during that workload, until ctx ends.
func Operate(ctx context.Context, w Workload, e *Env, draws *gen.Stream, workers int) {
	if o, ok := w.(userMoveLoad); ok {
		o.operate(ctx, e, draws, (workers+gen.KeyWorkers-1)/gen.KeyWorkers)
	}
}
