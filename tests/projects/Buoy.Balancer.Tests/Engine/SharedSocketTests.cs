using System.Globalization;
using System.Net.Sockets;
using Buoy.Balancer.Engine.Io;
using Microsoft.Win32.SafeHandles;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>
/// Sockets that another process has too: the next balancer, or a check's program before its exec. Closing such a socket
/// does not take it out of an epoll set.
/// </summary>
public sealed class SharedSocketTests
{
    [Fact]
    public unsafe void Connection_ThatWasClosed_HasNoMoreEvents()
    {
        using var backend = Backend.Echo();
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Connect(System.Net.IPAddress.Loopback, backend.Port);
        var poller = default(Poller);
        poller.Open();
        poller.Begin();
        int fd = fcntl((int)socket.Handle, F_DUPFD_CLOEXEC, 0);
        int watched = poller.Watch(fd, key: 1);
        poller.CloseDescriptor(fd);
        Readiness ready;
        int events = poller.Wait(&ready, 1, 0);
        poller.Close();
        Assert.Equal((0, 0), (watched, events));
    }

    [Fact]
    public void Listener_ThatWasHandedOver_WakesItsFormerShardNoMore()
    {
        using var backend = Backend.Echo();
        using var h = new Harness([backend.Port]);
        int fd = fcntl(h.Plane.Listening[0].Fd, F_DUPFD_CLOEXEC, 0);
        using var next = new SafeFileHandle(fd, ownsHandle: true);
        h.Ping();
        Assert.True(IsWatched(fd));
        h.Plane.StopListening();
        h.Ping();
        Assert.False(IsWatched(fd));
    }

    /// <summary>An epoll set of this process has the socket.</summary>
    private static bool IsWatched(int fd)
    {
        string name = new FileInfo($"/proc/self/fd/{fd}").LinkTarget!;
        long inode = long.Parse(name["socket:[".Length..^1], CultureInfo.InvariantCulture);
        return Directory.GetFiles("/proc/self/fdinfo").Any(file =>
        {
            try
            {
                return File.ReadAllText(file).Contains($" ino:{inode:x} sdev:", StringComparison.Ordinal);
            }
            catch (IOException)
            {
                // Another test has closed that descriptor meanwhile.
                return false;
            }
        });
    }
}
