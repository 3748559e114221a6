using System.Text.Json;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Network.Floating;

namespace Buoy.Features.Draining;

/// <summary>Lists the connections that drain after a planned move, and ends them for <c>buoy drain</c>.</summary>
internal sealed class DrainHost(DaemonContext daemon) : IDaemonPart
{
    public bool Serve(long id, ControlRequest request)
    {
        if (request.Command != ControlCommand.Drain)
        {
            return false;
        }

        daemon.Respond(id, Drain(request));
        return true;
    }

    public FactsReport Report(FactsReport facts) => facts with { Drains = Drains() };

    private ControlResponse Drain(ControlRequest request)
    {
        string? resource = request.Arguments.GetValueOrDefault("resource");
        if (request.Arguments.GetValueOrDefault("limit") is { } text)
        {
            if (!long.TryParse(text, out long ms) || ms < 0)
            {
                return new ControlResponse(ControlStatus.Usage, "", $"limit is '{text}', expected milliseconds");
            }

            if (daemon.Addresses?.NotifyDraining(resource, new LimitChanged(ms)) != true)
            {
                return NothingIsDraining(resource);
            }
        }

        bool closesIdle = request.Arguments.ContainsKey("idle");
        if (closesIdle && daemon.Addresses?.NotifyDraining(resource, new CloseIdleRequested()) != true)
        {
            return NothingIsDraining(resource);
        }

        return new ControlResponse(ControlStatus.Ok,
            JsonSerializer.Serialize(Drains(), ControlJson.Default.ListDrainReport));
    }

    private List<DrainReport> Drains() => daemon.Addresses?.Draining().Select(d =>
        new DrainReport(d.Resource, daemon.NameOf(d.Node), d.Connections, d.LeftMs, d.Answers,
            [.. d.Clients.Select(static c => c.ToString())])).ToList() ?? [];

    private static ControlResponse NothingIsDraining(string? resource) => new(ControlStatus.NoSuchObject, "",
        $"this node has no draining connections{(resource is null ? "" : $" of {resource}")}");
}
