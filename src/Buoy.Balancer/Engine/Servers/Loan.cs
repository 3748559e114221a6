namespace Buoy.Balancer.Engine;

/// <summary>
/// A stream's wish for a server connection that another shard keeps, on its way from shard to shard and back. Only the
/// shard that has it at hand touches it.
/// </summary>
internal sealed class Loan
{
    /// <summary>The shard that asks, and the stream there.</summary>
    public required int Borrower { get; init; }
    public required int Stream { get; init; }
    public required int Generation { get; init; }
    public required int Server { get; init; }

    /// <summary>
    /// Only a connection that was used again before (http-reuse aggressive, a client's first request).
    /// </summary>
    public required bool Proven { get; init; }

    /// <summary>The connection, -1 = nobody had one.</summary>
    public int Fd { get; set; } = -1;

    /// <summary>How often it was used again.</summary>
    public int Uses { get; set; }

    /// <summary>Its server's epoch when it was opened.</summary>
    public int Epoch { get; set; }
}
