package workload

import (
	"net"
	"net/textproto"
	"strings"
	"sync"

	"murder/jepsen/internal/client"
	"murder/jepsen/internal/cluster"
)

// relayAddress is in the clients' network namespace.
var relayAddress = cluster.ClientAddr.String() + ":25"

// relay is an SMTP server that accepts everything and counts it.
type relay struct {
	listener  net.Listener
	lock      sync.Mutex
	begun     map[string]int // transactions, by recipient
	received  map[string]int // those that reached their final dot
	redirects map[string]int // by message id
}

func openRelay(c *cluster.Cluster) (*relay, error) {
	r := &relay{begun: map[string]int{}, received: map[string]int{},
		redirects: map[string]int{}}
	err := c.Clients.Do(func() (err error) {
		r.listener, err = net.Listen("tcp4", relayAddress)
		return err
	})
	if err != nil {
		return nil, err
	}
	go func() {
		for {
			conn, err := r.listener.Accept()
			if err != nil {
				return
			}
			go r.serve(textproto.NewConn(conn))
		}
	}()
	return r, nil
}

func (r *relay) count(counts map[string]int, name string) {
	r.lock.Lock()
	defer r.lock.Unlock()
	counts[name]++
}

func (r *relay) serve(conn *textproto.Conn) {
	defer conn.Close()
	recipient := ""
	for reply := "220 relay"; conn.PrintfLine("%s", reply) == nil; {
		line, err := conn.ReadLine()
		if err != nil || line == "QUIT" {
			return
		}
		reply = "250 ok"
		if strings.HasPrefix(line, "RCPT TO:") {
			recipient = strings.Trim(line[len("RCPT TO:"):], "<>")
			r.count(r.begun, recipient)
		}
		if line == "DATA" && !r.receive(conn, recipient) {
			return
		}
	}
}

func (r *relay) receive(conn *textproto.Conn, recipient string) bool {
	if conn.PrintfLine("354 go on") != nil {
		return false
	}
	text, err := conn.ReadDotBytes()
	if err != nil {
		return false
	}
	r.count(r.received, recipient)
	if recipient == redirectAddress {
		r.count(r.redirects, client.MessageID(string(text)))
	}
	return true
}

// report gives all redirects, and the replies to senders with that prefix.
func (r *relay) report(prefix string) (redirects, replies, cut map[string]int) {
	r.lock.Lock()
	defer r.lock.Unlock()
	redirects, replies, cut = map[string]int{}, map[string]int{}, map[string]int{}
	for id, count := range r.redirects {
		redirects[id] = count
	}
	for recipient, count := range r.begun {
		if strings.HasPrefix(recipient, prefix) {
			replies[recipient] = r.received[recipient]
			cut[recipient] = count - r.received[recipient]
		}
	}
	return redirects, replies, cut
}
