namespace Buoy.Balancer.State;

/// <summary>
/// What connections tell of the way to each server: how long its answer takes, and whether one fails to come. All
/// shards write it; an update that gets lost comes again with the next connection.
/// </summary>
public sealed class ServerLatency(int room)
{
    /// <summary><c>off</c>: a stream asks one server at a time, as the original does.</summary>
    public const string Variable = "BUOY_HEDGE";

    /// <summary>An answer that takes so many times the usual is not waited for alone.</summary>
    private const int RoundTrips = 3;

    /// <summary>The shortest patience, ms: switches, interrupts and virtual machines have their moments.</summary>
    private const int MinDelayMs = 30;

    /// <summary>The patience with a server that has not answered yet, ms.</summary>
    private const int First = 300;

    /// <summary>The kernel repeats a connect after that time, ms: a later answer says nothing of the way.</summary>
    private const int Repeated = 1000;

    /// <summary>So long, ms, a server without an answer is asked only where the balancing wants it.</summary>
    private const int SilenceMs = 5000;

    private readonly int[] _responseMs = new int[room];
    private readonly long[] _unresponsiveUntil = new long[room];
    private long _replacements;

    /// <summary>Null where it is turned off.</summary>
    public static ServerLatency? Open(int room)
    {
        if (Environment.GetEnvironmentVariable(Variable) == "off")
        {
            return null;
        }

        return new ServerLatency(room);
    }

    /// <summary>Streams that another server took since the process started, because theirs was silent.</summary>
    public long Replacements => Interlocked.Read(ref _replacements);

    /// <summary>How long, in ms, an answer of this server is waited for before another one is asked.</summary>
    public int HedgeDelay(int server, long now)
    {
        if (IsUnresponsive(server, now))
        {
            return 0;
        }

        if (Volatile.Read(ref _responseMs[server]) is > 0 and var usual)
        {
            return Math.Max(MinDelayMs, RoundTrips * usual);
        }

        return First;
    }

    /// <summary>It did not answer in time, or did not take a connection, and has taken none since.</summary>
    public bool IsUnresponsive(int server, long now) => now < Volatile.Read(ref _unresponsiveUntil[server]);

    /// <summary>It took a connection, after that time in ms.</summary>
    public void OnConnected(int server, long after)
    {
        if (Volatile.Read(ref _unresponsiveUntil[server]) != 0)
        {
            Volatile.Write(ref _unresponsiveUntil[server], 0);
        }

        int known = Volatile.Read(ref _responseMs[server]);

        // What is nearer than the shortest patience tells apart is all the same, and is not written again and again.
        int seen = (int)Math.Max(after, MinDelayMs / RoundTrips);
        if (seen != known && after < Repeated)
        {
            // Further at once, nearer by and by.
            Volatile.Write(
                ref _responseMs[server], seen > known || known == 0 ? seen : known - ((known - seen + 7) / 8));
        }
    }

    /// <summary>It did not answer in time, or took no connection.</summary>
    public void Missed(int server, long now) => Volatile.Write(ref _unresponsiveUntil[server], now + SilenceMs);

    /// <summary>A stream went to another server.</summary>
    public void CountReplacement() => Interlocked.Increment(ref _replacements);
}
