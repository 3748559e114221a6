using System.Net;

namespace Buoy.Balancer.Logging;

/// <param name="Address">What names it as a target.</param>
/// <param name="Ring">Where lines wait for a TCP server.</param>
/// <param name="Locate">A UDP server's present address.</param>
internal sealed record LogServer(string Address, RingConfig? Ring, Func<IPEndPoint?>? Locate);

/// <summary>The servers behind <c>log backend@NAME</c>.</summary>
internal interface ILogBackend
{
    IEnumerable<LogServer> Servers { get; }

    /// <summary>The position of the server for that line, or -1 if none is up. Any thread may ask.</summary>
    int Choose(ReadOnlySpan<byte> line);
}
