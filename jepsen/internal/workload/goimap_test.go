package workload

import (
	"io"
	"net"
	"testing"
	"testing/iotest"
)

func TestReadOnlyIsOverheardOctetByOctet(t *testing.T) {
	for said, old := range map[string]bool{
		"* 3 EXISTS\r\nT2 OK [READ-WRITE] SELECT completed\r\n": false,
		"* 3 EXISTS\r\nT2 OK [READ-ONLY] SELECT completed\r\n":  true,
		"* OK [READ-ONLY] the mailbox cannot be changed\r\n":    true,
	} {
		near, far := net.Pipe()
		go func(said string) {
			io.WriteString(far, said)
			far.Close()
		}(said)
		conn := &overheard{Conn: near}
		got, err := io.ReadAll(iotest.OneByteReader(conn))
		if err != nil || string(got) != said || conn.old.Load() != old {
			t.Errorf("%q: read %q, %v; old: %v", said, got, err, conn.old.Load())
		}
	}
}
