using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Text;

namespace Buoy.Balancer.Resolvers;

/// <summary>Types of records that the resolver asks for.</summary>
public enum DnsType : ushort
{
    A = 1,
    Cname = 5,
    Aaaa = 28,

    /// <summary>RFC 2782.</summary>
    Srv = 33,
}

/// <summary>The outcome of a DNS response. Each has a counter in <c>show resolvers</c>.</summary>
public enum DnsOutcome
{
    /// <summary>At least one address.</summary>
    Valid,

    /// <summary>No error, but no address of the type asked for.</summary>
    NoAddress,

    /// <summary>The name does not exist.</summary>
    Nx,

    /// <summary>The server refuses to answer.</summary>
    Refused,

    /// <summary>Another error of the server (SERVFAIL …).</summary>
    Other,

    /// <summary>The response was truncated. It still has the SRV records that fit.</summary>
    Truncated,

    /// <summary>The response is malformed or does not match the query.</summary>
    Invalid,

    /// <summary>A chain of CNAMEs that leads nowhere.</summary>
    CnameError,
}

/// <summary>A SRV record: where a service is (RFC 2782).</summary>
/// <param name="Addresses">
/// The host's addresses that came with the record. If there are none, its name must be resolved.
/// </param>
public readonly record struct DnsService(
    string Host, int Port, int Priority, int Weight, IReadOnlyList<IPAddress> Addresses);

/// <summary>A parsed DNS response.</summary>
public sealed record DnsAnswer(DnsOutcome Outcome, IReadOnlyList<IPAddress> Addresses, bool HasCname)
{
    /// <summary>The SRV records, if the query was for them.</summary>
    public IReadOnlyList<DnsService> Services { get; init; } = [];
}

/// <summary>
/// The DNS messages of RFC 1035 and the EDNS record of RFC 6891, as far as a stub resolver needs them. Input is treated
/// as hostile: names are bounded, a compression pointer must point backwards, and only records that match the query are
/// accepted.
/// </summary>
public static class DnsMessage
{
    /// <summary>Longest name (RFC 1035 2.3.4).</summary>
    private const int MaxName = 255;

    private const int MaxLabel = 63, HeaderLength = 12;

    private static readonly SearchValues<char> NameCharacters =
        SearchValues.Create("-.0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz");

    /// <summary>
    /// Returns true for a valid name: labels of 1 to 63 letters, digits, '-' or '_', with at most 253 characters in
    /// all. A final dot is allowed.
    /// </summary>
    public static bool IsName(ReadOnlySpan<char> name)
    {
        var bare = name.EndsWith('.') ? name[..^1] : name;
        if (bare.Length > MaxName - 2 || bare.ContainsAnyExcept(NameCharacters))
        {
            return false;
        }

        foreach (var label in bare.Split('.'))
        {
            if (bare[label].Length is 0 or > MaxLabel)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>A recursive query for one name.</summary>
    /// <param name="payloadSize">
    /// The size to announce in an EDNS record. 0 omits the record, for servers without EDNS.
    /// </param>
    /// <exception cref="ArgumentException">The name cannot be sent.</exception>
    public static byte[] Query(ushort id, string name, DnsType type, int payloadSize)
    {
        if (!IsName(name))
        {
            throw new ArgumentException($"'{name}' is not a host name", nameof(name));
        }

        var bare = name.AsSpan().TrimEnd('.');
        ReadOnlySpan<byte> tail = [0, 0, (byte)type, 0, 1];
        ReadOnlySpan<byte> edns = [0, 0, 41, (byte)(payloadSize >> 8), (byte)payloadSize, 0, 0, 0, 0, 0, 0];
        edns = payloadSize > 0 ? edns : [];
        byte additional = edns.IsEmpty ? (byte)0 : (byte)1;
        ReadOnlySpan<byte> header = [(byte)(id >> 8), (byte)id, 1, 0, 0, 1, 0, 0, 0, 0, 0, additional];
        byte[] query = new byte[HeaderLength + 1 + bare.Length + tail.Length + edns.Length];
        header.CopyTo(query);
        int at = HeaderLength;
        foreach (var label in bare.Split('.'))
        {
            query[at++] = (byte)bare[label].Length;
            at += Encoding.ASCII.GetBytes(bare[label], query.AsSpan(at));
        }

        tail.CopyTo(query.AsSpan(at));
        edns.CopyTo(query.AsSpan(at + tail.Length));
        return query;
    }

    /// <summary>The id of a message, null when it is too short to have one.</summary>
    public static ushort? Id(ReadOnlySpan<byte> message)
    {
        if (message.Length < 12)
        {
            return null;
        }

        return BinaryPrimitives.ReadUInt16BigEndian(message);
    }

    /// <summary>
    /// Returns true if the response is a format error (FORMERR), which servers without EDNS also send (RFC 6891 7).
    /// </summary>
    public static bool IsFormatError(ReadOnlySpan<byte> message) =>
        message.Length >= 12 && (message[2] & 0x80) != 0 && (message[3] & 0x0F) == 1;

    /// <summary>Parses the response to a query.</summary>
    public static DnsAnswer Read(ReadOnlySpan<byte> m, string name, DnsType type)
    {
        if (m.Length < 12 || (m[2] & 0xF8) != 0x80)
        {
            return Failed(DnsOutcome.Invalid);
        }

        int rcode = m[3] & 0x0F;
        int questions = BinaryPrimitives.ReadUInt16BigEndian(m[4..]);
        int answers = BinaryPrimitives.ReadUInt16BigEndian(m[6..]);
        if (questions != 1)
        {
            return Failed(rcode == 0 ? DnsOutcome.Invalid : OfCode(rcode));
        }

        int at = HeaderLength;
        if (!ReadName(m, ref at, stackalloc char[MaxName], out var asked) || at + 4 > m.Length || !Same(asked, name)
            || BinaryPrimitives.ReadUInt16BigEndian(m[at..]) != (ushort)type
                || BinaryPrimitives.ReadUInt16BigEndian(m[(at + 2)..]) != 1)
        {
            return Failed(DnsOutcome.Invalid);
        }

        at += 4;
        if ((m[2] & 2) != 0)
        {
            if (type != DnsType.Srv || rcode != 0)
            {
                return Failed(DnsOutcome.Truncated);
            }

            return ReadRecords(m, at, answers, name, type) with { Outcome = DnsOutcome.Truncated };
        }

        if (rcode != 0)
        {
            return Failed(OfCode(rcode));
        }

        return ReadRecords(m, at, answers, name, type);
    }

    private static DnsAnswer ReadRecords(ReadOnlySpan<byte> m, int at, int count, string name, DnsType type)
    {
        string owner = name;
        bool cname = false;
        var found = new List<IPAddress>(type == DnsType.Srv ? 0 : 1);
        var services = new List<DnsService>();
        Span<char> room = stackalloc char[MaxName];
        for (int i = 0; i < count; i++)
        {
            if (!ReadName(m, ref at, room, out var of) || at + 10 > m.Length
                || at + 10 + BinaryPrimitives.ReadUInt16BigEndian(m[(at + 8)..]) > m.Length)
            {
                // A truncated message may end within a record.
                return Failed(DnsOutcome.Invalid) with { Services = (m[2] & 2) != 0 ? services : [] };
            }

            int kind = BinaryPrimitives.ReadUInt16BigEndian(m[at..]);
            int cls = BinaryPrimitives.ReadUInt16BigEndian(m[(at + 2)..]);
            int length = BinaryPrimitives.ReadUInt16BigEndian(m[(at + 8)..]);
            at += 10;
            if (cls == 1 && Same(of, owner))
            {
                if (kind == (int)DnsType.Cname)
                {
                    int inner = at;
                    if (!ReadName(m, ref inner, room, out var alias) || inner != at + length)
                    {
                        return Failed(DnsOutcome.Invalid);
                    }

                    owner = alias.ToString();
                    cname = true;
                }
                else if (kind == (int)type && type == DnsType.Srv)
                {
                    int inner = at + 6;
                    if (length < 7 || !ReadName(m, ref inner, room, out var host) || inner != at + length)
                    {
                        return Failed(DnsOutcome.Invalid);
                    }

                    // The target "." means that the service is not available.
                    if (IsName(host))
                    {
                        services.Add(new(host.ToString(), BinaryPrimitives.ReadUInt16BigEndian(m[(at + 4)..]),
                            BinaryPrimitives.ReadUInt16BigEndian(m[at..]),
                            BinaryPrimitives.ReadUInt16BigEndian(m[(at + 2)..]), []));
                    }
                }
                else if (kind == (int)type)
                {
                    if (length != (type == DnsType.A ? 4 : 16))
                    {
                        return Failed(DnsOutcome.Invalid);
                    }

                    found.Add(new IPAddress(m.Slice(at, length)));
                }
            }

            at += length;
        }

        var outcome = found.Count + services.Count > 0 ? DnsOutcome.Valid : DnsOutcome.NoAddress;
        return new DnsAnswer(outcome, found,
            cname) { Services = services.Count == 0 ? services : WithAddresses(m, at, services) };
    }

    /// <summary>Returns the services with their addresses from the response's additional section (RFC 2782).</summary>
    private static List<DnsService> WithAddresses(ReadOnlySpan<byte> m, int at, List<DnsService> services)
    {
        int authority = BinaryPrimitives.ReadUInt16BigEndian(m[8..]);
        int count = authority + BinaryPrimitives.ReadUInt16BigEndian(m[10..]);
        var known = new Dictionary<string, List<IPAddress>>(services.Count, StringComparer.OrdinalIgnoreCase);
        services.ForEach(service => known.TryAdd(service.Host, []));
        var byName = known.GetAlternateLookup<ReadOnlySpan<char>>();
        Span<char> room = stackalloc char[MaxName];
        for (int i = 0; i < count; i++)
        {
            if (!ReadName(m, ref at, room, out var of) || at + 10 > m.Length
                || at + 10 + BinaryPrimitives.ReadUInt16BigEndian(m[(at + 8)..]) > m.Length)
            {
                // Addresses that are missing here can be resolved separately.
                break;
            }

            int kind = BinaryPrimitives.ReadUInt16BigEndian(m[at..]);
            int length = BinaryPrimitives.ReadUInt16BigEndian(m[(at + 8)..]);
            at += 10;
            bool isAddress = (kind, length) is ((int)DnsType.A, 4) or ((int)DnsType.Aaaa, 16);
            if (i >= authority && isAddress && byName.TryGetValue(of, out var addresses))
            {
                addresses.Add(new IPAddress(m.Slice(at, length)));
            }

            at += length;
        }

        return services.ConvertAll(s => known[s.Host] is [_, ..] addresses ? s with { Addresses = addresses } : s);
    }

    /// <summary>
    /// Reads a name and advances past it. Returns false if it is malformed or its compression pointers could loop.
    /// </summary>
    /// <param name="name">It lies in <paramref name="room"/>.</param>
    private static bool ReadName(scoped ReadOnlySpan<byte> m, scoped ref int at, Span<char> room, out Span<char> name)
    {
        name = [];
        int here = at, lowest = at, after = -1, filled = 0;
        while (true)
        {
            if (here >= m.Length)
            {
                return false;
            }

            int length = m[here];
            if ((length & 0xC0) == 0xC0)
            {
                if (here + 1 >= m.Length)
                {
                    return false;
                }

                int target = ((length & 0x3F) << 8) | m[here + 1];
                if (after < 0)
                {
                    after = here + 2;
                }

                if (target >= lowest)
                {
                    return false;
                }

                lowest = target;
                here = target;
                continue;
            }

            if ((length & 0xC0) != 0 || here + 1 + length > m.Length || filled + length + 1 > MaxName)
            {
                return false;
            }

            if (length == 0)
            {
                at = after < 0 ? here + 1 : after;
                name = room[..filled];
                return true;
            }

            if (filled > 0)
            {
                room[filled++] = '.';
            }

            filled += Encoding.Latin1.GetChars(m.Slice(here + 1, length), room[filled..]);
            here += 1 + length;
        }
    }

    private static bool Same(ReadOnlySpan<char> a, ReadOnlySpan<char> b) =>
        a.TrimEnd('.').Equals(b.TrimEnd('.'), StringComparison.OrdinalIgnoreCase);

    private static DnsOutcome OfCode(int rcode) =>
        rcode switch { 3 => DnsOutcome.Nx, 5 => DnsOutcome.Refused, _ => DnsOutcome.Other };

    private static DnsAnswer Failed(DnsOutcome outcome) => new(outcome, [], false);
}
