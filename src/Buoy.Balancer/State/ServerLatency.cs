namespace Buoy.Balancer.State;

/// <summary>
/// Tracks for each server how long it takes to accept a connection, and whether it fails to. All shards write to it. A
/// lost update does no harm, since the next connection repeats it.
/// </summary>
public sealed class ServerLatency(int room)
{
    /// <summary>
    /// The environment variable that, if <c>off</c>, makes a stream connect to one server at a time, as HAProxy does.
    /// </summary>
    public const string Variable = "BUOY_HEDGE";

    /// <summary>A second server is tried when a connect takes this many times as long as usual.</summary>
    private const int RoundTrips = 3;

    /// <summary>
    /// The minimum wait before a second server is tried, in ms. Switches, interrupts and virtual machines cause brief
    /// delays.
    /// </summary>
    private const int MinDelayMs = 30;

    /// <summary>The wait before a second server is tried if the first has never answered yet, in ms.</summary>
    private const int InitialDelayMs = 300;

    /// <summary>
    /// The kernel retransmits a SYN after this many ms, so a slower connect does not show the network's latency.
    /// </summary>
    private const int SynRetransmitMs = 1000;

    /// <summary>For this many ms, an unresponsive server is tried only if the balancing algorithm picks it.</summary>
    private const int SilenceMs = 5000;

    private readonly int[] _responseMs = new int[room];
    private readonly long[] _unresponsiveUntil = new long[room];
    private long _replacements;

    /// <summary>Returns null if <see cref="Variable"/> turns hedging off.</summary>
    public static ServerLatency? Open(int room)
    {
        if (Environment.GetEnvironmentVariable(Variable) == "off")
        {
            return null;
        }

        return new ServerLatency(room);
    }

    /// <summary>
    /// How many streams another server has served since the process started, because the chosen one did not respond.
    /// </summary>
    public long Replacements => Interlocked.Read(ref _replacements);

    /// <summary>Returns how many ms to wait for this server before another one is tried.</summary>
    public int HedgeDelay(int server, long now)
    {
        if (IsUnresponsive(server, now))
        {
            return 0;
        }

        int usual = Volatile.Read(ref _responseMs[server]);
        if (usual > 0)
        {
            return Math.Max(MinDelayMs, RoundTrips * usual);
        }

        return InitialDelayMs;
    }

    /// <summary>
    /// Returns true if the server recently was late or refused a connection, and has accepted none since.
    /// </summary>
    public bool IsUnresponsive(int server, long now) => now < Volatile.Read(ref _unresponsiveUntil[server]);

    /// <summary>Records that the server accepted a connection after <paramref name="after"/> ms.</summary>
    public void OnConnected(int server, long after)
    {
        if (Volatile.Read(ref _unresponsiveUntil[server]) != 0)
        {
            Volatile.Write(ref _unresponsiveUntil[server], 0);
        }

        int known = Volatile.Read(ref _responseMs[server]);

        // All times below this bound give the minimum delay. Rounding them up avoids writing the shared value again and
        // again.
        int seen = (int)Math.Max(after, MinDelayMs / RoundTrips);
        if (seen != known && after < SynRetransmitMs)
        {
            // The estimate rises at once and falls gradually.
            Volatile.Write(
                ref _responseMs[server], seen > known || known == 0 ? seen : known - ((known - seen + 7) / 8));
        }
    }

    /// <summary>Records that the server did not respond in time, or did not accept a connection.</summary>
    public void Missed(int server, long now) => Volatile.Write(ref _unresponsiveUntil[server], now + SilenceMs);

    /// <summary>Counts a stream that went to another server.</summary>
    public void CountReplacement() => Interlocked.Increment(ref _replacements);
}
