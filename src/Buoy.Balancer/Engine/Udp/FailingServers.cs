using Buoy.Balancer.Engine.Extensions;

namespace Buoy.Balancer.Engine.Udp;

/// <summary>
/// The servers that one shard skips because they refuse datagrams or respond to none. Datagrams are not retransmitted,
/// so each one sent to such a server would be lost until the health checks notice, or forever without <c>check</c>.
/// </summary>
internal sealed unsafe class FailingServers(ShardServices shard, int proxy)
{
    private const int PauseMs = 10_000;

    /// <summary>A server may ignore a malformed request, so a single missing response means little.</summary>
    private const int MaxUnanswered = 3;

    private readonly Dictionary<int, Failure> _failures = [];
    private readonly List<int> _others = [];
    private uint _turn;

    public void OnResponse(int server)
    {
        if (_failures.Count > 0)
        {
            _ = _failures.Remove(server);
        }
    }

    public void OnRefusal(int server) => _failures[server] = Of(server) with { Until = shard.Now + PauseMs };

    public void OnSilence(int server)
    {
        var failure = Of(server);
        int unanswered = Math.Min(failure.Unanswered + 1, MaxUnanswered);
        _failures[server] = failure with
        {
            Unanswered = unanswered, Until = unanswered == MaxUnanswered ? shard.Now + PauseMs : failure.Until,
        };
    }

    /// <summary>
    /// Returns the server that the algorithm has picked, or another one if the picked one is failing and the other is
    /// not.
    /// </summary>
    public int Replace(int picked, uint? hash)
    {
        if (_failures.Count == 0 || picked < 0)
        {
            return picked;
        }

        int server = picked;
        if (IsPaused(picked) && (FindOthers(backups: false) || FindOthers(backups: true)))
        {
            server = _others[(int)((hash ?? _turn++) % _others.Count)];
        }

        if (Of(server).Unanswered == MaxUnanswered)
        {
            // A silent server is only detected at the timeout, so it is paused again at once, and only this flow tries
            // it.
            OnSilence(server);
        }

        return server;
    }

    private bool IsPaused(int server) => shard.Now < Of(server).Until;

    private bool FindOthers(bool backups)
    {
        var context = shard.Context;
        var backend = shard.Context.Config.Proxies[proxy];
        _others.Clear();
        for (int i = 0; i < backend.Servers.Count && (!backups || backend.AllBackups || _others.Count == 0); i++)
        {
            int server = backend.Servers[i].Index;
            ref var slot = ref context.Servers[server];
            bool isBackup = slot.Backup != 0;
            if (slot is not { Eligible: 1, Family: not 0, Weight: > 0 } || isBackup != backups || IsPaused(server))
            {
                continue;
            }

            var max = context.Plane.Limit(server);
            if (max <= 0 || context.Plane.Connections(server) < max)
            {
                _others.Add(server);
            }
        }

        return _others.Count > 0;
    }

    /// <summary>Returns the server's failure record. A server with a new address starts with an empty one.</summary>
    private Failure Of(int server)
    {
        int epoch = shard.Context.Servers[server].Epoch;
        if (_failures.TryGetValue(server, out var failure) && failure.Epoch == epoch)
        {
            return failure;
        }

        return new(epoch, 0, 0);
    }

    private readonly record struct Failure(int Epoch, int Unanswered, long Until);
}
