using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Net;

namespace Buoy.Replication;

/// <summary>A network of either family as numbers. IPv4 has its mapped form, <c>::ffff:0:0/96</c>.</summary>
[SuppressMessage("Design", "CA1036", Justification = "The order is only for sorting.")]
public readonly record struct ClientNetwork(UInt128 First, byte Length) : IComparable<ClientNetwork>
{
    private const int MappedLength = 96;

    public bool IsIPv4 => Length >= MappedLength && IsMapped(First);

    /// <summary>The length as it is written for the network's family.</summary>
    public int Prefix => IsIPv4 ? Length - MappedLength : Length;

    public UInt128 Last => Length == 128 ? First : First | (UInt128.MaxValue >> Length);

    public static bool IsMapped(UInt128 address) => address >> 32 == 0xFFFF;

    public static UInt128 Mapped(uint ipv4) => 0xFFFF_0000_0000UL | ipv4;

    public static UInt128 NumberOf(IPAddress address) =>
        BinaryPrimitives.ReadUInt128BigEndian(address.MapToIPv6().GetAddressBytes());

    public static ClientNetwork Of(IPNetwork network)
    {
        bool isShort = network.BaseAddress.GetAddressBytes().Length == 4;
        return new(NumberOf(network.BaseAddress), (byte)(network.PrefixLength + (isShort ? MappedLength : 0)));
    }

    /// <summary>Reads what <see cref="ToString"/> has written.</summary>
    public static ClientNetwork Parse(string text) =>
        text.Contains('/') ? Of(IPNetwork.Parse(text)) : new(NumberOf(IPAddress.Parse(text)), 128);

    /// <summary>Returns the networks in order, without those that lie in another one.</summary>
    public static List<ClientNetwork> Outermost(IEnumerable<ClientNetwork> networks)
    {
        var all = networks.ToList();
        all.Sort();
        List<ClientNetwork> outermost = [];
        foreach (var network in all)
        {
            if (outermost.Count == 0 || !outermost[^1].Contains(network))
            {
                outermost.Add(network);
            }
        }

        return outermost;
    }

    /// <summary>No IPv6 network holds an IPv4 client, not even <c>::/0</c>.</summary>
    public bool Contains(ClientNetwork other) => IsIPv4 == other.IsIPv4 && First <= other.First && other.Last <= Last;

    /// <summary>IPv4 comes first, and a network comes before those that lie in it.</summary>
    public int CompareTo(ClientNetwork other)
    {
        if (IsIPv4 != other.IsIPv4)
        {
            return IsIPv4 ? -1 : 1;
        }

        return First == other.First ? Length - other.Length : First.CompareTo(other.First);
    }

    public override string ToString()
    {
        Span<byte> bytes = stackalloc byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, First);
        var address = new IPAddress(IsIPv4 ? bytes[12..] : bytes);
        return Length == 128 ? $"{address}" : $"{address}/{Prefix}";
    }
}
