using System.Buffers.Binary;
using Buoy.Balancer.Engine.Io;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Expressions.Samples;

/// <summary>Samples of socket addresses.</summary>
internal static unsafe class SocketSamples
{
    /// <summary>Sets the sample to the IP address. Returns false if the socket address has none.</summary>
    public static bool Address(in SocketAddressBytes address, ref Sample sample)
    {
        fixed (SocketAddressBytes* p = &address)
        {
            var b = (byte*)p;
            switch (*(ushort*)b)
            {
                case AF_INET:
                    sample.SetAddress(new ReadOnlySpan<byte>(b + 4, 4));
                    return true;
                case AF_INET6:
                    sample.SetAddress(new ReadOnlySpan<byte>(b + 8, 16));
                    return true;
                default:
                    return false;
            }
        }
    }

    /// <summary>The port; false where the address has none.</summary>
    public static bool Port(in SocketAddressBytes address, ref Sample sample)
    {
        fixed (SocketAddressBytes* p = &address)
        {
            var b = (byte*)p;
            if (*(ushort*)b is not (AF_INET or AF_INET6))
            {
                return false;
            }

            sample.SetInteger(BinaryPrimitives.ReadUInt16BigEndian(new ReadOnlySpan<byte>(b + 2, 2)));
            return true;
        }
    }
}
