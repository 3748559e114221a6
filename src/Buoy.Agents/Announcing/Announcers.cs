using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Network;
using Buoy.Network.Announcing;
using Buoy.Network.Floating;
using Buoy.Network.GuardHost;

namespace Buoy.Agents.Announcing;

/// <summary>The announcers and tunnels of a node's floating IPs, and whether it could announce each.</summary>
/// <param name="report">
/// This node could not announce a resource's address, for this reason; null: it could again.
/// </param>
internal sealed class Announcers(
    EventLoop loop, AgentExecutorOptions options, AddressNode node, Action<string, string?> report) : IDisposable
{
    /// <summary>What each host's kernel was made with.</summary>
    private readonly Dictionary<string, AnnounceSettings> _settings = [];
    private readonly Dictionary<string, string> _obstacles = [], _unplaced = [];
    private BgpSessions? _sessions;
    private bool _disposed;

    /// <summary>A configuration that was written for Pacemaker in a cloud says so only by its agents.</summary>
    public AnnounceSettings SettingsOf(string id, IpAddressParameters p) => p.Announce with
    {
        Kind = p.Announce.Kind
            ?? (node.Plans.GetValueOrDefault(id).HasCloudAgent ? AnnounceKind.Agent : AnnounceKind.Arp),
    };

    /// <summary>The address as it must be on its interface.</summary>
    public static AddressInfo Fit(AddressInfo address, AnnounceSettings settings)
    {
        if (address.Address.AddressFamily == AddressFamily.InterNetwork)
        {
            if (settings.Kind == AnnounceKind.Route && BgpSessions.HasFrr)
            {
                return RouteAnnouncer.ForFrr(address);
            }

            return address;
        }

        // Else IPv6 may choose it as the source of the tunnel, or of the BGP session.
        if (settings.IsBeyondSegment || settings.UsesTunnel == true)
        {
            return address with { PreferredLifetime = 0 };
        }

        return address;
    }

    /// <summary>Whether a resource's kernel was made with these terms. Being cloned needs no new one.</summary>
    public bool Has(string id, AnnounceSettings settings) =>
        _settings.TryGetValue(id, out var made) && made == settings with { IsShared = made.IsShared };

    /// <param name="problem">Why the address has no interface on this node; null: it has one.</param>
    public void NotePlace(string id, string? problem)
    {
        if (problem is null ? _unplaced.Remove(id) : _unplaced.TryAdd(id, problem))
        {
            loop.Post(CheckAnnouncers);
        }
    }

    public void Forget(string id)
    {
        _ = _settings.Remove(id) | _unplaced.Remove(id);
        loop.Post(CheckAnnouncers);
    }

    public void Dispose()
    {
        _disposed = true;
        _sessions?.Dispose();
    }

    public AddressKernelOptions WithAnnouncer(AddressKernelOptions kernel, AnnounceSettings settings)
    {
        var id = kernel.Resource;
        var address = kernel.Address.Address;
        _settings[id] = settings;
        loop.Post(CheckAnnouncers);
        return kernel with
        {
            Kind = settings.Kind!.Value,
            AnnouncerPort = settings.Port,
            Tunnel = HasTunnel(settings) && kernel.Rules is not null ? new Tunnel(kernel.Stack, id, address) : null,
            Announcer = settings.Kind switch
            {
                AnnounceKind.Route => new RouteAnnouncer(kernel.Stack, address, kernel.Link.Index,
                    () => _sessions?.ProblemOf(address.AddressFamily) is null),
                AnnounceKind.Command =>
                    new CommandAnnouncer(loop, options, id, settings.Command!, address, CheckAnnouncers),
                AnnounceKind.Probe =>
                    new ProbeAnnouncer(loop, address.AddressFamily, settings.Port!.Value, CheckAnnouncers),
                _ => null,
            },
        };
    }

    private static bool HasTunnel(AnnounceSettings settings) => settings.UsesTunnel ?? settings.IsBeyondSegment;

    private IEnumerable<IPAddress> Routes() => node.Hosts
        .Where(static h => h.Kernel?.Announcer is RouteAnnouncer { IsWritten: true })
        .Select(static h => h.Kernel!.Address).Distinct();

    private void CheckAnnouncers()
    {
        if (_disposed)
        {
            return;
        }

        if (node.Hosts.Any(static h => h.Kernel?.Announcer is RouteAnnouncer))
        {
            (_sessions ??= new BgpSessions(loop, options, Routes, () => loop.Post(CheckAnnouncers))).Begin();
        }
        else
        {
            _sessions?.Dispose();
        }

        foreach (string id in _settings.Keys.Union(_obstacles.Keys).Union(_unplaced.Keys).ToList())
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
                report(id, obstacle);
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

        if (HasTunnel(SettingsOf(id, p)))
        {
            Tunnel.Remove(stack, id);
        }
    }
}
