using System.Security.Cryptography;
using System.Text;
using Buoy.Linux;
using Buoy.Replication;
using Buoy.Tls.Sharing;

namespace Buoy.Balancer.Acme;

/// <summary>
/// What this balancer knows of accounts, challenges and certificates. In a cluster the daemon connects, and all
/// balancers of all nodes know the same.
/// </summary>
internal sealed class AcmeSharedState : IDisposable
{
    private readonly EventLoop _loop;
    private readonly SecretLinks _daemon;
    private DaemonListener? _listener;

    /// <param name="loop">The control thread's.</param>
    /// <param name="came">Gets the news of other balancers.</param>
    public AcmeSharedState(EventLoop loop, Action<SharedSecret> came)
    {
        _loop = loop;
        _daemon = new SecretLinks(loop, secret =>
        {
            if (Known.Take(secret, DateTimeOffset.UtcNow))
            {
                came(secret);
            }
        });
    }

    public SharedSecrets Known { get; } = new();

    /// <summary>A cluster keeps what is told, also where this process may write no file.</summary>
    public bool IsKept => _listener is { Problem: null };

    /// <summary>The same on all nodes whose configurations say the same.</summary>
    public static string Name(string kind, params IEnumerable<string> parts) =>
        $"{kind}:{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', parts))), 0, 16)}";

    /// <summary>Reads what the node knows, and lets its daemon in. What went wrong; null = nothing.</summary>
    /// <param name="beside">The socket that the daemon gave this balancer.</param>
    public string? Open(string beside)
    {
        string? problem = Known.Load(
            Path.Combine(Path.GetDirectoryName(beside)!, SharedSecrets.FileName), DateTimeOffset.UtcNow);

        _listener = new(_loop, Path.ChangeExtension(beside, SharedSecrets.SocketEnd), fd => _daemon.Add(fd, Known.All));
        if (_listener.Problem is { } why)
        {
            return $"nothing is shared with other nodes: {why}";
        }

        return problem;
    }

    /// <summary>All are to know it, unless they know better.</summary>
    public void Publish(SharedSecret secret)
    {
        if (Known.Take(secret, DateTimeOffset.UtcNow))
        {
            _daemon.Broadcast(secret);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _daemon.Dispose();
        _listener?.Dispose();
    }
}
