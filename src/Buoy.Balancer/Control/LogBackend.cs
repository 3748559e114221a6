using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Balance;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Logging;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Control;

/// <summary>Balances log lines over the servers of a backend in <c>mode log</c>, by their health and weights.</summary>
internal sealed class LogBackend : ILogBackend
{
    private readonly BalancerState _state;
    private readonly ProxyConfig _proxy;
    private readonly ServerConfig[] _servers;
    private readonly int[] _weights;
    private readonly SampleScope _scope = new();
    private uint _turn;
    private int _current;

    public LogBackend(BalancerState state, string name)
    {
        _state = state;
        _proxy = state.Config.FindProxy(ProxySide.Backend, name)!;
        _servers = [.. _proxy.Servers];
        _weights = new int[_proxy.Servers.Count];
    }

    public IEnumerable<LogServer> Servers => _servers.Select(Describe);

    private LogServer Describe(ServerConfig server)
    {
        string name = $"{_proxy.Name}/{server.Name}";
        Func<IPEndPoint?>? locate = null;
        if (server.UnixPath is null)
        {
            locate = () =>
                _state.Servers.AddressOf(server.Index) is { } ip ? new(ip, _state.Servers[server.Index].Port) : null;
        }

        if (server.TakesDatagrams)
        {
            return new(locate is null ? $"unix@{server.UnixPath}" : name, null, locate);
        }

        var link = Loading.ServiceLines.LinkOf(server with { Source = server.Source ?? _proxy.Source });
        return new(name, Locate: null, Ring: new RingConfig
        {
            Name = name, Size = server.LogBuffer ?? 1 << 20, MaxLength = SessionLine.MaxLength,
            ConnectTimeout = _proxy.Timeouts.Connect, ServerTimeout = _proxy.Timeouts.Server,
            Servers = [new(link, server.CountsOctets) { Locate = locate }],
        });
    }

    public int Choose(ReadOnlySpan<byte> line)
    {
        lock (_weights)
        {
            int total = Weigh(backups: false);
            if (total <= 0)
            {
                total = Weigh(backups: true);
            }

            if (total == 0)
            {
                return -1;
            }

            if (_proxy.Balance.Algorithm == "sticky")
            {
                while (_weights[_current] == 0)
                {
                    _current = (_current + 1) % _servers.Length;
                }

                return _current;
            }

            long point = _proxy.Balance.Algorithm == "random"
                ? Random.Shared.NextInt64(total)
                : (Hash(line) ?? _turn++) % total;
            int chosen = 0;
            while (point >= _weights[chosen])
            {
                point -= _weights[chosen];
                chosen++;
            }

            return chosen;
        }
    }

    private int Weigh(bool backups)
    {
        int total = 0;
        for (int i = 0; i < _servers.Length; i++)
        {
            ref var slot = ref _state.Servers[_servers[i].Index];
            bool takes = slot is { Eligible: not 0, Family: not 0 } && _servers[i].Backup == backups
                && (!backups || _proxy.AllBackups || total == 0);
            _weights[i] = takes ? slot.Weight : 0;
            total += _weights[i];
        }

        return total;
    }

    private uint? Hash(ReadOnlySpan<byte> line)
    {
        var sample = default(Sample);
        _scope.Temporary.Reset();
        if (_proxy.Balance.LogKey is not { } key || !sample.SetCopy(_scope, line))
        {
            return null;
        }

        if (key.Convert(_scope, ref sample) && SampleCasts.Apply(_scope, ref sample, SampleType.Str))
        {
            return Hashes.Of(_proxy.HashType, sample.Bytes);
        }

        return null;
    }
}
