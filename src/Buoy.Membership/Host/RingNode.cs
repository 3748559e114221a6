using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Membership.Configuration;

namespace Buoy.Membership.Host;

/// <summary>
/// The state that the parts of one <see cref="RingEngine"/> share: the node's identity, configuration and log.
/// </summary>
internal sealed class RingNode(EventLoop loop, RingOptions options, CorosyncConfig config)
{
    private readonly SortedDictionary<string, long> _counters = new(StringComparer.Ordinal);

    public EventLoop Loop => loop;

    public RingOptions Options => options;

    public DiskQueue Disk { get; } = new("ring-files");

    /// <summary>The current configuration, which a reload replaces.</summary>
    public CorosyncConfig Config { get; set; } = config;

    /// <summary>This node's ID, or 0 while no interface has its address.</summary>
    public uint Id { get; set; }

    public string Name { get; set; } = options.LocalName ?? HostNames.Own;

    /// <summary>This node's entry in the node list, if it has one.</summary>
    public NodeSettings? Self { get; set; }

    public int Votes => Self?.Votes ?? Config.Quorum.DefaultVotes;

    /// <summary>
    /// True once the engine is disposed. Any callback can dispose it, so each part checks this again after a callback.
    /// </summary>
    public bool IsClosed { get; set; }

    /// <summary>Dropped datagrams and messages, by reason.</summary>
    public IReadOnlyDictionary<string, long> Counters => _counters;

    public RefusedSenders Refused { get; } = new();

    /// <summary>Increments a counter and returns its new value.</summary>
    public long Count(string name) => _counters[name] = _counters.GetValueOrDefault(name) + 1;

    /// <summary>Writes a file in the state directory on a background thread, and logs a failure.</summary>
    public void Write(string path, Action write, int waitMs = DiskQueue.ShortMs) => _ = Disk.Run(write, why =>
    {
        if (!IsClosed)
        {
            loop.Post(() => Warn($"cannot write {path}: {why}"));
        }
    }, waitMs);

    public void Inform(string text) => options.Log(false, text);

    public void Warn(string text) => options.Log(true, text);
}
