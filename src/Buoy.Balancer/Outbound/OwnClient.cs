using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.State;
using Buoy.Linux;
using Buoy.Tls;

namespace Buoy.Balancer.Outbound;

/// <summary>Asks authorities as the <c>httpclient.…</c> settings say, on the control thread.</summary>
internal sealed class OwnClient(EventLoop loop, BalancerState state) : IDisposable
{
    private TlsClientContext? _trust;

    /// <summary>Reads whom TLS believes: the machine's authorities, unless said. A chroot hides them.</summary>
    public TlsClientContext Prepare()
    {
        if (_trust is not null)
        {
            return _trust;
        }

        _trust = new TlsClientContext();
        if (Setting("ssl.verify") != "none")
        {
            string file = Setting("ssl.ca-file") is { Length: > 0 } named ? named : PemFiles.SystemAuthorities;
            foreach (byte[] text in state.Config.Certificates.Authorities(file))
            {
                _trust.Trust(text);
            }

            _trust.Verify();
        }

        return _trust;
    }

    /// <summary><paramref name="done"/> gets the answer in a later turn, or null and the reason.</summary>
    public HttpCall Ask(HttpQuestion question, Action<HttpAnswer?, string> done)
    {
        var call = new HttpCall(loop, Prepare(), question, done);
        Find((question.Proxy ?? question.Url).IdnHost, address => loop.Post(() => call.Connect(address)));
        return call;
    }

    /// <inheritdoc/>
    public void Dispose() => _trust?.Dispose();

    /// <summary>A resolvers section works in a chroot too; the system's library needs its files.</summary>
    private void Find(string host, Action<IPAddress?> found)
    {
        string section = Setting("resolvers.id") ?? "default";
        if (IPAddress.TryParse(host, out var address))
        {
            found(address);
        }
        else if (state.Resolve is { } resolve && state.Config.Resolvers.Any(r => r.Name == section))
        {
            resolve(section, host, Setting("resolvers.prefer") != "ipv6", found);
        }
        else
        {
            ThreadPool.UnsafeQueueUserWorkItem(_ => found(OfSystem(host)), null);
        }
    }

    private static IPAddress? OfSystem(string host)
    {
        try
        {
            return Dns.GetHostAddresses(host).FirstOrDefault();
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            return null;
        }
    }

    private string? Setting(string name) => state.Config.Global.Kept.GetValueOrDefault("httpclient." + name);
}
