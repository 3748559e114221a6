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
        var facts = Snapshot(daemon);
        var cib = CibDocument.Parse(facts.Cib);
        return new(facts.Membership, cib, facts.Failovers, facts.Drains, facts.Fencings, Readers)
        {
            IsPod = ControlPaths.IsPod,
        };
    }

    private static FactsReport Snapshot(ControlConnection daemon)
    {
        try
        {
            return JsonSerializer.Deserialize(daemon.Call(ControlCommand.Facts), ControlJson.Default.FactsReport)!;
        }
        catch (CibException e) when (e.Status is ControlStatus.Usage or ControlStatus.NoPermission)
        {
            return InPieces(daemon);
        }
    }

    /// <summary>
    /// During an upgrade, the daemon of 0.9.0 still runs beside this program. It knows no snapshot, and tells users
    /// other than root that they may not ask for it.
    /// </summary>
    private static FactsReport InPieces(ControlConnection daemon) => new(
        daemon.Membership(),
        daemon.Call(ControlCommand.CibQuery),
        JsonSerializer.Deserialize(daemon.Call(ControlCommand.History), ControlJson.Default.ListFailoverRecord)!,
        JsonSerializer.Deserialize(daemon.Call(ControlCommand.Drain), ControlJson.Default.ListDrainReport)!,
        JsonSerializer.Deserialize(daemon.Call(FencingCommand.History), FencingJson.Default.ListFencingReport)!);
}
