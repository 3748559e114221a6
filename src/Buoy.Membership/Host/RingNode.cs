using Buoy.Linux;
using Buoy.Membership.Configuration;

namespace Buoy.Membership.Host;

/// <summary>What the parts of one <see cref="RingEngine"/> share: the node, its configuration and its log.</summary>
internal sealed class RingNode(EventLoop loop, RingOptions options, CorosyncConfig config)
{
    private readonly SortedDictionary<string, long> _counters = new(StringComparer.Ordinal);

    public EventLoop Loop => loop;

    public RingOptions Options => options;

    public DiskQueue Disk { get; } = new("ring-files");

    /// <summary>A reload replaces it.</summary>
    public CorosyncConfig Config { get; set; } = config;

    /// <summary>0 while no interface has this node's address.</summary>
    public uint Id { get; set; }

    public string Name { get; set; } = options.LocalName ?? HostNames.Own;

    /// <summary>This node's entry in the node list, if it has one.</summary>
    public NodeSettings? Self { get; set; }

    public int Votes => Self?.Votes ?? Config.Quorum.DefaultVotes;

    /// <summary>The engine is disposed. Any callback can cause that, so each part checks again after one.</summary>
    public bool IsClosed { get; set; }

    /// <summary>Dropped datagrams and messages, by reason.</summary>
    public IReadOnlyDictionary<string, long> Counters => _counters;

    public RefusedSenders Refused { get; } = new();

    /// <summary>Returns the new count.</summary>
    public long Count(string name) => _counters[name] = _counters.GetValueOrDefault(name) + 1;

    /// <summary>Writes a file of the state directory beside the loop, and logs a failure.</summary>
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
