/* A disk that hangs: no flush completes while the lab holds a lock. A frozen file system could outlive the lab. */
#include <fcntl.h>
#include <sys/file.h>
#include <sys/syscall.h>
#include <unistd.h>

static int flush(long call, int fd)
{
    int gate = open("/etc/disk.so", O_RDONLY | O_CLOEXEC);
    while (gate >= 0 && flock(gate, LOCK_SH) != 0)
        continue;
    close(gate);
    return syscall(call, fd);
}

int fsync(int fd) { return flush(SYS_fsync, fd); }
int fdatasync(int fd) { return flush(SYS_fdatasync, fd); }
