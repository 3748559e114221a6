namespace Buoy.Tls;

/// <summary>
/// Holds the TLS context for connections to a server. The context is rebuilt when one of its files is changed at run
/// time. Open connections keep the old one.
/// </summary>
/// <param name="make">Builds the context from the files' current content. If it throws, the old context stays.</param>
public sealed class BackendTlsContext(Func<TlsClientContext> make)
{
    private TlsClientContext _context = make();

    /// <summary>The context for new connections.</summary>
    public TlsClientContext Context => Volatile.Read(ref _context);

    /// <summary>Rebuilds the context. Called when the content of its files has changed.</summary>
    public void Renew() => Volatile.Write(ref _context, make());
}

/// <summary>A server line as a user of files in a <see cref="CertificateStore"/>.</summary>
/// <param name="Context">Null if the line names files but has no TLS.</param>
public sealed record TlsClient(
    string? Certificate, string? Authorities, string? Revocations, BackendTlsContext? Context)
{
    /// <summary>
    /// Called when the context has been rebuilt, so that no pooled connection goes on using the old one.
    /// </summary>
    public Action? Renewed { get; init; }
}
