package shardbus

import (
	"syscall"
	"time"
	"unsafe"
)

// pauseThread sleeps without telling Go's scheduler, which would wake another thread.
func pauseThread(duration time.Duration) {
	span := syscall.NsecToTimespec(int64(duration))
	_, _, _ = syscall.RawSyscall(syscall.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&span)), 0, 0)
}
