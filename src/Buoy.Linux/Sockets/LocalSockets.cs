using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Buoy.Linux.Netlink;

namespace Buoy.Linux.Sockets;

/// <summary>Looks up single TCP sockets of this network namespace (sock_diag(7)). That needs no privilege.</summary>
public static class LocalSockets
{
    private const ushort ByFamily = 20;
    private const int RequestBytes = 56, Listening = 10;

    /// <summary>
    /// Returns true if a local socket has this connection. Returns false if not, or if the lookup fails.
    /// </summary>
    public static bool HasConnection(IPEndPoint local, IPEndPoint remote)
    {
        var request = new NetlinkWriter(ByFamily, 0, 0, RequestBytes);
        var body = request.Body;
        bool v4 = local.AddressFamily == AddressFamily.InterNetwork;
        body[0] = (byte)(v4 ? DataSyscalls.AF_INET : DataSyscalls.AF_INET6);
        body[1] = DataSyscalls.IPPROTO_TCP;
        BinaryPrimitives.WriteUInt16BigEndian(body[8..], (ushort)local.Port);
        BinaryPrimitives.WriteUInt16BigEndian(body[10..], (ushort)remote.Port);
        local.Address.GetAddressBytes().CopyTo(body[12..]);
        remote.Address.GetAddressBytes().CopyTo(body[28..]);

        // INET_DIAG_NOCOOKIE
        body[48..].Fill(0xFF);
        try
        {
            using var socket = NetlinkSocket.OpenSocketDiagnosis();
            socket.Send(request.Finish());
            byte[] buffer = new byte[1024];
            ReadOnlySpan<byte> response = buffer.AsSpan(0, Math.Max(0, socket.Receive(buffer)));

            // If there is no such connection, the kernel returns the port's listening socket.
            return NetlinkFrame.Next(ref response, out var frame) && frame.Type == ByFamily
                && frame.Body[1] != Listening;
        }
        catch (LinuxException)
        {
            return false;
        }
    }
}
