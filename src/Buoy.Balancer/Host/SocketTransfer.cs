using System.Globalization;
using Buoy.Balancer.Control.Cli;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Host;

/// <summary>
/// Fetches an older process's listening sockets (<c>-x</c>, management manual chapter 3), so that no connection is
/// refused during a reload.
/// </summary>
internal static class SocketTransfer
{
    /// <summary>
    /// Fetches the sockets from a stats socket with <c>expose-fd listeners</c> (a path), or over a master's socket pair
    /// (<c>sockpair@N</c>). On failure it writes messages and returns no sockets, and the start continues, as in
    /// HAProxy.
    /// </summary>
    public static IReadOnlyList<ListeningSocket> Fetch(string from, Messages messages)
    {
        int fd = Connect(from);
        if (fd < 0)
        {
            messages.Write(Severity.Warning, $"The previous process cannot be reached at '{from}', so its listeners "
                + "are not taken over.");
        }
        else if (MasterChannel.Fetch(fd) is { } sockets)
        {
            ProcessControl.Close(fd);
            return sockets;
        }
        else
        {
            ProcessControl.Close(fd);
            messages.Write(Severity.Warning, "The previous process did not say how many listeners it has. Does its "
                + "socket have 'expose-fd listeners'?");
        }

        messages.Write(Severity.Alert, "The previous process did not pass its listeners, so they are bound again.");
        return [];
    }

    /// <summary>
    /// Fetches the older process's keys for TLS session tickets. Returns an empty array if it sends none.
    /// </summary>
    public static byte[] FetchTickets(string from) => Request(from, MasterChannel.GetTickets);

    /// <summary>Fetches the servers that the older process has found dead. Empty if it sends none.</summary>
    public static byte[] FetchFailedServers(string from) => Request(from, MasterChannel.GetFailedServers);

    private static byte[] Request(string from, string command)
    {
        int fd = Connect(from);
        if (fd < 0)
        {
            return [];
        }

        byte[] response = MasterChannel.Request(fd, command);
        ProcessControl.Close(fd);
        return response;
    }

    private static int Connect(string from)
    {
        const string Pair = "sockpair@";
        if (!from.StartsWith(Pair, StringComparison.Ordinal))
        {
            return DescriptorPassing.ConnectUnix(from.StartsWith("unix@", StringComparison.Ordinal) ? from[5..] : from);
        }

        if (int.TryParse(from.AsSpan(Pair.Length), NumberStyles.None, CultureInfo.InvariantCulture, out int n))
        {
            return Over(n);
        }

        return -1;
    }

    /// <summary>
    /// Opens a connection to a worker's runtime API, by sending one end of a new socket pair over the master's channel
    /// to that worker. Returns -1 if the channel is broken.
    /// </summary>
    public static int Over(int channel)
    {
        var (ours, theirs) = DescriptorPassing.SocketPair();
        int sent = DescriptorPassing.Send(channel, [0, 0], [theirs]);
        ProcessControl.Close(theirs);
        if (sent > 0)
        {
            return ours;
        }

        ProcessControl.Close(ours);
        return -1;
    }
}
