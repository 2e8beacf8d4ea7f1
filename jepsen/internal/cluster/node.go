// Package cluster starts, ends and asks the nodes under test.
//
// A node is a murderd in a network namespace of its own with a directory of
// its own. The harness talks to it by its admin socket, never through the wire
// that it breaks.
package cluster

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	wire "murder/jepsen/internal/net"
)

// Ports of every node: it is alone in its namespace.
const (
	IMAPPort    = 143
	LMTPPort    = 24
	MUPDATEPort = 3905
	LinkPort    = 2005
	DAVPort     = 8008
	MonitorPort = 8080
)

// StartTimeout is how long a node may take to answer after its start.
const StartTimeout = 60 * time.Second

// StopTimeout is how long a clean stop may take.
const StopTimeout = 30 * time.Second

// Node is one murderd, running or not. Its methods may be called from one
// goroutine at a time; those that only look, from any.
type Node struct {
	ID   int
	Name string
	Addr wire.Addr
	Dir  string // log, configuration and data

	options *Options
	network *wire.Namespace

	lock    sync.Mutex
	process *process // NULL: not running
	paused  bool
	starts  int
	spare   bool // no member; its disk is empty
	taken   bool // by a nemesis
}

// process is one life of murderd.
type process struct {
	cmd   *exec.Cmd
	ended chan struct{} // closed when it is gone
	err   error         // of Wait; read after ended
}

// Data is the node's data directory.
func (n *Node) Data() string { return filepath.Join(n.Dir, "data") }

// LogPath is where its standard error goes.
func (n *Node) LogPath() string { return filepath.Join(n.Dir, "log") }

// OldLogs are files with logs as the node told them before the run's end: at its
// beginning, and on the way (archive.go).
func (n *Node) OldLogs() []string {
	paths, _ := filepath.Glob(filepath.Join(n.Dir, "log-*.jsonl"))
	before, _ := filepath.Glob(filepath.Join(n.options.Origin, filepath.Base(n.Dir), "log-*.jsonl"))
	return append(paths, before...)
}

func (n *Node) socket() string { return filepath.Join(n.Data(), "admin.sock") }

const configuration = `data = "%[1]s";
hostname = "%[2]s";
cluster_address = "%[3]s:%[6]d";
listen = {
	imap = [ "%[3]s:%[4]d" ];
	lmtp = [ "%[3]s:%[5]d" ];
	mupdate = [ "%[3]s:%[7]d" ];
	dav = [ "%[3]s:%[9]d" ];
	jmap = [ "%[3]s:%[9]d" ];
	cluster = [ "%[3]s:%[6]d" ];
	monitor = [ %[10]s ];
};
login = { plain_without_tls = true; delay = "10ms"; stale_max = "0s"; };
mta = { trusted_networks = [ "%[11]s" ]; };
store = { wal_segment = "1M"; wal_keep = "1T"; };
threads = { sessions = 2; };
%[8]s`

// WriteConfig writes murderd.conf, with `more` at its end.
func (n *Node) WriteConfig(more string) error {
	// A node with this listener, or with login.stale_max, keeps asking for read indexes, which could hide a stale read.
	monitor := ""
	if n.options.Watched {
		monitor = fmt.Sprintf(`"%s:%d"`, n.Addr, MonitorPort)
	}
	text := fmt.Sprintf(configuration, n.Data(), n.Name, n.Addr, IMAPPort, LMTPPort,
		LinkPort, MUPDATEPort, n.options.Settings+n.bucketSettings()+more, DAVPort, monitor, ClientAddr)
	return os.WriteFile(filepath.Join(n.Dir, "murderd.conf"), []byte(text), 0o600)
}

func (n *Node) environment() []string {
	env := append(os.Environ(), n.options.Env...)
	env = append(env, "MURDER_TUNE="+n.options.Tune)
	preload := append([]string(nil), n.options.Sanitizers...)
	if n.options.SickShim != "" {
		preload = append(preload, n.options.SickShim)
		env = append(env, "MURDER_SICK_DIR="+n.Data(),
			"MURDER_WRITABLE="+n.Dir+":"+os.Getenv("MURDER_WRITABLE"))
	}
	if n.options.Shim != "" {
		preload = append(preload, n.options.Shim)
		env = append(env, "MURDER_SHIM_DIR="+n.Data())
	}
	if len(preload) > 0 {
		env = append(env, "LD_PRELOAD="+strings.Join(preload, " "))
	}
	return env
}

// Start starts murderd and waits until it answers. A node that is running is
// left alone.
func (n *Node) Start(ctx context.Context) error {
	if n.Running() {
		return nil
	}
	if err := n.launch(); err != nil {
		return fmt.Errorf("start %s: %w", n.Name, err)
	}
	return n.awaitAnswer(ctx)
}

// crashStatus is that of a murderd that has ended at a crash point (base/fault.c).
const crashStatus = 86

// StartToCrash starts a node that is down, and ends by itself at a crash point:
// "move_held:3" is its third pass there. It may be over before it answers.
func (n *Node) StartToCrash(point string) error {
	return n.launch("MURDER_CRASH_AT=" + point)
}

// AwaitCrash is whether it has ended so within that time.
func (n *Node) AwaitCrash(ctx context.Context, limit time.Duration) bool {
	p := n.now()
	select {
	case <-p.ended:
		return p.cmd.ProcessState.ExitCode() == crashStatus
	case <-ctx.Done():
	case <-time.After(limit):
	}
	return false
}

// launch starts murderd, with more in its environment.
func (n *Node) launch(more ...string) error {
	log, err := os.OpenFile(n.LogPath(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(filepath.Join(n.options.Build, "murderd"),
		"--config", filepath.Join(n.Dir, "murderd.conf"))
	cmd.Stdout, cmd.Stderr = log, log
	cmd.Dir = n.Dir // cores
	cmd.Env = append(n.environment(), more...)
	// Its own group: an interrupt at the terminal is for the harness alone.
	// The death signal comes when the namespace's thread ends, however.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	if err := n.network.Do(cmd.Start); err != nil {
		return err
	}
	p := &process{cmd: cmd, ended: make(chan struct{})}
	go func() {
		p.err = cmd.Wait()
		close(p.ended)
	}()
	n.lock.Lock()
	n.process, n.paused = p, false
	n.starts++
	n.lock.Unlock()
	return nil
}

func (n *Node) awaitAnswer(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, StartTimeout)
	defer cancel()
	for {
		err := n.listens()
		if err == nil {
			_, err = n.Status(ctx)
		}
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s does not answer after its start: %w", n.Name, err)
		case <-n.now().ended:
			n.forget()
			return fmt.Errorf("%s ended at its start: see %s", n.Name, n.LogPath())
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// listens is nil if there is somebody to ask: murderctl costs more than to look.
func (n *Node) listens() error {
	conn, err := net.Dial("unix", n.socket())
	if err != nil {
		return err
	}
	return conn.Close()
}

func (n *Node) now() *process {
	n.lock.Lock()
	defer n.lock.Unlock()
	return n.process
}

func (n *Node) forget() {
	n.lock.Lock()
	defer n.lock.Unlock()
	n.process, n.paused = nil, false
}

// Running is whether murderd was started and has not ended.
func (n *Node) Running() bool {
	p := n.now()
	if p == nil {
		return false
	}
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// Starts is how often murderd was started.
func (n *Node) Starts() int {
	n.lock.Lock()
	defer n.lock.Unlock()
	return n.starts
}

// Paused is whether Pause was the last word.
func (n *Node) Paused() bool {
	n.lock.Lock()
	defer n.lock.Unlock()
	return n.paused
}

func (n *Node) signal(number syscall.Signal) error {
	p := n.now()
	if p == nil {
		return fmt.Errorf("%s does not run", n.Name)
	}
	return p.cmd.Process.Signal(number)
}

// Kill ends murderd at once; without one there is nothing to do.
func (n *Node) Kill() {
	p := n.now()
	if p == nil {
		return
	}
	killGroup(p.cmd.Process)
	<-p.ended
	n.forget()
}

// killGroup kills a process together with its children. LeakSanitizer checks an
// exiting process from a child, which writes a report if it outlives the process.
func killGroup(leader *os.Process) {
	if leader.Signal(syscall.Signal(0)) == nil {
		_ = syscall.Kill(-leader.Pid, syscall.SIGKILL)
	}
}

// runInGroup runs the command, and kills its process group when the context ends.
func runInGroup(ctx context.Context, cmd *exec.Cmd) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		killGroup(cmd.Process)
		return <-ended
	}
}

// Stop ends murderd cleanly; anything else than status 0 is an error.
func (n *Node) Stop() error {
	p := n.now()
	if p == nil {
		return nil
	}
	if err := n.signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return n.awaitEnd()
}

// awaitEnd waits for a murderd that ends in good order.
func (n *Node) awaitEnd() error {
	p := n.now()
	if p == nil {
		return nil
	}
	select {
	case <-p.ended:
		n.forget()
	case <-time.After(StopTimeout):
		return fmt.Errorf("%s does not stop", n.Name)
	}
	if p.err != nil {
		return fmt.Errorf("%s: clean stop: %w", n.Name, p.err)
	}
	return nil
}

// Pause stops all its threads (SIGSTOP).
func (n *Node) Pause() error { return n.setPaused(syscall.SIGSTOP, true) }

// Continue lets them go on.
func (n *Node) Continue() error { return n.setPaused(syscall.SIGCONT, false) }

func (n *Node) setPaused(number syscall.Signal, paused bool) error {
	if err := n.signal(number); err != nil {
		return err
	}
	n.lock.Lock()
	n.paused = paused
	n.lock.Unlock()
	return nil
}

// State is the letter of the process's state in proc(5), or 0.
func (n *Node) State() byte {
	p := n.now()
	if p == nil {
		return 0
	}
	octets, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.cmd.Process.Pid))
	if err != nil {
		return 0
	}
	at := bytes.LastIndexByte(octets, ')') // the name may hold anything
	if at < 0 || at+2 >= len(octets) {
		return 0
	}
	return octets[at+2]
}

// ---- murderctl ----

// CtlTimeout is how long one command of murderctl may take.
const CtlTimeout = 20 * time.Second

// Ctl runs murderctl with that input and gives what it prints.
func (n *Node) Ctl(ctx context.Context, input string, words ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, CtlTimeout)
	defer cancel()
	var out bytes.Buffer
	err := n.ctlTo(ctx, &out, input, words...)
	return out.Bytes(), err
}

// CtlTo writes what murderctl prints to `out`, however long it takes.
func (n *Node) CtlTo(ctx context.Context, out io.Writer, words ...string) error {
	return n.ctlTo(ctx, out, "", words...)
}

// dumpTimeout of one node's log.
const dumpTimeout = 5 * time.Minute

// DumpLog writes what `murderctl log dump` prints to a file.
func (n *Node) DumpLog(ctx context.Context, path string) error {
	ctx, cancel := context.WithTimeout(ctx, dumpTimeout)
	defer cancel()
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	out := bufio.NewWriterSize(file, 1<<16)
	err = n.CtlTo(ctx, out, "log", "dump")
	if flushed := out.Flush(); err == nil {
		err = flushed
	}
	if closed := file.Close(); err == nil {
		err = closed
	}
	return err
}

func (n *Node) ctlTo(ctx context.Context, out io.Writer, input string, words ...string) error {
	words = append([]string{"--socket", n.socket(), "--json"}, words...)
	cmd := exec.Command(filepath.Join(n.options.Build, "murderctl"), words...)
	var text bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), out, &text
	if err := runInGroup(ctx, cmd); err != nil {
		return fmt.Errorf("%s: murderctl %s: %w: %s", n.Name,
			strings.Join(words[3:], " "), err, strings.TrimSpace(text.String()))
	}
	return nil
}
