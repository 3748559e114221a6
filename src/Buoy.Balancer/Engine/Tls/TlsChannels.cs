using Buoy.Balancer.Configuration;
using Buoy.Tls;

namespace Buoy.Balancer.Engine.Tls;

/// <summary>The TLS of a data plane. There is none, and OpenSSL is not loaded, where no line says <c>ssl</c>.</summary>
/// <param name="keepsHellos">Clients' first messages are kept for rules and logs.</param>
internal sealed class TlsChannels(bool keepsHellos = false) : IChannels, IDisposable
{
    private readonly ThreadLocal<OfShard> _shards = new(static () => new OfShard(), trackAllValues: true);

    /// <summary>What one thread has.</summary>
    private sealed class OfShard
    {
        public TlsShard Trays { get; } = new();

        /// <summary>
        /// What the last connection to each server left, by the name that was asked for. A session stands for the
        /// certificates that were shown and trusted then, so it is resumed only with the same context.
        /// </summary>
        public Dictionary<(int Server, string? Name, TlsClientContext Context), TlsSession> Sessions { get; } = [];
    }

    /// <summary>What the lines of a configuration need; null = all connections are plain ones.</summary>
    public static TlsChannels? For(BalancerConfig config) =>
        config.Binds.Any(static b => b.Tls?.Entrance is not null) || config.Servers.Any(static s => s.Tls.IsOn)
        ? new TlsChannels(config.Global.Tuning.CapturedHello > 0) : null;

    /// <inheritdoc/>
    public IChannel? Accept(BindConfig bind, ISocketBelow below, ReadOnlySpan<byte> first)
    {
        if (bind.Tls?.Entrance is not { } entrance)
        {
            return null;
        }

        var trays = _shards.Value!.Trays;
        var channel = new TlsChannel(entrance.Open(trays), trays, below) { KeepsHello = keepsHellos };
        channel.Begin(first);
        return channel;
    }

    /// <inheritdoc/>
    public IChannel? Connect(ServerConfig server, ISocketBelow below, string? name)
    {
        if (server.Tls is not { IsOn: true, Context: { } context } tls)
        {
            return null;
        }

        var shard = _shards.Value!;
        var key = (server.Index, name, context);
        _ = shard.Sessions.TryGetValue(key, out var earlier);
        var connection = TlsConnection.Connect(
            context, shard.Trays, name, name ?? tls.VerifyName, tls.TrafficWire, tls.NoReuse ? null : earlier);
        return new TlsChannel(connection, shard.Trays, below)
        {
            Leave = tls.NoReuse ? null : session => Keep(shard, key, session),
        };
    }

    /// <summary>The shards have ended.</summary>
    public void Dispose()
    {
        foreach (var shard in _shards.Values)
        {
            shard.Trays.Dispose();
            Forget(shard);
        }

        _shards.Dispose();
    }

    private static void Keep(OfShard shard, (int, string?, TlsClientContext) key, TlsSession session)
    {
        const int Most = 1000;
        if (shard.Sessions.Count >= Most)
        {
            // Names are the clients': there may be any number.
            Forget(shard);
        }

        if (shard.Sessions.Remove(key, out var before))
        {
            before.Dispose();
        }

        shard.Sessions[key] = session;
    }

    private static void Forget(OfShard shard)
    {
        foreach (var session in shard.Sessions.Values)
        {
            session.Dispose();
        }

        shard.Sessions.Clear();
    }
}
