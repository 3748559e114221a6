using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine;

/// <summary>
/// A stream's wish for a server connection that another shard keeps, on its way from shard to shard and back. Only the
/// shard that has it at hand touches it.
/// </summary>
internal sealed class BorrowRequest
{
    /// <summary>The shard that asks, and the stream there.</summary>
    public int Borrower { get; set; }
    public int Stream { get; set; }
    public int Generation { get; set; }
    public int Server { get; set; }

    /// <summary>
    /// Only a connection that was used again before (http-reuse aggressive, a client's first request).
    /// </summary>
    public bool Proven { get; set; }

    /// <summary>A connection that was last used at this time or before is closed by the borrower, ms.</summary>
    public long StaleUntil { get; set; }

    /// <summary>When the connection was last used, ms.</summary>
    public long IdleSince { get; set; }

    /// <summary>The connection, -1 = nobody had one.</summary>
    public int Fd { get; set; } = -1;

    /// <summary>TCP_NODELAY is set already.</summary>
    public bool HasNoDelay { get; set; }

    /// <summary>How often it was used again.</summary>
    public int Uses { get; set; }

    /// <summary>Its server's epoch when it was opened.</summary>
    public int Epoch { get; set; }

    /// <summary>
    /// The server has neither closed an idle connection nor sent anything. A lender that has not run since would not
    /// know, and its event is dropped with the link.
    /// </summary>
    public static unsafe bool IsQuiet(int fd)
    {
        byte first;
        int* errno = ErrnoLocation();
        return recv(fd, &first, 1, MSG_PEEK) < 0 && *errno == EAGAIN;
    }
}
