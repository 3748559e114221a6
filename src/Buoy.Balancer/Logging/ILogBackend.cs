using System.Net;

namespace Buoy.Balancer.Logging;

/// <param name="Address">The address that identifies the server as a log target.</param>
/// <param name="Ring">The ring that buffers the lines for a TCP server.</param>
/// <param name="Locate">Returns the current address of a UDP server.</param>
internal sealed record LogServer(string Address, RingConfig? Ring, Func<IPEndPoint?>? Locate);

/// <summary>The servers behind <c>log backend@NAME</c>.</summary>
internal interface ILogBackend
{
    IEnumerable<LogServer> Servers { get; }

    /// <summary>Returns the index of the server for that line, or -1 if none is up. Thread-safe.</summary>
    int Choose(ReadOnlySpan<byte> line);
}
