using System.Buffers.Binary;
using System.Net;
using System.Runtime.InteropServices;

namespace Buoy.Linux.Sockets;

/// <summary>Reads the local and remote addresses of a connection.</summary>
public static unsafe partial class ControlSocket
{
    private const int MaxAddress = 28;

    /// <summary>Calls getsockname(2). Returns null if the socket has no IP address.</summary>
    public static IPEndPoint? LocalEndPoint(int fd)
    {
        byte* a = stackalloc byte[MaxAddress];
        int length = MaxAddress;
        if (getsockname(fd, a, &length) < 0)
        {
            return null;
        }

        return EndPoint(new ReadOnlySpan<byte>(a, Math.Min(length, MaxAddress)));
    }

    /// <summary>Calls getpeername(2). Returns null if the socket has no IP address or no peer.</summary>
    public static IPEndPoint? RemoteEndPoint(int fd)
    {
        byte* a = stackalloc byte[MaxAddress];
        int length = MaxAddress;
        if (getpeername(fd, a, &length) < 0)
        {
            return null;
        }

        return EndPoint(new ReadOnlySpan<byte>(a, Math.Min(length, MaxAddress)));
    }

    private static IPEndPoint? EndPoint(ReadOnlySpan<byte> a)
    {
        if (a.Length < 16)
        {
            return null;
        }

        int port = BinaryPrimitives.ReadUInt16BigEndian(a[2..]);
        return BinaryPrimitives.ReadUInt16LittleEndian(a) switch
        {
            2 => new IPEndPoint(new IPAddress(a.Slice(4, 4)), port),
            10 when a.Length >= MaxAddress => new IPEndPoint(new IPAddress(a.Slice(8, 16)), port),
            _ => null,
        };
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int getsockname(int fd, byte* address, int* length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int getpeername(int fd, byte* address, int* length);
}
