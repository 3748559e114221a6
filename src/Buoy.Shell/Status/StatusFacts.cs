using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Status;

/// <summary>
/// What <c>crm status</c> and <c>crm_mon</c> print. With a snapshot all parts are of the same moment. Without one,
/// each part is requested when it is first needed. A CIB in a file has no other parts.
/// </summary>
internal sealed class StatusFacts
{
    private readonly ICibSource _source;
    private readonly ControlConnection _daemon;
    private readonly FactsReport? _snapshot;

    private StatusFacts(ICibSource source, ControlConnection daemon, FactsReport? snapshot)
    {
        _source = source;
        _daemon = daemon;
        _snapshot = snapshot;
        Cib = snapshot is null ? source.Query() : CibDocument.Parse(snapshot.Cib);
    }

    public CibDocument Cib { get; }

    public MembershipReport? Ring => field ??= _snapshot?.Membership ?? ProtectionSection.Ask(_source, _daemon);

    public IReadOnlyList<DrainReport> Drains => _snapshot?.Drains ?? DrainingSection.Read(List(ControlCommand.Drain));

    /// <summary>The fencing history, newest first.</summary>
    public IReadOnlyList<FencingReport> Fencings => _snapshot?.Fencings
        ?? JsonSerializer.Deserialize(List(FencingCommand.History), FencingJson.Default.ListFencingReport) ?? [];

    /// <summary>Makes one request. Throws <see cref="CibException"/>.</summary>
    public static StatusFacts Ask(ICibSource source, ControlConnection daemon)
    {
        if (!source.IsLive)
        {
            return InPieces(source, daemon);
        }

        try
        {
            string json = daemon.Call(ControlCommand.Facts);
            return new(source, daemon, JsonSerializer.Deserialize(json, ControlJson.Default.FactsReport));
        }
        catch (CibException e) when (e.Status != ControlStatus.NotConnected)
        {
            // After a fault in one part, the CIB is still worth showing.
            return InPieces(source, daemon);
        }
    }

    /// <summary>Reads only the CIB at first. Throws <see cref="CibException"/>.</summary>
    public static StatusFacts InPieces(ICibSource source, ControlConnection daemon) => new(source, daemon, null);

    private string List(string command) => (_source.IsLive ? _daemon.CallIfKnown(command) : null) ?? "[]";
}
