using System.Runtime.InteropServices;
using Buoy.Balancer.State;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Control.Cli;

/// <summary>
/// Passes descriptors and keys between processes for the runtime API. A worker receives connections on its end of the
/// socket pair to its master, one descriptor per message (HAProxy's <c>sockpair@</c>). <c>_getsocks</c> transfers the
/// listening sockets: first their number (4 bytes), then messages with at most 252 descriptors. For each descriptor,
/// the message holds the length and name of its network namespace, the length and name of its interface, and 4 bytes of
/// options.
/// </summary>
internal static class MasterChannel
{
    /// <summary>Returns the connections that arrived over the channel, or null if the master is gone.</summary>
    public static List<int>? Accept(int channel)
    {
        var found = new List<int>();
        Span<byte> bytes = stackalloc byte[2];
        int n = DescriptorPassing.Receive(channel, bytes, found);
        if (n > 0 || n is -ControlSocket.EAgain or -ControlSocket.EIntr)
        {
            return found;
        }

        return null;
    }

    /// <summary>
    /// Responds to <c>_getsocks</c>. Returns false if a message does not fit into the socket's buffer at once.
    /// </summary>
    public static bool SendSockets(int fd, IReadOnlyList<ListeningSocket> sockets)
    {
        int count = sockets.Count;
        if (ControlSocket.Send(fd, MemoryMarshal.AsBytes(new ReadOnlySpan<int>(in count))) != sizeof(int))
        {
            return false;
        }

        foreach (var batch in sockets.Chunk(DescriptorPassing.MaxPerMessage))
        {
            var about = new List<byte>();
            foreach (var s in batch)
            {
                about.Add(0);
                about.Add((byte)s.Interface.Length);
                about.AddRange(s.Interface.Select(c => (byte)c));
                about.AddRange([0, 0, 0, 0]);
            }

            if (DescriptorPassing.Send(fd, CollectionsMarshal.AsSpan(about),
                [.. batch.Select(s => s.Fd)]) != about.Count)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>The command that requests the keys that encrypt session tickets. HAProxy does not have it.</summary>
    public const string GetTickets = "_gettickets";

    /// <summary>The command that requests the servers which checks have taken out. HAProxy does not have it.</summary>
    public const string GetFailedServers = "_getfailed";

    /// <summary>
    /// Sends one of those two commands and decodes its response. Returns an empty array if there is none in base64.
    /// </summary>
    public static byte[] Request(int fd, string command)
    {
        const int Patience = 1000, MaxLength = 1 << 20;
        DescriptorPassing.LimitReceive(fd, Patience);
        byte[] buffer = new byte[command == GetTickets ? 1024 : MaxLength];
        int have = 0;
        if (ControlSocket.Send(fd, Language.ByteText.Bytes($"{command}\n")) > 0)
        {
            while (have < buffer.Length)
            {
                int received = DescriptorPassing.Receive(fd, buffer.AsSpan(have), []);
                if (received <= 0)
                {
                    break;
                }

                have += received;
            }
        }

        string text = Language.ByteText.Of(buffer.AsSpan(0, have)).Trim();
        byte[] keys = new byte[text.Length];
        if (!Convert.TryFromBase64String(text, keys, out int length))
        {
            return [];
        }

        return keys[..length];
    }

    /// <summary>
    /// The client side of <see cref="SendSockets"/>. It requests the listening sockets and waits at most a second for
    /// each part. Returns null, and keeps no socket, if the response is malformed.
    /// </summary>
    public static List<ListeningSocket>? Fetch(int fd)
    {
        const int Patience = 1000, MaxCount = 65536, MaxLength = 1 + 255 + 1 + 255 + 4;
        DescriptorPassing.LimitReceive(fd, Patience);
        var descriptors = new List<int>();
        Span<byte> head = stackalloc byte[4];
        if (ControlSocket.Send(fd, "_getsocks\n"u8) < 0
            || DescriptorPassing.Receive(fd, head, descriptors, all: true) != 4
            || BitConverter.ToInt32(head) is < 0 or > MaxCount)
        {
            return null;
        }

        int count = BitConverter.ToInt32(head);
        var bytes = new List<byte>();
        byte[] buffer = new byte[MaxLength * DescriptorPassing.MaxPerMessage];
        while (descriptors.Count < count)
        {
            int n = DescriptorPassing.Receive(fd, buffer, descriptors);
            if (n <= 0)
            {
                break;
            }

            bytes.AddRange(buffer.AsSpan(0, n));
            _ = ControlSocket.Send(fd, [0, 0, 0, 0]);
        }

        var found = new List<ListeningSocket>();
        int at = 0;
        foreach (int socket in descriptors)
        {
            if (at + 1 > bytes.Count)
            {
                break;
            }

            bool elsewhere = bytes[at] > 0;
            at += 1 + bytes[at];
            int length = at < bytes.Count ? bytes[at] : 0;
            if (at + 1 + length + 4 > bytes.Count)
            {
                break;
            }

            string device = string.Concat(Enumerable.Range(at + 1, length).Select(i => (char)bytes[i]));
            at += 1 + length + 4;
            if (elsewhere)
            {
                ProcessControl.Close(socket);
            }

            found.Add(new ListeningSocket(elsewhere ? -1 : socket, device));
        }

        if (found.Count == count)
        {
            return [.. found.Where(s => s.Fd >= 0)];
        }

        descriptors.ForEach(ProcessControl.Close);
        return null;
    }
}
