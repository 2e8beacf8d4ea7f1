package main

import (
	"os"
	"os/exec"
	"syscall"
)

// sweep removes a directory once its standard input has ended. Who still dies
// in there may write a little longer.
const sweep = `cat >/dev/null
for disk in "$1"/jepsen-*/n*/data; do umount -l "$disk" 2>/dev/null; done
for try in 1 2 3 4 5 6 7 8 9 10; do rm -rf "$1" 2>/dev/null && exit; sleep 0.2; done`

// scratch makes a directory for the temporary files of this process and of its
// children. It goes when the process does, however that ends: a child holds the
// other end of a pipe. Who ends in order calls `end`, which waits for it.
func scratch() (end func(), err error) {
	dir, err := os.MkdirTemp("", "jepsen-")
	if err != nil {
		return nil, err
	}
	sweeper := exec.Command("sh", "-c", sweep, "sweep", dir)
	sweeper.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // an interrupt is for us
	pipe, err := sweeper.StdinPipe()
	if err == nil {
		err = sweeper.Start()
	}
	if err != nil {
		os.Remove(dir)
		return nil, err
	}
	end = func() {
		pipe.Close()
		sweeper.Wait()
	}
	return end, os.Setenv("TMPDIR", dir)
}
