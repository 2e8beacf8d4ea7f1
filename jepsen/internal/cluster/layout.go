package cluster

// Layout gives the nodes zones and roles. The zero value gives none.
type Layout struct {
	Zones   string // a letter for each node
	Witness int    // the ID of the node with that role; 0: none
}

// Layouts by name.
var Layouts = map[string]Layout{
	"pair":  {"abc", 3},
	"sites": {"abcab", 3},
	"zones": {"abcabc", 0},
}

// Zone of the node, or "".
func (n *Node) Zone() string {
	zones := n.options.Layout.Zones
	if zones == "" {
		return ""
	}
	return string(zones[(n.ID-1)%len(zones)])
}

// IsWitness is whether the node has the role witness.
func (n *Node) IsWitness() bool { return n.ID == n.options.Layout.Witness }

// withLayout adds the node's zone and role to a murderctl command.
func (n *Node) withLayout(words ...string) []string {
	if n.Zone() != "" {
		words = append(words, "--zone", n.Zone())
	}
	if n.IsWitness() {
		words = append(words, "--roles", "witness")
	}
	return words
}

// Frontends are the members that serve clients.
func (c *Cluster) Frontends() []*Node {
	var nodes []*Node
	for _, n := range c.Members() {
		if !n.IsWitness() {
			nodes = append(nodes, n)
		}
	}
	return nodes
}
