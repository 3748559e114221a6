using Buoy.Features.Daily;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Deploy;

/// <summary>Watches over the servers that have the clients while one drains. They can fail during that time.</summary>
/// <param name="before">The lines as they were before the server was taken out.</param>
internal sealed class SpareServers(ServerControl servers, string server, List<ListedServer> before)
{
    private readonly List<ListedServer> _own = ServerLines.LeadingTo(before.FindAll(s => s.Name == server), before)
        .FindAll(static s => s.TakesClients);

    public bool HasBroughtBack { get; private set; }

    /// <summary>If the server has become the last one, it is brought back, and this throws.</summary>
    public void Require() => _ = Look();

    /// <summary>As <see cref="Require"/>, but it also waits for the verdict on servers that begin to fail.</summary>
    public void RequireSteady(int seconds) => Await(() =>
    {
        var steady = Look().Where(s => s.State is "UP" or "no check" || _own.Contains(s));
        string? backend = DeployPlan.BackendThatNeeds(server, [.. steady]);
        return backend is null ? null : $"another server of {backend} to pass its checks";
    }, seconds);

    /// <summary>Returns the other lines of its backends as they are now, and its own as they were.</summary>
    private List<ListedServer> Look()
    {
        if (_own.Count == 0)
        {
            return [];
        }

        var others = before.Except(_own).Where(s => _own.Exists(own => own.Backend == s.Backend));
        string[] names = [server, .. others.Select(static s => s.Name)];
        List<ListedServer> lines = [.. _own.UnionBy(servers.List(names), static s => s.Name)];
        if (DeployPlan.BackendThatNeeds(server, lines) is not { } backend)
        {
            return lines;
        }

        HasBroughtBack = true;

        // Nothing has touched it yet, and its clients have no other server, so it waits for no checks.
        servers.Set(new([.. _own.Select(static s => s.Name)], "ready", IsExact: true, IsForced: true, Seconds: 30));
        throw Refusal($"{backend} has lost its other servers meanwhile, so {server} is back in service, unchanged");
    }
}
