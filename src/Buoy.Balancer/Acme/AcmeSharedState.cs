using System.Security.Cryptography;
using System.Text;
using Buoy.Linux;
using Buoy.Replication;
using Buoy.Tls.Sharing;

namespace Buoy.Balancer.Acme;

/// <summary>
/// This balancer's ACME accounts, challenges and certificates. In a cluster the daemon connects to it and synchronises
/// them among all balancers on all nodes.
/// </summary>
internal sealed class AcmeSharedState : IDisposable
{
    private readonly EventLoop _loop;
    private readonly SecretLinks _daemon;
    private DaemonListener? _listener;

    /// <param name="loop">The control thread's event loop.</param>
    /// <param name="received">Called for each new secret from another balancer.</param>
    public AcmeSharedState(EventLoop loop, Action<SharedSecret> received)
    {
        _loop = loop;
        _daemon = new SecretLinks(loop, secret =>
        {
            if (Known.Take(secret, DateTimeOffset.UtcNow))
            {
                received(secret);
            }
        });
    }

    public SharedSecrets Known { get; } = new();

    /// <summary>Whether a cluster stores what is published, even if this process may not write any file.</summary>
    public bool IsKept => _listener is { Problem: null };

    /// <summary>Returns a secret's name, which is the same on all nodes with the same configuration.</summary>
    public static string Name(string kind, params IEnumerable<string> parts) =>
        $"{kind}:{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', parts))), 0, 16)}";

    /// <summary>
    /// Loads the node's stored secrets and listens for its daemon. Returns an error message, or null on success.
    /// </summary>
    /// <param name="beside">
    /// The path of the socket that the daemon gave this balancer. The other paths are derived from it.
    /// </param>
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

    /// <summary>Stores a secret and sends it to all balancers, unless a newer version is known.</summary>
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
