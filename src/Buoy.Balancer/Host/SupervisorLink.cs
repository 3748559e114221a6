using System.Globalization;
using Buoy.Balancer.State;
using Buoy.Linux;

namespace Buoy.Balancer.Host;

/// <summary>
/// The socket to the cluster daemon that started this balancer. The daemon holds copies of the listening sockets, so
/// that clients wait and are not refused if this process dies. It says whether clients reach this node.
/// </summary>
internal sealed class SupervisorLink(int fd)
{
    /// <summary>Null: no cluster started this process.</summary>
    public static SupervisorLink? Open() =>
        int.TryParse(Environment.GetEnvironmentVariable("BUOY_SUPERVISOR_FD"), CultureInfo.InvariantCulture, out int fd)
        && DescriptorPassing.SetInheritable(fd, false) ? new SupervisorLink(fd) : null;

    /// <summary>Those that are bound to an interface are left out: the next process would not recognise them.</summary>
    public void SendListeners(IEnumerable<ListeningSocket> sockets)
    {
        foreach (int[] part in sockets.Where(static s => s.Interface.Length == 0).Select(static s => s.Fd)
            .Chunk(DescriptorPassing.MaxPerMessage))
        {
            _ = DescriptorPassing.Send(fd, "L"u8, part);
        }
    }

    public void TellStopped() => _ = DescriptorPassing.Send(fd, "X"u8, []);

    /// <summary>Calls <paramref name="serves"/> with each change, until the daemon has gone.</summary>
    public void Listen(EventLoop loop, Action<bool> serves) => loop.Add(fd, PollEvents.Readable, _ =>
    {
        Span<byte> word = stackalloc byte[1];
        if (DescriptorPassing.Receive(fd, word, []) > 0)
        {
            serves(word[0] == 'S');
        }
        else
        {
            loop.Remove(fd);
        }
    });
}
