using System.Text;
using Buoy.Agents;
using Buoy.Features.Floor;
using Buoy.Replication;

namespace Buoy.Features.Apply.Sharing;

/// <summary>Runs the <see cref="HoldKeeper"/> in the daemon, and stores the states of <c>buoy server</c>.</summary>
internal sealed class HeldServers
{
    /// <summary>A script's commands come in bursts, and each pass reads all servers' lines.</summary>
    private const int GatherMs = 20;

    private readonly ApplyServices _services;
    private readonly Func<List<BalancerSetup>> _setups;
    private readonly HoldKeeper _keeper;
    private bool _isDue;

    public HeldServers(ApplyServices services, Func<List<BalancerSetup>> setups)
    {
        _services = services;
        _setups = setups;
        _keeper = new HoldKeeper(services.Hub);
        services.Hub.Received += (_, frame) => services.Worker.Contain(() => OnReceived(frame));
    }

    /// <summary>The state of each server that is taken out, by BACKEND/SERVER.</summary>
    public Dictionary<string, string> States =>
        ServerStateOverride.OutIn(_services.Hub).ToDictionary(static s => s.Name, static s => s.State);

    public Dictionary<string, long> Stamps =>
        ServerStateOverride.OutIn(_services.Hub).ToDictionary(static s => s.Name, static s => s.Stamp);

    /// <summary>Calls back when the other nodes have it.</summary>
    public void Hold(string[] servers, string state, Action done)
    {
        foreach (string server in servers)
        {
            _services.Journal.Put(Encoding.UTF8.GetBytes(state), ServerStateOverride.KeyPart, server);
        }

        _services.Hub.Confirm(done);
    }

    /// <summary>Called once a second, and before each commit, whose reload forgets the commands.</summary>
    public void Follow()
    {
        var setups = _setups();
        var lines = setups.ToDictionary(
            static s => s.Name, s => _services.Context.Processes.GetValueOrDefault(s.Name)?.Inventory?.Servers);
        _keeper.Follow(lines, setups.Exists(_services.IsStarted), setups.Exists(s => AwaitsVerdict(s.Name)));
    }

    private bool AwaitsVerdict(string balancer) => _services.LogOf(balancer).AwaitsVerdict;

    private void OnReceived(Frame frame)
    {
        bool isVerdict = frame.Scope == ReplicaHub.ClusterScope
            && frame.Key.StartsWith(Journal.KeyOf(ClusterJournal.Judged), StringComparison.Ordinal);
        bool hasWork = _keeper.Note(frame) || isVerdict;
        if (!hasWork || _isDue)
        {
            return;
        }

        _isDue = true;
        _services.Loop.Schedule(GatherMs, () =>
        {
            _isDue = false;
            _services.Worker.Contain(Follow);
        });
    }
}
