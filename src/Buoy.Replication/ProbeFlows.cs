using System.Net;

namespace Buoy.Replication;

/// <summary>
/// Identifies the connections of the cluster's own probes, which are not real clients. The object is immutable.
/// </summary>
/// <param name="targets">The floating IP and port of each probe.</param>
/// <param name="sources">The addresses from which the nodes connect.</param>
public sealed class ProbeFlows(IEnumerable<IPEndPoint> targets, IEnumerable<IPAddress> sources)
{
    public static ProbeFlows None { get; } = new([], []);

    public IReadOnlySet<IPEndPoint> Targets { get; } = targets.ToHashSet();

    public IReadOnlySet<IPAddress> Sources { get; } = sources.ToHashSet();

    /// <summary>The host names that the probes ask for. Traffic is counted by these too.</summary>
    public IReadOnlySet<string> Hosts { get; init; } = new HashSet<string>();

    public static ProbeFlows Read(Frame frame)
    {
        string[][] lines =
            [.. frame.Key.Split('\n').Select(static l => l.Split(' ', StringSplitOptions.RemoveEmptyEntries))];
        return new(lines[0].Select(IPEndPoint.Parse), lines[1].Select(IPAddress.Parse))
        {
            Hosts = (lines.ElementAtOrDefault(2) ?? []).ToHashSet(),
        };
    }

    public Frame ToFrame() => new(
        FrameKind.Probes, $"{string.Join(' ', Targets)}\n{string.Join(' ', Sources)}\n{string.Join(' ', Hosts)}");

    public bool Contains(IPAddress source, IPEndPoint target) => Sources.Contains(source) && Targets.Contains(target);
}
