using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Extensions.Quic;

/// <summary>
/// Makes and verifies the tokens for stateless resets and Retry packets. All processes with the same key make and
/// accept the same tokens.
/// </summary>
internal sealed class QuicTokens(byte[] key)
{
    public const int Length = 16;

    /// <summary>
    /// The maximum age of a Retry token. It also applies to times in the future, because another node's clock may be
    /// ahead.
    /// </summary>
    public const int RetryLifetimeMs = 30_000;

    private const int IdAt = 12;

    /// <summary>
    /// Distinguishes our Retry tokens from those that an earlier server at this address issued for later connections.
    /// </summary>
    private static ReadOnlySpan<byte> RetryMagic => "BRt1"u8;

    /// <summary>
    /// The token depends on the local address. Otherwise anybody could fetch the token of a connection to the floating
    /// IP from the passive node's own address (RFC 9000, 21.11).
    /// </summary>
    public void WriteResetToken(in DatagramAddress local, in ConnectionId id, Span<byte> into) =>
        Sign(new DatagramPath { Local = local }, id, [], into);

    /// <param name="original">The ID that the client chose.</param>
    /// <param name="next">The ID that the Retry packet gives the client.</param>
    /// <param name="now">Wall time in ms.</param>
    public byte[] RetryToken(in DatagramPath path, in ConnectionId original, in ConnectionId next, long now)
    {
        byte[] token = [.. RetryMagic, .. new byte[sizeof(long)], .. original.Bytes, .. new byte[Length]];
        BinaryPrimitives.WriteInt64BigEndian(token.AsSpan(RetryMagic.Length), now);
        Sign(path, next, token.AsSpan(..^Length), token.AsSpan(^Length));
        return token;
    }

    public static bool IsOfRetry(ReadOnlySpan<byte> token) => token.StartsWith(RetryMagic);

    /// <summary>
    /// Returns the client's original connection ID, or null if the token is forged, too old or another client's.
    /// </summary>
    public ConnectionId? Verify(ReadOnlySpan<byte> token, in DatagramPath path, in ConnectionId id, long now)
    {
        if (token.Length - IdAt - Length is < 0 or > ConnectionId.MaxLength)
        {
            return null;
        }

        Span<byte> expected = stackalloc byte[Length];
        Sign(path, id, token[..^Length], expected);
        if (CryptographicOperations.FixedTimeEquals(expected, token[^Length..])
            && Math.Abs(now - BinaryPrimitives.ReadInt64BigEndian(token[RetryMagic.Length..])) <= RetryLifetimeMs)
        {
            return new ConnectionId(token[IdAt..^Length]);
        }

        return null;
    }

    private void Sign(in DatagramPath path, in ConnectionId id, ReadOnlySpan<byte> rest, Span<byte> into)
    {
        // The scope ID at the end of an address is left out. It is an interface index, which differs between nodes.
        const int Address = 24, Fixed = 3 * Address;
        Span<byte> text = stackalloc byte[Fixed + rest.Length];
        MemoryMarshal.Write(text, path.Local.Unmapped());
        MemoryMarshal.Write(text[Address..], path.Remote.Unmapped());
        MemoryMarshal.Write(text[(2 * Address)..], id);
        rest.CopyTo(text[Fixed..]);
        Span<byte> hash = stackalloc byte[HMACSHA256.HashSizeInBytes];
        _ = HMACSHA256.HashData(key, text, hash);
        hash[..Length].CopyTo(into);
    }
}
