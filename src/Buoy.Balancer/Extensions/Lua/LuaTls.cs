using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Tls;
using Buoy.Tls;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>
/// The TLS client contexts for the sockets of Lua scripts. As in HAProxy, <c>httpclient</c> verifies the server and
/// <c>connect_ssl</c> does not.
/// </summary>
internal sealed class LuaTls
{
    [ThreadStatic]
    private static TlsShard? _buffers;

    private readonly Lazy<TlsClientContext> _unverified = new(static () => new()), _verified;

    public LuaTls(BalancerConfig config)
    {
        var settings = config.Global.Kept;
        if (settings.GetValueOrDefault("httpclient.ssl.verify") == "none")
        {
            _verified = _unverified;
        }
        else
        {
            _verified = new(() =>
                Trusting(settings.GetValueOrDefault("httpclient.ssl.ca-file", PemFiles.SystemAuthorities)));
        }

        if (config.Global.Chroot is not null && TlsLibrary.Problem is null)
        {
            // Create the context at once: after the chroot, the CA file cannot be read.
            _ = _verified.Value;
        }
    }

    /// <summary>Returns a function that creates the TLS channel for a connection.</summary>
    /// <param name="host">The name that the server's certificate must have, or null to skip verification.</param>
    public Func<IUnderlyingSocket, IChannel?> For(string? host)
    {
        if (TlsLibrary.Problem is { } problem)
        {
            throw new LuaFaultException(problem);
        }

        var context = (host is null ? _unverified : _verified).Value;
        string? serverName = IPAddress.TryParse(host, out _) ? null : host;
        var buffers = _buffers ??= new();
        return below =>
            new TlsChannel(TlsConnection.Connect(context, buffers, serverName, host, default, null), buffers, below);
    }

    /// <summary>Creates a context that trusts the CAs in the file. If there are none, every handshake fails.</summary>
    private static TlsClientContext Trusting(string file)
    {
        var context = new TlsClientContext();
        context.Verify();
        using var store = new TrustStore(PemFiles.Read(file, out _));
        context.Trust(store);
        return context;
    }
}
