using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Buoy.Linux;

/// <summary>
/// Resolves names with getaddrinfo(3) alone. For the machine's own name, .NET's <see cref="Dns"/> adds the addresses of
/// all interfaces, link-local ones too, so a node would choose another address for itself than its peers do.
/// </summary>
public static unsafe partial class HostAddresses
{
    private const int Inet = 2, Inet6 = 10, Datagram = 2;

    /// <summary>The addresses of a name, in the resolver's order. It blocks.</summary>
    /// <exception cref="SocketException">The name is unknown.</exception>
    public static IPAddress[] Resolve(string name)
    {
        var hints = new AddressInfo { SocketType = Datagram };
        AddressInfo* first;
        int error = getaddrinfo(name, null, &hints, &first);
        if (error != 0)
        {
            throw new SocketException((int)SocketError.HostNotFound, Marshal.PtrToStringUTF8(gai_strerror(error)));
        }

        var found = new List<IPAddress>();
        for (var entry = first; entry is not null; entry = entry->Next)
        {
            // struct sockaddr_in, or sockaddr_in6 with its scope behind the address.
            if (entry->Family == Inet)
            {
                found.Add(new IPAddress(new ReadOnlySpan<byte>(entry->Address + 4, 4)));
            }
            else if (entry->Family == Inet6)
            {
                found.Add(new IPAddress(new ReadOnlySpan<byte>(entry->Address + 8, 16), *(uint*)(entry->Address + 24)));
            }
        }

        freeaddrinfo(first);
        return [.. found];
    }

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int getaddrinfo(string name, string? service, AddressInfo* hints, AddressInfo** result);

    [LibraryImport("libc")]
    private static partial void freeaddrinfo(AddressInfo* first);

    [LibraryImport("libc")]
    private static partial nint gai_strerror(int error);

    [StructLayout(LayoutKind.Sequential)]
    private struct AddressInfo
    {
        public int Flags, Family, SocketType, Protocol;
        public uint AddressLength;
        public byte* Address;
        public byte* CanonicalName;
        public AddressInfo* Next;
    }
}
