namespace Buoy.Tls;

/// <summary>
/// What connections to a server are opened with. It is made anew where a file that it is of gets other content at run
/// time; connections that are open keep what they have.
/// </summary>
/// <param name="make">Makes the context of the files as they are now; what it throws leaves all as it was.</param>
public sealed class BackendTlsContext(Func<TlsClientContext> make)
{
    private TlsClientContext _context = make();

    /// <summary>For new connections.</summary>
    public TlsClientContext Context => Volatile.Read(ref _context);

    /// <summary>The files have other content.</summary>
    public void Renew() => Volatile.Write(ref _context, make());
}

/// <summary>A server line as a user of files in a <see cref="CertificateStore"/>.</summary>
/// <param name="Context">Null if the line names files but has no TLS.</param>
public sealed record TlsClient(
    string? Certificate, string? Authorities, string? Revocations, BackendTlsContext? Context)
{
    /// <summary>Called when its context is new, so that no kept connection uses the old one.</summary>
    public Action? Renewed { get; init; }
}
