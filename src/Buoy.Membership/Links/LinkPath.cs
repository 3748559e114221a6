namespace Buoy.Membership.Links;

/// <summary>The state of one link to one peer: consecutive pongs, latency and MTU.</summary>
public sealed class LinkPath(int link, uint nodeId)
{
    /// <summary>The number of recent pings whose pongs are still accepted. It is more than can be in flight.</summary>
    private const int Memory = 16;

    private readonly (ulong Number, long At, int Size)[] _sent = new (ulong, long, int)[Memory];
    private int _next;

    /// <summary>Number of the link.</summary>
    public int Link { get; } = link;

    /// <summary>The peer.</summary>
    public uint NodeId { get; } = nodeId;

    /// <summary>True while pings on this path are answered.</summary>
    public bool IsUp { get; internal set; }

    /// <summary>The number of consecutive pongs since the path was last down.</summary>
    public int ConsecutivePongs { get; internal set; }

    /// <summary>When the last pong arrived, in ms. It is far in the past if none has.</summary>
    public long LastPong { get; internal set; } = long.MinValue / 2;

    /// <summary>The mean round-trip time in ms, or 0 before the first pong.</summary>
    public double Latency { get; private set; }

    /// <summary>Times it came up.</summary>
    public int UpCount { get; internal set; }

    /// <summary>Times it went down.</summary>
    public int DownCount { get; internal set; }

    /// <summary>The path's MTU, in bytes of an IP packet. It is an assumed value until it has been measured.</summary>
    public int Mtu { get; internal set; } = DefaultMtu;

    /// <summary>
    /// The MTU search in progress: the largest size answered, the smallest size not answered, the size being tried, and
    /// the attempts at that size.
    /// </summary>
    internal (int Good, int Bad, int Trying, int Tries)? Search { get; set; }

    /// <summary>When the MTU search takes its next step, or starts again.</summary>
    internal long SearchAt { get; set; } = long.MaxValue;

    /// <summary>Ethernet's MTU.</summary>
    public const int DefaultMtu = 1500;

    /// <summary>The number of samples that <see cref="Latency"/> is the mean of.</summary>
    public int Samples { get; private set; }

    /// <summary>Shortest and longest round trip, ms.</summary>
    public long MinLatency { get; private set; } = long.MaxValue;

    /// <inheritdoc cref="MinLatency"/>
    public long MaxLatency { get; private set; }

    /// <summary>The number of pings sent, and of pongs received.</summary>
    public long Pings { get; private set; }

    /// <inheritdoc cref="Pings"/>
    public long Pongs { get; private set; }

    internal void Sent(ulong number, long at, int size)
    {
        Pings++;
        _sent[_next] = (number, at, size);
        _next = (_next + 1) % Memory;
    }

    /// <summary>
    /// Matches a pong to its ping. Returns the ping's size, or null if the ping is unknown or was already answered.
    /// </summary>
    internal int? OnPong(ulong number, long now, int precision)
    {
        for (int i = 0; i < Memory; i++)
        {
            if (_sent[i].Number == number && number != 0)
            {
                var (_, at, size) = _sent[i];
                _sent[i] = default;
                Pongs++;
                if (size == 0)
                {
                    long sample = now - at;
                    Samples = Math.Min(Samples + 1, precision);
                    Latency += (sample - Latency) / Samples;
                    MinLatency = Math.Min(MinLatency, sample);
                    MaxLatency = Math.Max(MaxLatency, sample);
                }

                return size;
            }
        }

        return null;
    }
}
