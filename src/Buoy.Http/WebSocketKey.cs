using System.Security.Cryptography;
using Buoy.Http.Http2;

namespace Buoy.Http;

/// <summary>
/// The key and accept values of a WebSocket handshake. HTTP/1.1 needs both and HTTP/2 has neither, so a proxy between
/// the two must generate them.
/// </summary>
public static class WebSocketKey
{
    /// <summary>Sec-WebSocket-Key: 16 bytes in base64.</summary>
    public static byte[] From(ulong seed) =>
        Base64([.. BitConverter.GetBytes(seed), .. BitConverter.GetBytes(seed * 0x9E3779B97F4A7C15)]);

    /// <summary>
    /// Sec-WebSocket-Accept (RFC 6455, 4.2.2), or null if there is no key. Without SHA-1 it is a value that fits no
    /// key, so the handshake fails.
    /// </summary>
    public static byte[]? AcceptOf(ReadOnlySpan<byte> key, Http2Limits limits)
    {
        if (key.IsEmpty)
        {
            return null;
        }

        if (!limits.HasSha1)
        {
            return [.. "unavailable"u8];
        }

        return Base64(SHA1.HashData([.. key, .. "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"u8]));
    }

    private static byte[] Base64(byte[] bytes) => System.Text.Encoding.ASCII.GetBytes(Convert.ToBase64String(bytes));
}
