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
        catch (CibException e) when (e.Status == ControlStatus.Usage)
        {
            // The request has no arguments, so this says that the daemon does not know it.
            throw new CibException(
                e.Status, $"this node's daemon is older than {SupportedReleases.Oldest}. {SupportedReleases.Cure}");
        }
    }
}
