package nemesis

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/cluster"
)

const (
	// settingTune lets new mail expire, and shortens the 30 s before status shows a
	// difference.
	settingTune = "expiry_margin_ms=0,settings_differ_ms=3000,"
	// settingNotice adds time for the checks of troubles and their reports.
	settingNotice = 10 * time.Second
	siteScript    = "site.sieve" // in the node's directory
)

// typo is a setting that would destroy or bounce the workload's mail if all nodes had it.
type typo struct {
	titled
	key, value string
	more       string // other settings that it needs
	script     string // the content of the file that is its value
	defers     bool   // the node may answer LMTP with 4xx
	atStart    bool   // instead of a reload
}

// Any two in a row have one that destroys and one that bounces.
var typos = []typo{
	{titled: titled{"all mail expires after 1 s"}, key: "expire.folders", value: `[ "* 1s" ]`,
		more: `expire.interval = "1s";`},
	{titled: titled{"a size limit of 1 KiB"}, key: "message_max", value: `"1K"`},
	{titled: titled{"a site script discards"}, key: "sieve.before", script: "discard;"},
	{titled: titled{"recipients are unknown"}, key: "lmtp.detail_separator", value: `"="`,
		defers: true},
	{titled: titled{"it starts with a site script that discards"}, key: "sieve.before",
		script: "discard;", atStart: true},
	{titled: titled{"a site script rejects"}, key: "sieve.before",
		script: `require "reject"; reject "no";`, defers: true},
}

// setting changes the file of the leader of mail group 1, which expires that group's mail.
type setting struct {
	watched
	node *cluster.Node
}

func (s *setting) Inject(ctx context.Context, f *Fault) error {
	chosen := typos[f.Variant]
	f.Nodes = s.cast(ctx, f)[:1]
	s.node = s.c.Node(f.Nodes[0])
	if chosen.script != "" {
		path := filepath.Join(s.node.Dir, siteScript)
		if err := os.WriteFile(path, []byte(chosen.script), 0o600); err != nil {
			return err
		}
		chosen.value = fmt.Sprintf("%q", path)
	}
	text := fmt.Sprintf("%s = %s;\n%s\n", chosen.key, chosen.value, chosen.more)
	if !chosen.atStart {
		return s.reload(ctx, text)
	}
	f.Down = f.Nodes
	s.c.ArchiveRunning(ctx)
	if err := s.node.Stop(); err != nil {
		return err
	}
	if err := s.node.WriteConfig(text); err != nil {
		return err
	}
	return s.node.Start(ctx)
}

func (s *setting) reload(ctx context.Context, text string) error {
	if err := s.node.WriteConfig(text); err != nil {
		return err
	}
	_, err := s.node.Ctl(ctx, "", "reload")
	return err
}

func (s *setting) Settle(ctx context.Context, f *Fault) check.Expectation {
	chosen := typos[f.Variant]
	e := check.Expectation{Serving: namesOf(s.c.Frontends()), Trouble: true, Says: []string{
		`^.*settings differ`,
		fmt.Sprintf(`\nsettings_differ %s: .*%s`, s.node.Name, regexp.QuoteMeta(chosen.key)),
	}}
	if chosen.defers {
		e.Deferring = s.node.Name
	}
	if chosen.atStart {
		e.Grace = settingNotice
	}
	rest(ctx, settingNotice)
	return e
}

// Acted is always nil: Inject fails unless the node takes the file.
func (s *setting) Acted(*Fault) error { return nil }

func (s *setting) Heal(ctx context.Context) error {
	if s.node == nil {
		return nil
	}
	defer func() { s.node = nil }()
	return s.reload(ctx, "")
}
