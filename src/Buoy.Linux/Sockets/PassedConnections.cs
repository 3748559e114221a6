using Buoy.Linux.Processes;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Linux.Sockets;

/// <summary>Connections that travel over a Unix socket as descriptors: HAProxy's <c>sockpair@</c>.</summary>
public static unsafe class PassedConnections
{
    /// <summary>
    /// Creates a socket pair and sends one end over the channel. Returns the other end or a negated errno. Never
    /// blocks.
    /// </summary>
    public static int Connect(int channel)
    {
        try
        {
            var (ours, theirs) = DescriptorPassing.SocketPair();
            _ = ProcessControl.MakeNonBlocking(channel);
            _ = ProcessControl.MakeNonBlocking(ours);
            int sent = DescriptorPassing.Send(channel, [0, 0], [theirs]);
            _ = close(theirs);
            if (sent < 0)
            {
                _ = close(ours);
                return sent;
            }

            return ours;
        }
        catch (LinuxException e)
        {
            return -e.Errno;
        }
    }

    /// <summary>
    /// Works like accept4(2), and sets errno likewise. EPIPE means that the channel's other end is closed.
    /// </summary>
    public static int Accept(int channel, void* address, uint* length)
    {
        List<int> found = [];
        int read = DescriptorPassing.Receive(channel, stackalloc byte[2], found);
        if (found is [var fd] && getpeername(fd, address, length) == 0 && ProcessControl.MakeNonBlocking(fd))
        {
            return fd;
        }

        found.ForEach(ProcessControl.Close);
        *ErrnoLocation() = read switch
        {
            > 0 => ECONNABORTED,
            -EAGAIN => EAGAIN,
            _ => EPIPE,
        };
        return -1;
    }
}
