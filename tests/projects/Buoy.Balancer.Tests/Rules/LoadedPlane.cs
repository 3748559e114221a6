using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine;
using Buoy.Balancer.Engine.Tls;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Logging;
using Buoy.Balancer.State;
using Buoy.Balancer.Tests.Engine;

namespace Buoy.Balancer.Tests.Rules;

/// <summary>A data plane and its logs, on a configuration in which @BIND@ is its address.</summary>
internal sealed class LoadedPlane : IDisposable
{
    private readonly DataPlane _plane;
    private readonly Counters _counters;
    private readonly ServerTable _table;

    public LoadedPlane(
        string file, string text, Func<BalancerConfig, BalancerConfig>? change = null, int shards = 1)
    {
        File.WriteAllText(file, text.Replace("@BIND@", $"127.0.0.1:{Port}") + "\n");
        var result = ConfigurationLoader.Load([file]);
        Assert.True(result.Config is not null, string.Join('\n', result.Diagnostics.Select(static d => d.Text)));
        Config = change?.Invoke(result.Config) ?? result.Config;
        _table = new ServerTable(Config.Servers.Count);
        foreach (var s in Config.Servers)
        {
            _table.SetAddress(s.Index, s.Address!, s.Port);
            _table[s.Index].Weight = _table[s.Index].Eligible = 1;
        }

        Logs = new LogSink(Config, new LogIdentity("t", null, 1));
        Assert.Empty(Logs.Open());
        Logs.Start();
        _counters = new Counters(shards, Config.Proxies.Count, Config.Servers.Count, Config.Binds.Count);
        Traffic = new(Config, shards);
        var state = new BalancerState(Config, _counters, _table, shards) { Traffic = Traffic };
        _plane = new DataPlane(state, Logs, null, TlsChannels.For(Config));
        Assert.Empty(_plane.Bind());
        _plane.Start();
    }

    public int Port { get; } = Harness.FreePort();

    public BalancerConfig Config { get; }

    public TrafficTallies Traffic { get; }

    public LogSink Logs { get; }

    /// <summary>Bytes that the shards' threads have taken from the managed heap.</summary>
    public long Allocated() => OnEachShard(GC.GetAllocatedBytesForCurrentThread).Sum();

    public long[] OnEachShard(Func<long> read)
    {
        long[] values = new long[_counters.Shards];
        int begun = -1, done = 0;
        _plane.RunOnEachShard(() =>
        {
            values[Interlocked.Increment(ref begun)] = read();
            Interlocked.Increment(ref done);
        });
        Assert.True(SpinWait.SpinUntil(() => Volatile.Read(ref done) == values.Length, 30_000));
        return values;
    }

    public string Exchange(string request)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, 0) { ReceiveTimeout = 30_000 };
        socket.Connect(IPAddress.Loopback, Port);
        socket.Send(Language.ByteText.Bytes(request));
        return Harness.ReadToEnd(socket);
    }

    public void Dispose()
    {
        _plane.Dispose();
        Logs.Dispose();
        _counters.Dispose();
        _table.Dispose();
    }
}
