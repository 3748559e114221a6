using Buoy.Balancer.Configuration;
using Buoy.Tls;

namespace Buoy.Balancer.Engine.Tls;

/// <summary>The TLS of a data plane. There is none, and OpenSSL is not loaded, where no line says <c>ssl</c>.</summary>
/// <param name="keepsHellos">Clients' first messages are kept for rules and logs.</param>
internal sealed class TlsChannels(bool keepsHellos = false) : IChannelFactory, IDisposable
{
    private readonly ThreadLocal<TlsShard> _trays = new(static () => new TlsShard(), trackAllValues: true);
    private readonly ThreadLocal<Stack<TlsChannel>> _closed = new(static () => new());
    private readonly ServerTlsSessions _sessions = new();

    /// <summary>What the lines of a configuration need; null = all connections are plain ones.</summary>
    public static TlsChannels? For(BalancerConfig config)
    {
        if (config.Binds.Any(static b => b.Tls?.Entrance is not null) || config.Servers.Any(static s => s.Tls.IsOn))
        {
            return new TlsChannels(config.Global.Tuning.CapturedHello > 0);
        }

        return null;
    }

    /// <inheritdoc/>
    public IChannel? Accept(BindConfig bind, IUnderlyingSocket below, ReadOnlySpan<byte> first)
    {
        if (bind.Tls?.Entrance is not { } entrance)
        {
            return null;
        }

        var closed = _closed.Value!;
        if (closed.TryPop(out var channel))
        {
            channel.Reopen(entrance, below);
        }
        else
        {
            var trays = _trays.Value!;
            channel = new TlsChannel(entrance.Open(trays), trays, below) { KeepsHello = keepsHellos, Pool = closed };
        }

        channel.Begin(first);
        return channel;
    }

    /// <inheritdoc/>
    public IChannel? Connect(ServerConfig server, IUnderlyingSocket below, string? name, bool isRetry = false)
    {
        if (server.Tls is not { IsOn: true, Context: { } context })
        {
            return null;
        }

        return Connect(server, context, below, name, isRetry);
    }

    /// <summary>A method of its own, or a connection without TLS would allocate the closure too.</summary>
    private TlsChannel Connect(
        ServerConfig server, TlsClientContext context, IUnderlyingSocket below, string? name, bool isRetry)
    {
        var tls = server.Tls;
        var trays = _trays.Value!;
        var key = new ServerTlsSessions.Key(server.Index, name, context);
        using var earlier = tls.NoReuse || isRetry ? null : _sessions.Find(key);
        var connection = TlsConnection.Connect(context, trays, name, name ?? tls.VerifyName, tls.TrafficWire, earlier);
        return new TlsChannel(connection, trays, below)
        {
            Leave = tls.NoReuse ? null : session => _sessions.Keep(key, session),
            Rejected = earlier is null ? null : () => _sessions.Remove(key),
        };
    }

    /// <summary>The shards have ended.</summary>
    public void Dispose()
    {
        foreach (var trays in _trays.Values)
        {
            trays.Dispose();
        }

        _trays.Dispose();
        _closed.Dispose();
        _sessions.Dispose();
    }
}
