package cluster

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"murder/jepsen/internal/store"
)

// storeAddress is in each node's own namespace: murderd uses plain HTTP only on loopback.
const storeAddress = "127.0.0.1:9000"

const bucketSettings = `objects = {
	url = "http://%s/%s";
	credentials_file = "%[3]s/credentials";
	key_file = "%[3]s/objects.key";
	after = "1s";
};
`

// bucketSettings are the node's lines of murderd.conf, if the cluster has a bucket.
func (n *Node) bucketSettings() string {
	if !n.options.Bucket {
		return ""
	}
	return fmt.Sprintf(bucketSettings, storeAddress, store.Bucket, n.Dir)
}

// serveBucket gives the node its secrets, and its way to the store.
func (c *Cluster) serveBucket(n *Node) error {
	for name, text := range map[string]string{
		"credentials": "[default]\naws_access_key_id = jepsen\naws_secret_access_key = " + Password,
		"objects.key": strings.Repeat("0123456789abcdef", 4),
	} {
		if err := os.WriteFile(filepath.Join(n.Dir, name), []byte(text+"\n"), 0o600); err != nil {
			return err
		}
	}
	return n.network.Do(func() error {
		listener, err := net.Listen("tcp4", storeAddress)
		if err != nil {
			return err
		}
		server := &http.Server{Handler: c.Store.Handler(n.Name)}
		c.servers = append(c.servers, server)
		go server.Serve(listener)
		return nil
	})
}
