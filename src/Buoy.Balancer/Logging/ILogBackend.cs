namespace Buoy.Balancer.Logging;

/// <summary>The servers behind <c>log backend@NAME</c>.</summary>
internal interface ILogBackend
{
    /// <summary>For each: its address as a target, and the ring in which lines wait for a TCP server.</summary>
    IEnumerable<(string Address, RingConfig? Ring)> Servers { get; }

    /// <summary>The position of the server for that line, or -1 if none is up. Any thread may ask.</summary>
    int Choose(ReadOnlySpan<byte> line);
}
