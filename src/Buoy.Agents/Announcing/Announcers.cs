using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Network;
using Buoy.Network.Announcing;
using Buoy.Network.Floating;
using Buoy.Network.GuardHost;

namespace Buoy.Agents.Announcing;

/// <summary>The announcers and tunnels of a node's floating IPs, and whether it could announce each.</summary>
/// <param name="tell">This node could not announce a resource's address, for this reason; null: it could again.</param>
internal sealed class Announcers(
    EventLoop loop, AgentExecutorOptions options, AddressNode node, Action<string, string?> tell) : IDisposable
{
    /// <summary>What each host's kernel was made with.</summary>
    private readonly Dictionary<string, AnnounceTerms> _terms = [];
    private readonly Dictionary<string, string> _obstacles = [], _unplaced = [];
    private BgpSessions? _sessions;
    private bool _disposed;

    /// <summary>A configuration that was written for Pacemaker in a cloud says so only by its agents.</summary>
    public AnnounceTerms TermsOf(string id, IpAddressParameters p) => p.Announce with
    {
        Kind = p.Announce.Kind
            ?? (node.Plans.GetValueOrDefault(id).HasCloudAgent ? AnnounceKind.Agent : AnnounceKind.Arp),
    };

    /// <summary>The address as it must be on its interface.</summary>
    public static AddressInfo Fit(AddressInfo address, AnnounceTerms terms)
    {
        if (address.Address.AddressFamily == AddressFamily.InterNetwork)
        {
            return terms.Kind == AnnounceKind.Route && BgpSessions.HasFrr ? RouteAnnouncer.ForFrr(address) : address;
        }

        // Else IPv6 may choose it as the source of the tunnel, or of the BGP session.
        return terms.IsBeyondSegment || terms.UsesTunnel == true ? address with { PreferredLifetime = 0 } : address;
    }

    /// <summary>Whether a resource's kernel was made with these terms. Being cloned needs no new one.</summary>
    public bool Has(string id, AnnounceTerms terms) =>
        _terms.TryGetValue(id, out var made) && made == terms with { IsShared = made.IsShared };

    /// <param name="problem">Why the address has no interface on this node; null: it has one.</param>
    public void NotePlace(string id, string? problem)
    {
        if (problem is null ? _unplaced.Remove(id) : _unplaced.TryAdd(id, problem))
        {
            loop.Post(LookAtAnnouncers);
        }
    }

    public void Forget(string id)
    {
        _ = _terms.Remove(id) | _unplaced.Remove(id);
        loop.Post(LookAtAnnouncers);
    }

    public void Dispose()
    {
        _disposed = true;
        _sessions?.Dispose();
    }

    public AddressKernelOptions WithAnnouncer(AddressKernelOptions kernel, AnnounceTerms terms)
    {
        var (id, address) = (kernel.Resource, kernel.Address.Address);
        _terms[id] = terms;
        loop.Post(LookAtAnnouncers);
        return kernel with
        {
            Kind = terms.Kind!.Value,
            AnnouncerPort = terms.Port,
            Tunnel = HasTunnel(terms) && kernel.Rules is not null ? new Tunnel(kernel.Stack, id, address) : null,
            Announcer = terms.Kind switch
            {
                AnnounceKind.Route => new RouteAnnouncer(kernel.Stack, address, kernel.Link.Index,
                    () => _sessions?.ProblemOf(address.AddressFamily) is null),
                AnnounceKind.Command =>
                    new CommandAnnouncer(loop, options, id, terms.Command!, address, LookAtAnnouncers),
                AnnounceKind.Probe =>
                    new ProbeAnnouncer(loop, address.AddressFamily, terms.Port!.Value, LookAtAnnouncers),
                _ => null,
            },
        };
    }

    private static bool HasTunnel(AnnounceTerms terms) => terms.UsesTunnel ?? terms.IsBeyondSegment;

    private IEnumerable<IPAddress> Routes() => node.Hosts
        .Where(static h => h.Kernel?.Announcer is RouteAnnouncer { IsWritten: true })
        .Select(static h => h.Kernel!.Address).Distinct();

    private void LookAtAnnouncers()
    {
        if (_disposed)
        {
            return;
        }

        if (node.Hosts.Any(static h => h.Kernel?.Announcer is RouteAnnouncer))
        {
            (_sessions ??= new BgpSessions(loop, options, Routes, () => loop.Post(LookAtAnnouncers))).Begin();
        }
        else
        {
            _sessions?.Dispose();
        }

        foreach (string id in _terms.Keys.Union(_obstacles.Keys).Union(_unplaced.Keys).ToList())
        {
            string? obstacle = _unplaced.GetValueOrDefault(id) ?? node.Find(id)?.Kernel?.Announcer switch
            {
                RouteAnnouncer => _sessions!.ProblemOf(node.Find(id)!.Kernel!.Address),
                CommandAnnouncer command => command.Obstacle,
                _ => null,
            };
            if (obstacle != _obstacles.GetValueOrDefault(id))
            {
                _ = _obstacles.Remove(id);
                _ = obstacle is not null && _obstacles.TryAdd(id, obstacle);
                tell(id, obstacle);
            }
        }

        node.Turn();
    }

    /// <summary>A killed daemon's route draws packets to a node that may not have the address any more.</summary>
    public static void EndLeft(NetworkStack stack)
    {
        foreach (var address in RouteAnnouncer.Written(stack).Where(a => stack.View.Find(a).Count == 0))
        {
            RouteAnnouncer.Remove(stack, address);
        }
    }

    /// <summary>The address is not here, and no host of this daemon has route or tunnel.</summary>
    public void End(NetworkStack stack, string id, IpAddressParameters p)
    {
        if (p.Announce.Kind == AnnounceKind.Route)
        {
            RouteAnnouncer.Remove(stack, p.Address);
        }

        if (HasTunnel(TermsOf(id, p)))
        {
            Tunnel.Remove(stack, id);
        }
    }
}
