using System.Net;

namespace Buoy.Balancer.State;

/// <summary>
/// Follows the QUIC connections, which have no sockets that the kernel could list. It is called on the shards' threads
/// and must not block. IPv4 addresses are never in their IPv6 form.
/// </summary>
public interface IQuicObserver
{
    /// <summary>The handshake is done, or the client's proved address or the ID that it uses has changed.</summary>
    /// <param name="connection">Unique in this process.</param>
    /// <param name="resetToken">Of the ID that the client uses.</param>
    void OnPath(long connection, IPEndPoint local, IPEndPoint client, ReadOnlySpan<byte> resetToken);

    /// <summary>Comes once for each connection that was reported.</summary>
    void OnClosed(long connection);
}

/// <summary>What a cluster needs of a balancer's QUIC. It is there even if no bind has QUIC.</summary>
public sealed class QuicHooks(IReadOnlyList<string> skipped)
{
    /// <summary>To be set before the data plane starts.</summary>
    public IQuicObserver? Observer { get; set; }

    /// <summary>
    /// One line for each QUIC bind that does not listen, with the reason. It is complete once the data plane is bound.
    /// <c>no-quic</c> adds none.
    /// </summary>
    public IReadOnlyList<string> Skipped =>
        [.. skipped, .. Unbound.Select(static f => $"bind {f.Bind.Text}: {f.Error}")];

    /// <summary>Those that the loader accepted, and that got no socket.</summary>
    internal List<(Configuration.BindConfig Bind, string Error)> Unbound { get; set; } = [];

    /// <summary>At least one QUIC bind listens.</summary>
    public bool IsListening => Closer is not null;

    internal Action<IPAddress, bool>? Closer { get; set; }

    /// <summary>Ends the connections to a local address with CONNECTION_CLOSE. Any thread; it does not wait.</summary>
    /// <param name="onlyIdle">
    /// Only those without a request. They first get GOAWAY, so that a request on its way is still served. That takes
    /// two round trips, or 2 s if the client is silent.
    /// </param>
    public void Close(IPAddress local, bool onlyIdle) => Closer?.Invoke(local, onlyIdle);
}
