using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Network;
using Buoy.Network.Announcing;
using Buoy.Network.Floating;
using Buoy.Network.GuardHost;

namespace Buoy.Agents.Announcing;

/// <summary>
/// Manages the announcers and tunnels of a node's floating IPs, and tracks whether the node could announce each.
/// </summary>
/// <param name="report">
/// Called with the reason why this node could not announce a resource's address, or with null when it can again.
/// </param>
internal sealed class Announcers(
    EventLoop loop, AgentExecutorOptions options, AddressNode node, Action<string, string?> report) : IDisposable
{
    /// <summary>The settings with which each resource's <see cref="LinuxAddressKernel"/> was created.</summary>
    private readonly Dictionary<string, AnnounceSettings> _settings = [];
    private readonly Dictionary<string, string> _obstacles = [], _unplaced = [];
    private BgpSessions? _sessions;
    private bool _disposed;

    /// <summary>
    /// Returns the settings with the default kind filled in. A configuration that was written for Pacemaker in a cloud
    /// can be recognised only by its cloud agents.
    /// </summary>
    public AnnounceSettings SettingsOf(string id, IpAddressParameters p) => p.Announce with
    {
        Kind = p.Announce.Kind
            ?? (node.Plans.GetValueOrDefault(id).HasCloudAgent ? AnnounceKind.Agent : AnnounceKind.Arp),
    };

    /// <summary>Returns the address with the attributes that it needs on its interface for these settings.</summary>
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

        // Otherwise IPv6 may choose it as the source address of the tunnel, or of the BGP session.
        if (settings.IsBeyondSegment || settings.UsesTunnel == true)
        {
            return address with { PreferredLifetime = 0 };
        }

        return address;
    }

    /// <summary>
    /// Whether a resource's <see cref="LinuxAddressKernel"/> was created with these settings. A difference only in
    /// being cloned does not require a new one.
    /// </summary>
    public bool Has(string id, AnnounceSettings settings) =>
        _settings.TryGetValue(id, out var made) && made == settings with { IsShared = made.IsShared };

    /// <param name="problem">Why the address has no interface on this node, or null if it has one.</param>
    public void NotePlace(string id, string? problem)
    {
        bool hasChanged = problem is null ? _unplaced.Remove(id) : _unplaced.TryAdd(id, problem);
        if (hasChanged)
        {
            loop.Post(CheckAnnouncers);
        }
    }

    public void Forget(string id)
    {
        _ = _settings.Remove(id);
        _ = _unplaced.Remove(id);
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
            _sessions ??= new BgpSessions(loop, options, Routes, () => loop.Post(CheckAnnouncers));
            _sessions.Begin();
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
                if (obstacle is not null)
                {
                    _obstacles[id] = obstacle;
                }

                report(id, obstacle);
            }
        }

        node.Turn();
    }

    /// <summary>
    /// Removes the routes that a killed daemon left for addresses that are no longer here. They would still attract
    /// packets to this node.
    /// </summary>
    public static void EndLeft(NetworkStack stack)
    {
        foreach (var address in RouteAnnouncer.Written(stack).Where(a => stack.View.Find(a).Count == 0))
        {
            RouteAnnouncer.Remove(stack, address);
        }
    }

    /// <summary>
    /// Removes an address's route and tunnel. Called when the address is not on this node and no
    /// <see cref="AddressHost"/> owns them.
    /// </summary>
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
