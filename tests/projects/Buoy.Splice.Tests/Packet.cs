using System.Buffers.Binary;
using System.Net;

namespace Buoy.Splice.Tests;

/// <summary>
/// A TCP segment in an Ethernet frame, field by field: written and read the plain way, every sum worked out anew.
/// </summary>
internal sealed record Packet(IPAddress From, IPAddress To, int FromPort, int ToPort, uint Sequence, uint Ack,
    byte Flags, ushort Window)
{
    public const byte Fin = 1, Syn = 2, Rst = 4, AckFlag = 16, Ece = 64, Cwr = 128;
    private const int Ethernet = 14;

    public (uint Value, uint Echo)? Clock { get; init; }

    public (uint From, uint To)[] SelectiveAcks { get; init; } = [];

    /// <summary>Other systems write the acknowledgements first.</summary>
    public bool ClockLast { get; init; }

    public byte[] Payload { get; init; } = [];

    public int Hops { get; init; } = 64;

    /// <summary>The two bits of the IP header.</summary>
    public int Ecn { get; init; }

    /// <summary>In the place of timestamps and SACK blocks.</summary>
    public byte[]? Options { get; init; }

    /// <summary>The frame with right sums.</summary>
    public byte[] ToFrame()
    {
        byte[] options = Options
            ?? (ClockLast ? [.. AckOptions(), .. ClockOptions()] : [.. ClockOptions(), .. AckOptions()]);
        byte[] tcp = new byte[20 + options.Length + Payload.Length];
        BinaryPrimitives.WriteUInt16BigEndian(tcp, (ushort)FromPort);
        BinaryPrimitives.WriteUInt16BigEndian(tcp.AsSpan(2), (ushort)ToPort);
        BinaryPrimitives.WriteUInt32BigEndian(tcp.AsSpan(4), Sequence);
        BinaryPrimitives.WriteUInt32BigEndian(tcp.AsSpan(8), Ack);
        tcp[12] = (byte)((20 + options.Length) / 4 << 4);
        tcp[13] = Flags;
        BinaryPrimitives.WriteUInt16BigEndian(tcp.AsSpan(14), Window);
        options.CopyTo(tcp, 20);
        Payload.CopyTo(tcp, 20 + options.Length);
        byte[] from = From.GetAddressBytes(), to = To.GetAddressBytes();
        BinaryPrimitives.WriteUInt16BigEndian(tcp.AsSpan(16),
            Sum([.. from, .. to, 0, 0, 0, 6, 0, 0, (byte)(tcp.Length >> 8), (byte)tcp.Length, .. tcp]));
        byte[] ip;
        if (from.Length == 4)
        {
            int length = 20 + tcp.Length;
            ip = [0x45, (byte)Ecn, (byte)(length >> 8), (byte)length, 0, 1, 0x40, 0, (byte)Hops, 6, 0, 0, .. from,
                .. to];
            BinaryPrimitives.WriteUInt16BigEndian(ip.AsSpan(10), Sum(ip));
        }
        else
        {
            ip = [0x60, (byte)(Ecn << 4), 0, 0, (byte)(tcp.Length >> 8), (byte)tcp.Length, 6, (byte)Hops, .. from,
                .. to];
        }

        return [.. new byte[12], (byte)(from.Length == 4 ? 0x08 : 0x86), (byte)(from.Length == 4 ? 0x00 : 0xDD), .. ip,
            .. tcp];
    }

    /// <summary>Reads a frame; its sums must be right.</summary>
    public static Packet Read(byte[] frame)
    {
        bool old = frame[12] == 0x08;
        var ip = frame.AsSpan(Ethernet);
        int size = old ? 4 : 16, at = old ? 12 : 8, l4 = old ? 20 : 40;
        var from = ip.Slice(at, size).ToArray();
        var to = ip.Slice(at + size, size).ToArray();
        int length = BinaryPrimitives.ReadUInt16BigEndian(ip[(old ? 2 : 4)..]) - (old ? 20 : 0);
        byte[] tcp = ip.Slice(l4, length).ToArray();
        Assert.True(!old || Sum(ip[..20].ToArray()) == 0, "the sum of the IP header is wrong");
        Assert.True(Sum([.. from, .. to, 0, 0, 0, 6, 0, 0, (byte)(length >> 8), (byte)length, .. tcp]) == 0,
            "TCP's sum is wrong");
        int header = (tcp[12] >> 4) * 4;
        (uint, uint)? clock = null;
        var acks = new List<(uint, uint)>();
        bool clockLast = false;
        for (int i = 20; i < header;)
        {
            switch (tcp[i])
            {
                case 1:
                    i++;
                    continue;
                case 8:
                    clock = (U32(tcp, i + 2), U32(tcp, i + 6));
                    clockLast = acks.Count > 0;
                    break;
                case 5:
                    for (int b = i + 2; b < i + tcp[i + 1]; b += 8)
                    {
                        acks.Add((U32(tcp, b), U32(tcp, b + 4)));
                    }

                    break;
            }

            i += tcp[i + 1];
        }

        return new Packet(new IPAddress(from), new IPAddress(to), tcp[0] << 8 | tcp[1], tcp[2] << 8 | tcp[3],
            U32(tcp, 4), U32(tcp, 8), tcp[13],
            (ushort)(tcp[14] << 8 | tcp[15]))
        {
            Clock = clock, SelectiveAcks = [.. acks], ClockLast = clockLast, Payload = tcp[header..],
                Hops = ip[old ? 8 : 7], Ecn = (old ? ip[1] : ip[1] >> 4) & 3,
        };
    }

    /// <summary>Everything as text: two packets are the same when these are.</summary>
    public override string ToString() =>
        $"{From}:{FromPort} > {To}:{ToPort} seq {Sequence} ack {Ack} flags {Flags:x} win {Window} hops {Hops} "
        + $"ecn {Ecn} clock {Clock} "
        + $"sack [{string.Join(' ', SelectiveAcks)}] {Convert.ToHexString(Payload)}";

    private byte[] ClockOptions() => Clock is { } c ? [1, 1, 8, 10, .. Big(c.Value), .. Big(c.Echo)] : [];

    private byte[] AckOptions() => SelectiveAcks.Length == 0 ? []
        : [1, 1, 5, (byte)(2 + (8 * SelectiveAcks.Length)), .. SelectiveAcks.SelectMany(a =>
            (byte[])[.. Big(a.From), .. Big(a.To)])];

    private static byte[] Big(uint value) =>
        [(byte)(value >> 24), (byte)(value >> 16), (byte)(value >> 8), (byte)value];

    private static uint U32(byte[] b, int at) => BinaryPrimitives.ReadUInt32BigEndian(b.AsSpan(at));

    public static ushort Sum(byte[] bytes)
    {
        uint sum = 0;
        for (int i = 0; i < bytes.Length; i += 2)
        {
            sum += (uint)(bytes[i] << 8) + (i + 1 < bytes.Length ? bytes[i + 1] : 0u);
        }

        while (sum > 0xFFFF)
        {
            sum = (sum & 0xFFFF) + (sum >> 16);
        }

        return (ushort)~sum;
    }
}
