using System.Net;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Balancer.Control;

/// <summary>
/// The servers whose names did not resolve when a cluster started this balancer. A thread asks the C library again
/// until each name has an address, and then ends. A server with <c>resolvers</c> is left to those.
/// </summary>
internal sealed class LateNames(ControlPlane plane) : IDisposable
{
    private const int FirstPauseMs = 500, MaxPauseMs = 5000;

    private readonly TaskCompletionSource _disposed = new();
    private readonly Lock _posting = new();

    /// <summary>Each waiting server, with the address that it has kept from the previous process.</summary>
    private readonly Dictionary<ServerRuntime, IPAddress?> _waiting = [];

    /// <summary>
    /// Describes each name that is still missing, unless its <c>init-addr</c> expects that. Control thread only.
    /// </summary>
    public IEnumerable<string> Missing =>
    [
        .. from server in _waiting.Keys
           where IsWaiting(server) && !server.Config.InitAddr.Contains("none")
           select $"{server.Config.Host} (server {server.FullName})",
        .. plane.State.Config.MissingNames.Select(static line => $"{line.Name} ({line.Place})"),
    ];

    /// <summary>
    /// Call it before the chroot. The thread keeps the real root, where the C library has its files and modules.
    /// </summary>
    public void Start()
    {
        var config = plane.State.Config;
        foreach (var server in config.UnresolvedServers.Select(plane.ServerAt))
        {
            _waiting[server] = server.Address;
        }

        Post(LogMissing);
        var servers = _waiting.Keys.Where(static s => s.Config.Resolvers is null && s.Service is null).ToList();
        if (servers.Count == 0)
        {
            return;
        }

        var hasRoot = new TaskCompletionSource<bool>();
        _ = Threads.Start("late-names", () =>
        {
            hasRoot.SetResult(config.Global.Chroot is null || Isolation.TryKeepRoot());
            Run(servers);
        });
        if (!hasRoot.Task.Result)
        {
            Post(() => plane.State.Console?.Invoke(Severity.Warning, "The kernel refuses unshare(CLONE_FS), so names "
                + "are looked up again with the files inside the chroot."));
        }
    }

    public void Dispose()
    {
        lock (_posting)
        {
            _disposed.TrySetResult();
        }
    }

    /// <summary>A command may have given the server another name or address, and its resolvers may find one.</summary>
    private bool IsWaiting(ServerRuntime server) => server.Fqdn == server.Config.Host
        && Equals(server.Address, _waiting[server])
        && server.Resolution is not { Status: Resolvers.ResolutionStatus.Valid };

    /// <summary>The start has printed this too, but before the log targets were open.</summary>
    private void LogMissing()
    {
        const int Warning = 4;
        foreach (var (server, kept) in _waiting)
        {
            string state = kept is null ? "is DOWN" : $"keeps the address {kept}";
            plane.Report(server.Backend.Config.Index, Warning,
                $"Server {server.FullName} {state}, because its name '{server.Config.Host}' does not resolve.");
        }
    }

    private void Run(List<ServerRuntime> servers)
    {
        int pauseMs = FirstPauseMs;
        while (servers.Count > 0 && !_disposed.Task.Wait(pauseMs))
        {
            pauseMs = Math.Min(2 * pauseMs, MaxPauseMs);
            try
            {
                var found = InitialAddresses.LookUpAll(servers.Select(static s => s.Config.Host));
                var resolved = servers.Select(s => (s, InitialAddresses.Preferred(found[s.Config.Host], s.Config)))
                    .Where(static pair => pair.Item2 is not null).ToDictionary();
                if (servers.RemoveAll(resolved.ContainsKey) > 0)
                {
                    Post(() => Take(resolved));
                }
            }
            catch (ThreadShortageException)
            {
                // The next round tries again.
            }
        }
    }

    private void Take(Dictionary<ServerRuntime, IPAddress?> resolved)
    {
        foreach (var (server, address) in resolved)
        {
            if (IsWaiting(server))
            {
                plane.Operations.GainAddress(server, address!, "libc", EventLoop.Now);
            }
            else if (server is { Address: { } given } && server.Health.Admin.HasFlag(AdminFlags.ResolutionMaintenance))
            {
                // An address from a command stays, but nothing else would end this maintenance.
                plane.Operations.GainAddress(server, given, "libc", EventLoop.Now);
            }

            _waiting.Remove(server);
        }

        plane.Flush();
    }

    private void Post(Action work)
    {
        lock (_posting)
        {
            if (!_disposed.Task.IsCompleted)
            {
                plane.Post(work);
            }
        }
    }
}
