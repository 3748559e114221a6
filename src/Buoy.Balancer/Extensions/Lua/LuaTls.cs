using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine;
using Buoy.Balancer.Engine.Tls;
using Buoy.Tls;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>
/// The TLS of scripts' sockets. As in HAProxy, <c>httpclient</c> verifies and <c>connect_ssl</c> does not.
/// </summary>
internal sealed class LuaTls
{
    [ThreadStatic]
    private static TlsShard? _buffers;

    private readonly Lazy<TlsClientContext> _unverified = new(static () => new()), _verified;

    public LuaTls(BalancerConfig config)
    {
        var settings = config.Global.Kept;
        _verified = settings.GetValueOrDefault("httpclient.ssl.verify") == "none" ? _unverified
            : new(() => Trusting(settings.GetValueOrDefault("httpclient.ssl.ca-file", PemFiles.SystemAuthorities)));
        if (config.Global.Chroot is not null && TlsLibrary.Problem is null)
        {
            // Neither OpenSSL nor the authorities can be read later.
            _ = _verified.Value;
        }
    }

    /// <summary>What makes a connection's channel.</summary>
    /// <param name="host">The name that the server must have; null = it is not verified.</param>
    public Func<IUnderlyingSocket, IChannel?> For(string? host)
    {
        var context = TlsLibrary.Problem is { } problem ? throw new LuaFaultException(problem)
            : (host is null ? _unverified : _verified).Value;
        string? serverName = IPAddress.TryParse(host, out _) ? null : host;
        var buffers = _buffers ??= new();
        return below =>
            new TlsChannel(TlsConnection.Connect(context, buffers, serverName, host, default, null), buffers, below);
    }

    /// <summary>Without any authority, each handshake fails.</summary>
    private static TlsClientContext Trusting(string file)
    {
        var context = new TlsClientContext();
        context.Verify();
        using var store = new TrustStore(PemFiles.Read(file, out _));
        context.Trust(store);
        return context;
    }
}
