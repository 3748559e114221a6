using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Linux;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// Carries the results of failed checks from one process to the next on the same node, so that a reload sends no client
/// to a dead server (design/pair.md, "Failed servers"). Control thread only.
/// </summary>
internal sealed class FailedServers(ControlPlane plane)
{
    /// <summary>The limit for each backend. Thousands of TLS checks at once would run into their own timeout.</summary>
    private const int MaxEarlyChecks = 16;

    private static readonly OperationalState[] FailedStates = [OperationalState.Stopped, OperationalState.Stopping];

    private readonly HashSet<ProxyRuntime> _resolved = [];
    private HashSet<string> _inherited = [];

    /// <summary>
    /// Describes the failed servers for the next process, one line "STATE BACKEND ADDRESS PORT" for each.
    /// </summary>
    public byte[] Describe() => ByteText.Bytes(string.Join('\n', plane.Proxies.SelectMany(LinesOf)));

    /// <summary>Keeps what the previous process has described.</summary>
    public void Take(ReadOnlySpan<byte> description) =>
        _inherited = [.. ByteText.Of(description).Split('\n', StringSplitOptions.RemoveEmptyEntries)];

    /// <summary>Applies what the previous process has said itself, where no daemon asks it.</summary>
    public static void Inherit(ControlPlane plane)
    {
        if (plane.State.FailedServers.Length == 0)
        {
            return;
        }

        var failed = new FailedServers(plane);
        failed.Take(plane.State.FailedServers);
        plane.Operations.Resolved += failed.OnResolved;
        failed.ApplyToAll();
    }

    public void ApplyToAll()
    {
        foreach (var backend in plane.Proxies)
        {
            ApplyTo(backend);
        }

        plane.Flush();
    }

    /// <summary>
    /// One DNS response can fill thousands of server slots, so their backend is processed only once, after the whole
    /// response.
    /// </summary>
    public void OnResolved(ServerRuntime server)
    {
        var backend = server.Backend;
        if (_inherited.Count == 0 || !_resolved.Add(backend))
        {
            return;
        }

        plane.Post(() =>
        {
            _resolved.Remove(backend);
            ApplyTo(backend);
            plane.Flush();
        });
    }

    /// <summary>
    /// Marks the inherited failed servers. It never takes down a backend's last server, which may have been repaired
    /// meanwhile.
    /// </summary>
    private void ApplyTo(ProxyRuntime backend)
    {
        if (_inherited.Count == 0)
        {
            return;
        }

        foreach (var state in FailedStates)
        {
            var failed = backend.Servers.FindAll(s => MayInherit(s) && _inherited.Contains(LineOf(s, state)));
            if (backend.Servers.Except(failed).Any(static other => other.Counts))
            {
                failed.ForEach(s => plane.Operations.BeginFailed(s, state, EventLoop.Now));
            }
        }

        // First checks are spread over an interval, so the servers that are up might fail theirs before the failed
        // servers have been checked at all. Check the failed ones early.
        foreach (var server in backend.Servers.Where(AwaitsFirstPass).Take(MaxEarlyChecks))
        {
            plane.CheckNow(server);
        }
    }

    private static IEnumerable<string> LinesOf(ProxyRuntime backend)
    {
        if (backend.Servers.TrueForAll(IsDown))
        {
            return [];
        }

        // Servers with the same address can have different checks. The next process could not distinguish them.
        return from server in backend.Servers
               where server is { CheckEnabled: true, Health.InMaintenance: false }
               group server by EndpointOf(server) into same
               let state = same.First().Health.State
               where FailedStates.Contains(state) && same.All(s => s.Health.State == state)
               select LineOf(same.First(), state);
    }

    private static bool IsDown(ServerRuntime s) =>
        s.Health is { State: OperationalState.Stopped, InMaintenance: false };

    private static bool AwaitsFirstPass(ServerRuntime s) =>
        s is { CheckEnabled: true, WasChecked: false, Health.InMaintenance: false }
        && FailedStates.Contains(s.Health.State);

    /// <summary>
    /// Whether nothing else has decided the server's state: no check, no state file and no <c>init-state</c>.
    /// </summary>
    private static bool MayInherit(ServerRuntime s) => s is
    {
        CheckEnabled: true, WasChecked: false, Config.InitialState: null,
        Health.State: OperationalState.Running or OperationalState.Starting,
    };

    /// <summary>The line has no server name, because DNS may give the address to another slot of a template.</summary>
    private static string LineOf(ServerRuntime s, OperationalState state) =>
        $"{(int)state} {s.Backend.Config.Name} {EndpointOf(s)}";

    private static string EndpointOf(ServerRuntime s) => s.Config.UnixPath ?? $"{s.Address} {s.Port}";
}
