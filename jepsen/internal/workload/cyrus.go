package workload

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"

	wire "murder/jepsen/internal/net"
)

// cyrusPassword of all users of stock Cyrus, and of the one as whom it logs in to
// its master (test/interop/stock.py).
const (
	cyrusPassword = "pass"
	cyrusUser     = "murder"
)

// cyrusServer is one of the two backends.
type cyrusServer struct {
	name string
	addr wire.Addr
}

var cyrusServers = [2]cyrusServer{
	{"be1.murder.test", wire.Addr{127, 0, 1, 3}},
	{"be2.murder.test", wire.Addr{127, 0, 1, 4}},
}

// cyrus is both of them, in the clients' network: jepsen/cyrus.py. They end with
// that.
type cyrus struct {
	lock      sync.Mutex
	questions *os.File
	answers   *json.Decoder
	readers   int64 // that have made their final read
}

// startCyrus waits until both serve.
func startCyrus(e *Env) (*cyrus, error) {
	var masters []string
	for _, n := range e.Cluster.Nodes {
		masters = append(masters, n.Addr.String())
	}
	cmd := exec.Command(filepath.Join(e.Root, "jepsen/cyrus.py"), masters...)
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	return talkTo(cmd, func() error { return e.Cluster.Clients.Do(cmd.Start) })
}

// talkTo starts the command and waits for its first answer, or for its end.
func talkTo(cmd *exec.Cmd, start func() error) (*cyrus, error) {
	in, questions, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer in.Close()
	answers, out, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	cmd.Stdin, cmd.Stdout = in, out
	err = start()
	out.Close() // or the pipe has a writer when the command has ended
	if err != nil {
		return nil, err
	}
	go cmd.Wait()
	c := &cyrus{questions: questions, answers: json.NewDecoder(answers)}
	return c, c.hear(&struct{}{})
}

func (c *cyrus) hear(answer interface{}) error {
	if err := c.answers.Decode(answer); err != nil {
		return fmt.Errorf("jepsen/cyrus.py: %w", err)
	}
	return nil
}

func (c *cyrus) ask(question string, answer interface{}) error {
	c.lock.Lock()
	defer c.lock.Unlock()
	if _, err := fmt.Fprintln(c.questions, question); err != nil {
		return err
	}
	return c.hear(answer)
}
