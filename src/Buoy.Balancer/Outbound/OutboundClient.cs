using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.RegularExpressions;
using Buoy.Balancer.State;
using Buoy.Linux;
using Buoy.Tls;

namespace Buoy.Balancer.Outbound;

/// <summary>
/// The balancer's own HTTP requests (ACME, OCSP), under the <c>httpclient.…</c> settings. They run on the thread pool,
/// and their results come back to the control thread.
/// </summary>
internal sealed partial class OutboundClient(EventLoop loop, BalancerState state) : IDisposable
{
    private const int TimeoutSeconds = 30, MaxResponse = 1 << 20;

    private readonly Dictionary<object, HttpClient> _byProxy = [];
    private readonly Lock _posting = new();
    private IReadOnlyList<byte[]>? _authorities;
    private bool _disposed;

    /// <summary>
    /// Loads the trusted CAs before a chroot hides them. They are the system's, unless a CA file is configured.
    /// </summary>
    public void Prepare()
    {
        if (_authorities is not null)
        {
            return;
        }

        string file = Setting("ssl.ca-file") is { Length: > 0 } named ? named : PemFiles.SystemAuthorities;
        _authorities = Verifies ? state.Config.Certificates.Authorities(file) : [];
        if (state.Config.Global.Chroot is not null && state.Config.Certificates.Certificates.Count > 0)
        {
            // Building the first chain makes .NET look up the user's home directory, which may need /etc/passwd.
            using var any = X509CertificateLoader.LoadCertificate(
                state.Config.Certificates.Certificates.Values.First().Facts.Der);
            using var chain = new X509Chain { ChainPolicy = Trust([]) };
            _ = chain.Build(any);
        }
    }

    /// <summary>
    /// Returns the HTTP client that uses <paramref name="proxy"/>, or that connects directly if it is null.
    /// </summary>
    public HttpClient Through(IWebProxy? proxy)
    {
        Prepare();
        object key = (object?)(proxy as WebProxy)?.Address ?? proxy ?? (object)"";
        if (_byProxy.TryGetValue(key, out var known))
        {
            return known;
        }

        var handler = new SocketsHttpHandler
        {
            UseProxy = proxy is not null, Proxy = proxy,
            UseCookies = false, AllowAutoRedirect = false, ConnectCallback = Connect,
            ConnectTimeout = TimeSpan.FromSeconds(TimeoutSeconds),

            // Connections are not reused: a POST fails if the server closes an idle connection at that moment, and
            // there are too few requests for reuse to pay off.
            PooledConnectionLifetime = TimeSpan.Zero,
            SslOptions = new SslClientAuthenticationOptions
            {
                CertificateChainPolicy = Trust(_authorities!),
                RemoteCertificateValidationCallback = Verifies ? null : static (_, _, _, _) => true,
            },
        };
        var client = new HttpClient(handler)
        {
            Timeout = TimeSpan.FromSeconds(TimeoutSeconds), MaxResponseContentBufferSize = MaxResponse,
            DefaultRequestHeaders = { { "User-Agent", "buoy" } },
        };
        _byProxy[key] = client;
        return client;
    }

    /// <summary>Starts <paramref name="work"/>; <paramref name="done"/> gets its task on the control thread.</summary>
    public void Run<T>(Func<Task<T>> work, Action<Task<T>> done) =>
        Task.Run(work).ContinueWith(task => Post(() => done(task)), TaskScheduler.Default);

    /// <summary>Runs <paramref name="action"/> on the control thread. Called from the thread pool.</summary>
    public Task OnControlThread(Action action)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(() =>
        {
            try
            {
                action();
            }
            finally
            {
                done.SetResult();
            }
        });
        return done.Task;
    }

    /// <summary>Why a request got no response. A task that timed out has no exception.</summary>
    public static string Problem(Exception? e)
    {
        if (e is null or OperationCanceledException)
        {
            return $"no response within {TimeoutSeconds} s";
        }

        // .NET names a proxy that refuses with its password, and this text reaches the log and the status.
        return UserInfo().Replace(e.GetBaseException().Message.TrimEnd('.'), "://");
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_posting)
        {
            _disposed = true;
        }

        _byProxy.Values.ToList().ForEach(static client => client.Dispose());
    }

    private bool Verifies => Setting("ssl.verify") != "none";

    /// <summary>
    /// Posts to the event loop unless this object is disposed, because a request may finish after the loop has closed
    /// its descriptors.
    /// </summary>
    private void Post(Action action)
    {
        lock (_posting)
        {
            if (!_disposed)
            {
                loop.Post(action);
            }
        }
    }

    [GeneratedRegex("://[^/]*@")]
    private static partial Regex UserInfo();

    private static X509ChainPolicy Trust(IEnumerable<byte[]> texts)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        foreach (byte[] text in texts)
        {
            try
            {
                policy.CustomTrustStore.ImportFromPem(Encoding.Latin1.GetString(text));
            }
            catch (CryptographicException)
            {
                // One damaged file in the system's CA directory must not prevent the others from being trusted.
            }
        }

        return policy;
    }

    private async ValueTask<Stream> Connect(SocketsHttpConnectionContext context, CancellationToken cancel)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            var addresses = await Resolve(context.DnsEndPoint.Host, cancel);
            await socket.ConnectAsync(addresses, context.DnsEndPoint.Port, cancel);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Resolves a host name as the machine's other programs do, unless the configuration has a resolvers section for
    /// it. In a chroot libc cannot read its files, so the section from /etc/resolv.conf counts there too.
    /// </summary>
    private async Task<IPAddress[]> Resolve(string host, CancellationToken cancel)
    {
        string section = Setting("resolvers.id") ?? "default";
        if (IPAddress.TryParse(host, out var address))
        {
            return [address];
        }

        bool hasChroot = state.Config.Global.Chroot is not null;
        bool hasSection = state.Config.Resolvers.Any(r => r.Name == section && (hasChroot || !r.IsImplicit));
        if (state.Resolve is not { } resolve || !hasSection)
        {
            return await Dns.GetHostAddressesAsync(host, cancel);
        }

        var found = new TaskCompletionSource<IPAddress?>(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(() => resolve(section, host, Setting("resolvers.prefer") != "ipv6", a => found.TrySetResult(a)));
        return [await found.Task.WaitAsync(cancel) ?? throw new IOException("its name has no address")];
    }

    private string? Setting(string name) => state.Config.Global.Kept.GetValueOrDefault("httpclient." + name);
}
