using System.Buffers.Binary;
using System.Net;
using System.Text;
using Buoy.Splice;

namespace Buoy.Features.Protection;

/// <summary>
/// What a member reports besides its connection counts: whether it could continue another node's connections, and why
/// some of its own are not protected.
/// </summary>
/// <param name="Wants">Whether any floating IP has protection, with this member's default applied.</param>
/// <param name="Impairment">
/// Why it could not continue another node's connections, or null if no reason is known.
/// </param>
/// <param name="Reasons">Its connections in TCP mode that are not protected.</param>
internal sealed record ProtectionStatusMessage(
    bool Wants, string? Impairment, IReadOnlyList<ProtectionStatusMessage.Count> Reasons)
{
    private const int HeaderBytes = 4, AddressBytes = 16, EntryBytes = AddressBytes + 5, MaxImpairmentChars = 400;

    /// <summary>
    /// Whether the member could also continue a connection whose client or server runs on that member.
    /// </summary>
    public bool RoutesLocally { get; init; }

    /// <summary>The number of a floating IP's connections that are unprotected for one reason.</summary>
    internal readonly record struct Count(IPAddress Address, UnprotectedReason Reason, int Connections);

    /// <summary>
    /// Writes a zero byte, which no record begins with, and then the flags, the length of <see cref="Impairment"/>, its
    /// text, and the counts.
    /// </summary>
    public byte[] Write()
    {
        byte[] impairment = Encoding.UTF8.GetBytes(
            Impairment is null ? "" : Impairment[..Math.Min(Impairment.Length, MaxImpairmentChars)]);
        byte[] message = new byte[HeaderBytes + impairment.Length + (Reasons.Count * EntryBytes)];
        int wantsFlag = Wants ? 1 : 0;
        int routesLocallyFlag = RoutesLocally ? 2 : 0;
        message[1] = (byte)(wantsFlag | routesLocallyFlag);
        BinaryPrimitives.WriteUInt16BigEndian(message.AsSpan(2), (ushort)impairment.Length);
        impairment.CopyTo(message, HeaderBytes);
        var rest = message.AsSpan(HeaderBytes + impairment.Length);
        foreach (var count in Reasons)
        {
            count.Address.MapToIPv6().GetAddressBytes().CopyTo(rest);
            rest[AddressBytes] = (byte)count.Reason;
            BinaryPrimitives.WriteInt32BigEndian(rest[(AddressBytes + 1)..], count.Connections);
            rest = rest[EntryBytes..];
        }

        return message;
    }

    /// <summary>Returns null if the message is truncated.</summary>
    public static ProtectionStatusMessage? Read(ReadOnlySpan<byte> message)
    {
        if (message.Length < HeaderBytes)
        {
            return null;
        }

        int end = HeaderBytes + BinaryPrimitives.ReadUInt16BigEndian(message[2..]);
        if (end > message.Length)
        {
            return null;
        }

        var reasons = new List<Count>();
        for (var rest = message[end..]; rest.Length >= EntryBytes; rest = rest[EntryBytes..])
        {
            var address = new IPAddress(rest[..AddressBytes]);
            reasons.Add(new Count(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address,
                (UnprotectedReason)rest[AddressBytes],
                BinaryPrimitives.ReadInt32BigEndian(rest[(AddressBytes + 1)..])));
        }

        return new ProtectionStatusMessage((message[1] & 1) != 0,
            end == HeaderBytes ? null : Encoding.UTF8.GetString(message[HeaderBytes..end]), reasons)
        {
            RoutesLocally = (message[1] & 2) != 0,
        };
    }
}
