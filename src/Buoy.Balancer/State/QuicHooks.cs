using System.Net;

namespace Buoy.Balancer.State;

/// <summary>
/// Follows the QUIC connections, which have no sockets that the kernel could list. It is called on the shards' threads
/// and must not block. IPv4 addresses are never in their IPv6 form.
/// </summary>
public interface IQuicObserver
{
    /// <summary>
    /// Called when the handshake is done, and when the client's validated address or the connection ID that it uses has
    /// changed.
    /// </summary>
    /// <param name="connection">An ID that is unique in this process.</param>
    /// <param name="resetToken">The stateless reset token of the connection ID that the client uses.</param>
    void OnPath(long connection, IPEndPoint local, IPEndPoint client, ReadOnlySpan<byte> resetToken);

    /// <summary>Called once for each connection that was reported to <see cref="OnPath"/>.</summary>
    void OnClosed(long connection);
}

/// <summary>The cluster's interface to a balancer's QUIC connections. It exists even if no bind has QUIC.</summary>
public sealed class QuicHooks(IReadOnlyList<string> skipped)
{
    /// <summary>Must be set before the data plane starts.</summary>
    public IQuicObserver? Observer { get; set; }

    /// <summary>
    /// One line for each QUIC bind that does not listen, with the reason. It is complete once the data plane is bound.
    /// <c>no-quic</c> adds none.
    /// </summary>
    public IReadOnlyList<string> Skipped =>
        [.. skipped, .. Unbound.Select(static f => $"bind {f.Bind.Text}: {f.Error}")];

    /// <summary>The QUIC binds that the configuration loader accepted, but that got no socket.</summary>
    internal List<(Configuration.BindConfig Bind, string Error)> Unbound { get; set; } = [];

    /// <summary>At least one QUIC bind listens.</summary>
    public bool IsListening => Closer is not null;

    internal Action<IPAddress, bool>? Closer { get; set; }

    /// <summary>
    /// Closes the connections to a local address with CONNECTION_CLOSE. Any thread may call it, and it does not wait.
    /// </summary>
    /// <param name="onlyIdle">
    /// Closes only connections without a request. They first get GOAWAY, so that a request in flight is still served.
    /// That takes two round trips, or 2 s if the client does not respond.
    /// </param>
    public void Close(IPAddress local, bool onlyIdle) => Closer?.Invoke(local, onlyIdle);
}
