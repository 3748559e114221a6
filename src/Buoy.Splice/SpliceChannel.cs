using System.Buffers.Binary;
using System.Net;
using System.Text;
using Buoy.Linux;

namespace Buoy.Splice;

/// <summary>What a balancer and the node's daemon say about spliced connections.</summary>
public enum SpliceWord : byte
{
    /// <summary>Balancer: here are the two sockets of a connection that only passes bytes.</summary>
    Offer = 1,

    /// <summary>Balancer: close it.</summary>
    Close,

    /// <summary>Daemon: here are the sockets again, it cannot go on without them.</summary>
    Returned,

    /// <summary>Daemon: it is over here. Its port stays taken until <see cref="Port"/> says otherwise.</summary>
    Ended = 5,

    /// <summary>
    /// Daemon: connections to these addresses may be offered, if they come from one of these ports to their server.
    /// </summary>
    Fronts,

    /// <summary>Daemon: a connection has this port, or has it no more.</summary>
    Port,
}

/// <summary>One message, with what its word has.</summary>
public sealed record SpliceMessage(SpliceWord Word, ulong Tag)
{
    public uint IdleSeconds { get; init; }

    public byte[] ForServer { get; init; } = [];

    public byte[] ForClient { get; init; } = [];

    public int ClientFd { get; init; } = -1;

    public int ServerFd { get; init; } = -1;

    /// <summary>How it ended; of a returned one only what was read until then.</summary>
    public SpliceEnd End { get; init; }

    /// <summary>Its port towards the server.</summary>
    public int Port { get; init; }

    /// <summary>The port is taken.</summary>
    public bool IsTaken { get; init; }

    public string Reason { get; init; } = "";

    public SpliceFronts Fronts { get; init; } = SpliceFronts.None;
}

/// <summary>
/// The socket between a balancer and its node's daemon (SOCK_SEQPACKET): each message whole or not at all, from any
/// thread. The balancer gets its end when it is started.
/// </summary>
public static class SpliceChannel
{
    private const int HeadBytes = 1 + 8, EndBytes = 8 + 8 + 1 + 4, MostBytes = 160_000;

    /// <summary>
    /// Offers a connection; the sender closes its own descriptors when this is true. False: the daemon does not listen
    /// now.
    /// </summary>
    public static bool Offer(
        int channel, ulong tag, uint idleSeconds, int clientFd, int serverFd, ReadOnlySpan<byte> forServer,
            ReadOnlySpan<byte> forClient)
    {
        if (forServer.Length + forClient.Length > MostBytes)
        {
            return false;
        }

        Span<byte> small = stackalloc byte[256];
        const int fixedBytes = HeadBytes + EndBytes;
        int length = fixedBytes + 8 + forServer.Length + forClient.Length;
        var m = length <= small.Length ? small[..length] : new byte[length];
        m[..fixedBytes].Clear();
        Head(m, SpliceWord.Offer, tag);
        BinaryPrimitives.WriteUInt32LittleEndian(m[fixedBytes..], idleSeconds);
        BinaryPrimitives.WriteInt32LittleEndian(m[(fixedBytes + 4)..], forServer.Length);
        forServer.CopyTo(m[(fixedBytes + 8)..]);
        forClient.CopyTo(m[(fixedBytes + 8 + forServer.Length)..]);
        return DescriptorPassing.Send(channel, m, [clientFd, serverFd]) == length;
    }

    /// <summary>Any other message. Returns 0 or an errno(3); <see cref="SpliceOutbox"/> waits for room.</summary>
    internal static int Send(int channel, SpliceMessage message)
    {
        byte[] rest = message.Word switch
        {
            SpliceWord.Returned => [.. EndOf(message), .. Number((uint)message.ForServer.Length),
                .. Number((uint)message.ForClient.Length),
                .. message.ForServer, .. message.ForClient, .. Encoding.UTF8.GetBytes(message.Reason)],
            SpliceWord.Ended => EndOf(message),
            SpliceWord.Port => [.. Number((uint)message.Port), (byte)(message.IsTaken ? 1 : 0)],
            SpliceWord.Fronts => [.. Number((uint)message.Fronts.FirstPort), .. Number((uint)message.Fronts.LastPort),
                .. message.Fronts.Addresses.SelectMany(static a => a.MapToIPv6().GetAddressBytes())],
            _ => [],
        };
        byte[] m = new byte[HeadBytes + rest.Length];
        Head(m, message.Word, message.Tag);
        rest.CopyTo(m, HeadBytes);
        int sent = DescriptorPassing.Send(
            channel, m, message.ClientFd >= 0 ? [message.ClientFd, message.ServerFd] : []);
        return Math.Max(0, -sent);
    }

    /// <summary>
    /// The next message; null: none now. <paramref name="closed"/>: there will be none, the other end is gone.
    /// </summary>
    public static SpliceMessage? Receive(int channel, byte[] buffer, out bool closed)
    {
        closed = false;
        var descriptors = new List<int>(2);
        while (true)
        {
            int n = DescriptorPassing.Receive(channel, buffer, descriptors);
            if (n <= 0)
            {
                closed = n is 0 || -n is not DataSyscalls.EAGAIN;
                return null;
            }

            if (Read(buffer.AsSpan(0, n), descriptors) is { } message)
            {
                return message;
            }

            // A newer program's word: nothing here knows what to do with it.
            descriptors.ForEach(static fd => DataSyscalls.close(fd));
            descriptors.Clear();
        }
    }

    private static SpliceMessage? Read(ReadOnlySpan<byte> m, List<int> descriptors)
    {
        if (m.Length < HeadBytes)
        {
            return null;
        }

        var message = new SpliceMessage((SpliceWord)m[0], BinaryPrimitives.ReadUInt64LittleEndian(m[1..]));
        var rest = m[HeadBytes..];
        switch (message.Word)
        {
            case SpliceWord.Offer or SpliceWord.Returned when rest.Length >= EndBytes + 8 && descriptors.Count == 2:
                message = WithEnd(message, ref rest);
                bool offer = message.Word == SpliceWord.Offer;
                uint first = BinaryPrimitives.ReadUInt32LittleEndian(rest);
                int forServer = offer ? BinaryPrimitives.ReadInt32LittleEndian(rest[4..]) : (int)first;
                int forClient = offer ? rest.Length - 8 - forServer : BinaryPrimitives.ReadInt32LittleEndian(rest[4..]);
                if (forServer < 0 || forClient < 0 || forServer + forClient > rest.Length - 8)
                {
                    return null;
                }

                return message with
                {
                    IdleSeconds = offer ? first : 0, ClientFd = descriptors[0], ServerFd = descriptors[1],
                    ForServer = rest.Slice(8, forServer).ToArray(),
                        ForClient = rest.Slice(8 + forServer, forClient).ToArray(),
                    Reason = offer ? "" : Encoding.UTF8.GetString(rest[(8 + forServer + forClient)..]),
                };
            case SpliceWord.Close:
                return message;
            case SpliceWord.Ended when rest.Length >= EndBytes:
                return WithEnd(message, ref rest);
            case SpliceWord.Port when rest.Length >= 5:
                return message with { Port = BinaryPrimitives.ReadUInt16LittleEndian(rest), IsTaken = rest[4] != 0 };
            case SpliceWord.Fronts when rest.Length >= 8:
                var addresses = new List<IPAddress>();
                for (var a = rest[8..]; a.Length >= 16; a = a[16..])
                {
                    var address = new IPAddress(a[..16]);
                    addresses.Add(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);
                }

                return message with
                {
                    Fronts = new SpliceFronts(
                        addresses, BinaryPrimitives.ReadInt32LittleEndian(rest),
                            BinaryPrimitives.ReadInt32LittleEndian(rest[4..])),
                };
            default:
                return null;
        }
    }

    private static byte[] EndOf(SpliceMessage m) =>
        [.. BitConverter.GetBytes(m.End.FromClient), .. BitConverter.GetBytes(m.End.FromServer), (byte)m.End.Cause,
            .. Number((uint)m.Port)];

    private static SpliceMessage WithEnd(SpliceMessage message, ref ReadOnlySpan<byte> rest)
    {
        var end = new SpliceEnd(
            BinaryPrimitives.ReadUInt64LittleEndian(rest), BinaryPrimitives.ReadUInt64LittleEndian(rest[8..]),
                (SpliceCause)rest[16]);
        int port = BinaryPrimitives.ReadUInt16LittleEndian(rest[17..]);
        rest = rest[EndBytes..];
        return message with { End = end, Port = port };
    }

    private static void Head(Span<byte> m, SpliceWord word, ulong tag)
    {
        m[0] = (byte)word;
        BinaryPrimitives.WriteUInt64LittleEndian(m[1..], tag);
    }

    private static byte[] Number(uint value) => BitConverter.GetBytes(value);
}
