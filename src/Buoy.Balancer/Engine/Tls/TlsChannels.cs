using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Io;
using Buoy.Tls;

namespace Buoy.Balancer.Engine.Tls;

/// <summary>
/// Creates the TLS channels of a data plane. If no configuration line has <c>ssl</c>, there is no instance and OpenSSL
/// is not loaded.
/// </summary>
/// <param name="keepsHellos">Whether ClientHello messages are kept for rules and logs.</param>
internal sealed class TlsChannels(bool keepsHellos = false) : IChannelFactory, IDisposable
{
    private readonly ThreadLocal<TlsShard> _shards = new(static () => new TlsShard(), trackAllValues: true);
    private readonly ThreadLocal<Stack<TlsChannel>> _closed = new(static () => new());
    private readonly ServerTlsSessions _sessions = new();

    /// <summary>Returns the factory for a configuration, or null if it uses no TLS.</summary>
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
            var trays = _shards.Value!;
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

    /// <summary>This is a separate method so that a connection without TLS does not allocate the closure.</summary>
    private TlsChannel Connect(
        ServerConfig server, TlsClientContext context, IUnderlyingSocket below, string? name, bool isRetry)
    {
        var tls = server.Tls;
        var trays = _shards.Value!;
        var key = new ServerTlsSessions.Key(server.Index, name, context);
        using var earlier = tls.NoReuse || isRetry ? null : _sessions.Find(key);
        var connection = TlsConnection.Connect(context, trays, name, name ?? tls.VerifyName, tls.TrafficWire, earlier);
        return new TlsChannel(connection, trays, below)
        {
            Leave = tls.NoReuse ? null : session => _sessions.Keep(key, session),
            Rejected = earlier is null ? null : () => _sessions.Remove(key),
        };
    }

    /// <summary>Call only after the shards have stopped.</summary>
    public void Dispose()
    {
        foreach (var trays in _shards.Values)
        {
            trays.Dispose();
        }

        _shards.Dispose();
        _closed.Dispose();
        _sessions.Dispose();
    }
}
