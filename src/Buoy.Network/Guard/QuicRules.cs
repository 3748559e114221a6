using System.Buffers.Binary;

namespace Buoy.Network.Guard;

/// <summary>
/// The part of the <see cref="ForwardRules"/> that finds QUIC packets of another node's connections. A balancer's
/// connection IDs begin with two fixed bytes and its node's id, so the rules need no ports and no list. Another
/// datagram that happens to look alike goes round the circle, and ends where it came in. Pure.
/// </summary>
internal static class QuicRules
{
    /// <summary>The priority that marks such a packet. Queues read only the last four bits.</summary>
    public const uint Foreign = 0x62750010;

    private const byte Udp = 17, UdpBytes = 8, LongHeader = 0x80, IdBytes = 18;

    private static ReadOnlySpan<byte> Prefix => [0xB0, 0x79];

    public static void Mark(NftBatch b, Action<Action> rule, uint node) =>
        Find(b, rule, node, () => b.SetPriority(Foreign));

    /// <param name="then">The expressions for a packet of another node than <paramref name="node"/>.</param>
    public static void Find(NftBatch b, Action<Action> rule, uint node, Action then)
    {
        byte[] own = new byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32BigEndian(own, node);
        Add(0, 1, [.. Prefix]);
        Add(LongHeader, 5, [IdBytes, .. Prefix]);

        void Add(byte form, uint at, byte[] start) => rule(() =>
        {
            b.Match(NftMatch.Protocol(Udp));
            b.Load(NftBase.Transport, UdpBytes, 1, 0);
            b.Mask(0, [LongHeader]);
            b.Compare(0, [form]);
            b.Match(new(NftBase.Transport, UdpBytes + at, start));
            b.Exclude(new(NftBase.Transport, UdpBytes + at + (uint)start.Length, own));
            then();
        });
    }
}
