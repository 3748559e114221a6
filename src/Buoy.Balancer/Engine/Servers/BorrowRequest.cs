using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Servers;

/// <summary>
/// A stream's request for another shard's idle server connection. It is passed from shard to shard and back, and only
/// the shard that currently has it may touch it.
/// </summary>
internal sealed class BorrowRequest
{
    /// <summary>The shard that asks, and the stream there.</summary>
    public int Borrower { get; set; }
    public int Stream { get; set; }
    public int Generation { get; set; }
    public int Server { get; set; }

    /// <summary>
    /// Whether only a connection that has already been reused will do (http-reuse aggressive, for a client's first
    /// request).
    /// </summary>
    public bool Proven { get; set; }

    /// <summary>A connection that was last used at this time or before is closed by the borrower, ms.</summary>
    public long StaleUntil { get; set; }

    /// <summary>When the connection was last used, ms.</summary>
    public long IdleSince { get; set; }

    /// <summary>The lent connection's descriptor, or -1 if no shard had one.</summary>
    public int Fd { get; set; } = -1;

    /// <summary>TCP_NODELAY is set already.</summary>
    public bool HasNoDelay { get; set; }

    /// <summary>How often the connection has been reused.</summary>
    public int Uses { get; set; }

    /// <summary>Its server's epoch when it was opened.</summary>
    public int Epoch { get; set; }

    /// <summary>
    /// Returns true if the server has neither closed an idle connection nor sent anything on it. A lender that has not
    /// run since would not know, and its event is dropped together with the link.
    /// </summary>
    public static unsafe bool IsQuiet(int fd)
    {
        byte first;
        int* errno = ErrnoLocation();
        return recv(fd, &first, 1, MSG_PEEK) < 0 && *errno == EAGAIN;
    }
}
