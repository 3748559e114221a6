/* No free inotify instance while /run/no-inotify exists. The real limit would also hit the lab's own machine. */
#include <errno.h>
#include <sys/syscall.h>
#include <unistd.h>

int inotify_init1(int flags)
{
    if (access("/run/no-inotify", F_OK) != 0)
        return syscall(SYS_inotify_init1, flags);
    errno = EMFILE;
    return -1;
}

int inotify_init(void) { return inotify_init1(0); }
