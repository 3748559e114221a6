using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Service;
using Buoy.Service.Verdicts;

namespace Buoy.Shell.Cluster;

/// <summary>Collects the inputs of the <see cref="Verdict"/> on this node.</summary>
public static class LocalFacts
{
    public static NodeReaders Readers { get; } = new(PosixRegex.Match, ScriptFiles.TryText);

    public static ServiceModel ModelOf(CibDocument cib) => new(cib.Root, Readers.Scripts);

    /// <summary>Asks the daemon of this node. Throws <see cref="CibException"/>.</summary>
    public static ClusterFacts Ask(ControlConnection daemon)
    {
        var membership = daemon.Membership();
        var cib = CibDocument.Parse(daemon.Call(ControlCommand.CibQuery));
        var failovers = JsonSerializer.Deserialize(
            daemon.Call(ControlCommand.History), ControlJson.Default.ListFailoverRecord) ?? [];
        var drains = JsonSerializer.Deserialize(
            daemon.CallIfKnown(ControlCommand.Drain) ?? "[]", ControlJson.Default.ListDrainReport) ?? [];
        var fencings = JsonSerializer.Deserialize(
            daemon.CallIfKnown(FencingCommand.History) ?? "[]", FencingJson.Default.ListFencingReport) ?? [];
        return new(membership, cib, failovers, drains, fencings, Readers) { IsPod = ControlPaths.IsPod };
    }
}
