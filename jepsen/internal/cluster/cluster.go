package cluster

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	"murder/jepsen/internal/gen"
	wire "murder/jepsen/internal/net"
	"murder/jepsen/internal/store"
)

// NodesMax is how many nodes a cluster may have: so many have an address.
const NodesMax = 99

// ClientAddr is where all clients come from.
var ClientAddr = wire.Addr{10, 77, 1, 1}

// Conn is a client's connection.
type Conn = net.Conn

// Options of a cluster.
type Options struct {
	Dir        string // of the nodes; made if absent
	Origin     string // what they begin with: see there
	Build      string // where murderd and murderctl are
	Nodes      int    // that are a cluster at first
	Layout     Layout
	Spares     int      // that may join it
	Shim       string   // faultshim.so; "": disks lose nothing
	SickShim   string   // sickshim.so; "": disks and clocks are healthy
	OwnDisks   bool     // each data directory is a tmpfs
	Watched    bool     // nodes answer /health/ready, and clients are patient
	Bucket     bool     // mail moves to an object store after a second
	Tune       string   // MURDER_TUNE
	Tools      string   // the folder of powercut.py
	Settings   string   // more of murderd.conf
	Env        []string // more of the environment
	Sanitizers []string // libraries that must stand before the shim
}

// Cluster is the nodes, their network and their clients'.
type Cluster struct {
	Nodes   []*Node
	Copies  []*Node // of nodes; they are no members
	Switch  *wire.Switch
	Clients *wire.Namespace
	Store   *store.Store // nil without Options.Bucket

	// Until then several nemeses may leave it no moment in which it is whole.
	BrokenUntil time.Time

	// A client holds a read lock during each operation, so Lock pauses the load.
	Traffic sync.RWMutex

	options Options
	servers []*http.Server // of the store
	closed  sync.Once
}

// New makes the network and what nodes need, but starts none.
func New(options Options, seed *gen.Seed) (*Cluster, error) {
	if options.Nodes < 1 || options.Nodes > NodesMax {
		return nil, fmt.Errorf("%d nodes: 1 to %d are possible", options.Nodes, NodesMax)
	}
	if options.Shim != "" || options.SickShim != "" {
		libraries, err := sanitizers(options.Build)
		if err != nil {
			return nil, err
		}
		options.Sanitizers = libraries
	}
	c := &Cluster{Switch: wire.NewSwitch(seed), options: options}
	if options.Bucket {
		c.Store = store.New("From: jepsen@")
	}
	clients, err := wire.Open(ClientAddr)
	if err != nil {
		c.Close()
		return nil, err
	}
	c.Clients = clients
	c.Switch.Attach(clients)
	for id := 1; id <= options.Nodes+options.Spares; id++ {
		if err := c.add(id); err != nil {
			c.Close()
			return nil, err
		}
	}
	return c, nil
}

var sanitizerLine = regexp.MustCompile(`lib[at]san\S* => (\S+)`)

// sanitizers finds the runtime that must be loaded before any shim.
func sanitizers(build string) ([]string, error) {
	out, err := exec.Command("ldd", filepath.Join(build, "murderd")).Output()
	if err != nil {
		return nil, fmt.Errorf("ldd murderd: %w", err)
	}
	var paths []string
	for _, found := range sanitizerLine.FindAllSubmatch(out, -1) {
		paths = append(paths, string(found[1]))
	}
	return paths, nil
}

// add makes the node's directory and namespace.
func (c *Cluster) add(id int) error {
	n := &Node{
		ID: id, Name: fmt.Sprintf("n%d", id), Addr: wire.Addr{10, 77, 0, byte(id)},
		options: &c.options, spare: id > c.options.Nodes,
	}
	n.Dir = filepath.Join(c.options.Dir, n.Name)
	if err := c.install(n); err != nil {
		return err
	}
	c.Nodes = append(c.Nodes, n)
	return nil
}

func (c *Cluster) install(n *Node) error {
	if err := os.MkdirAll(n.Dir, 0o700); err != nil {
		return err
	}
	if err := n.WriteConfig(""); err != nil {
		return err
	}
	if err := n.newDisk(); err != nil {
		return err
	}
	network, err := wire.Open(n.Addr)
	if err != nil {
		return err
	}
	n.network = network
	c.Switch.Attach(network)
	if c.Store != nil {
		return c.serveBucket(n)
	}
	return nil
}

// Start starts all nodes with the data of the origin, all at once, and waits
// until they are one.
func (c *Cluster) Start(ctx context.Context) error {
	if err := c.inherit(); err != nil {
		return err
	}
	err := c.Each(func(n *Node) error { return n.Start(ctx) })
	if err != nil {
		return err
	}
	return c.AwaitWhole(ctx)
}

// Each does something with all members at the same time, and gives one of the
// errors, if there are any.
func (c *Cluster) Each(f func(n *Node) error) error {
	members := c.Members()
	failed := make(chan error, len(members))
	for _, n := range members {
		go func(n *Node) { failed <- f(n) }(n)
	}
	var first error
	for range members {
		if err := <-failed; err != nil && first == nil {
			first = err
		}
	}
	return first
}

// Caps are what a machine and a cluster can do.
type Caps struct {
	Shim    bool // disks that lose power
	Faults  bool // crash points
	Members int  // nodes of the cluster
	Spares  int  // that may join it
	Layout  Layout
}

// Caps of this cluster.
func (c *Cluster) Caps() Caps {
	config, _ := os.ReadFile(filepath.Join(c.options.Build, "config.h"))
	return Caps{Shim: c.options.Shim != "", Members: c.options.Nodes,
		Faults: bytes.Contains(config, []byte("#define ENABLE_FAULTS 1")),
		Spares: c.options.Spares, Layout: c.options.Layout}
}

// Node by name; it must be there.
func (c *Cluster) Node(name string) *Node {
	for _, n := range c.Nodes {
		if n.Name == name {
			return n
		}
	}
	panic("cluster: no node " + name)
}

// Machines are all nodes and their copies.
func (c *Cluster) Machines() []*Node {
	return append(append([]*Node(nil), c.Nodes...), c.Copies...)
}

// Names of all nodes.
func (c *Cluster) Names() []string {
	names := make([]string, len(c.Nodes))
	for i, n := range c.Nodes {
		names[i] = n.Name
	}
	return names
}

// Password of every user.
const Password = "jepsen-pass-word"

// AddUser makes a user; one that exists is none the worse.
func (c *Cluster) AddUser(ctx context.Context, name string) error {
	_, err := c.Nodes[0].Ctl(ctx, Password+"\n", "user", "add", name)
	if err != nil {
		return fmt.Errorf("add user %s: %w", name, err)
	}
	return nil
}

// Dial connects a client to a node's port.
func (c *Cluster) Dial(n *Node, port int, timeout time.Duration) (conn Conn, err error) {
	if !c.options.Watched {
		return c.Clients.Dial(n.Addr, port, timeout)
	}
	if conn, err = c.Clients.Dial(n.Addr, port, clientPatience); err != nil {
		return nil, err
	}
	return patientConn{conn}, nil
}

// PowerCut takes back what a killed node had not synced; says what it did.
func (c *Cluster) PowerCut(n *Node, mode string, seed int64) (string, error) {
	if n.Running() {
		return "", fmt.Errorf("%s still runs", n.Name)
	}
	out, err := exec.Command("python3", filepath.Join(c.options.Tools, "powercut.py"),
		"--mode", mode, "--seed", fmt.Sprint(seed), n.Data()).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("power cut of %s: %w: %s", n.Name, err, out)
	}
	return strings.TrimSpace(string(out)), nil
}

// Close kills what runs and takes the network away; twice is once.
func (c *Cluster) Close() { c.closed.Do(c.close) }

func (c *Cluster) close() {
	for _, n := range c.Machines() {
		n.Kill()
		n.network.Close()
	}
	for _, server := range c.servers {
		server.Close()
	}
	if c.Clients != nil {
		c.Clients.Close()
	}
	c.Switch.Close()
}
