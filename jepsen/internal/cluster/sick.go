package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// ---- delays and the clock, through test/shim/sickshim.c ----

// Hung is a delay that lasts until Cure.
const Hung = -time.Millisecond

// Delays are added to the calls on files whose path in the data directory begins
// with Below.
type Delays struct {
	Sync, Read, Write time.Duration
	Below             string
}

// DelayDisk slows or hangs the node's disk until Cure.
func (n *Node) DelayDisk(d Delays) error {
	return n.control("disk", "delayed", fmt.Sprintf("%d %d %d %s", d.Sync.Milliseconds(),
		d.Read.Milliseconds(), d.Write.Milliseconds(), d.Below))
}

// ShiftClock makes the node's time of day wrong until Cure.
func (n *Node) ShiftClock(by time.Duration) error {
	return n.control("clock", "shifted", fmt.Sprint(int64(by.Seconds())))
}

// WasDelayed is whether a call has waited since DelayDisk.
func (n *Node) WasDelayed() bool { return n.hasProof("delayed") }

// WasShifted is whether the node has read its clock since ShiftClock.
func (n *Node) WasShifted() bool { return n.hasProof("shifted") }

func (n *Node) link(name string) string { return n.Data() + "." + name }

func (n *Node) hasProof(name string) bool {
	_, err := os.Lstat(n.link(name))
	return err == nil
}

func (n *Node) control(name, proof, text string) error {
	if err := os.RemoveAll(n.link(proof)); err != nil {
		return err
	}
	return os.Symlink(text, n.link(name))
}

// Cure gives the node a fast disk with free space, and the right time.
func (n *Node) Cure() error {
	for _, name := range []string{"disk", "clock"} {
		if err := os.RemoveAll(n.link(name)); err != nil {
			return err
		}
	}
	if !n.options.OwnDisks {
		return nil
	}
	return n.mount(unix.MS_REMOUNT, diskSize)
}

// ---- a file system that can be full ----

// diskSize is the size of a node's tmpfs. Only the used part takes memory.
const diskSize = 4 << 30

// shrinkTries limits the attempts to shrink a disk whose use grows meanwhile.
const shrinkTries = 1000

func (n *Node) mount(flags uintptr, size uint64) error {
	err := unix.Mount("jepsen", n.Data(), "tmpfs", flags, fmt.Sprintf("size=%d,mode=700", size))
	if err != nil {
		return fmt.Errorf("mount a tmpfs of %d bytes on %s: %w", size, n.Data(), err)
	}
	return nil
}

// newDisk gives the node an empty file system, if nodes have their own.
func (n *Node) newDisk() error {
	if !n.options.OwnDisks {
		return nil
	}
	if err := os.Mkdir(n.Data(), 0o700); err != nil {
		return err
	}
	return n.mount(0, diskSize)
}

// FillDisk shrinks the node's file system, so that `free` bytes are left.
func (n *Node) FillDisk(free uint64) (err error) {
	for try := 0; try < shrinkTries; try++ {
		var disk unix.Statfs_t
		if err = unix.Statfs(n.Data(), &disk); err != nil {
			break
		}
		used := (disk.Blocks - disk.Bfree) * uint64(disk.Bsize)
		if err = n.mount(unix.MS_REMOUNT, used+free); err == nil {
			break
		}
	}
	return err
}

// unmount does nothing to a plain directory.
func unmount(data string) { _ = unix.Unmount(data, unix.MNT_DETACH) }

// Remove deletes the Dir of a closed cluster, with the nodes' file systems.
func Remove(dir string) {
	if dir == "" {
		return
	}
	disks, _ := filepath.Glob(filepath.Join(dir, "*", "data"))
	for _, data := range disks {
		unmount(data)
	}
	os.RemoveAll(dir)
}
