using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Tls;

namespace Buoy.Balancer.Configuration;

/// <summary>The TLS settings of a bind line (configuration manual 5.1).</summary>
public sealed record BindTls
{
    /// <summary>ssl: clients speak TLS. Without it nothing else here has an effect.</summary>
    public bool IsOn { get; init; }

    /// <summary>crt and crt-list, in their order.</summary>
    public IReadOnlyList<NamedCertificates> Certificates { get; init; } = [];

    /// <summary>
    /// <c>strict-sni</c> or <c>no-strict-sni</c>. If it is null, <c>ssl-default-bind-options</c> decides.
    /// </summary>
    public bool? IsStrict { get; init; }

    /// <summary>
    /// <c>no-tls-tickets</c> or <c>tls-tickets</c>. If it is null, <c>ssl-default-bind-options</c> decides.
    /// </summary>
    public bool? NoTickets { get; init; }

    /// <summary>ssl-min-ver and the like.</summary>
    public TlsVersions Versions { get; init; }

    /// <summary><c>tls-ticket-keys</c>, or null to use the process's own keys.</summary>
    public TicketKeys? Tickets { get; init; }

    /// <summary><c>generate-certificates</c>: a certificate is generated for each name that has none.</summary>
    public bool MakesCertificates { get; init; }

    /// <summary><c>ca-sign-file</c>: the CA certificate and key that sign generated certificates.</summary>
    public string? SigningFile { get; init; }

    /// <summary>ca-sign-pass.</summary>
    public string? SigningPassword { get; init; }

    /// <summary>All other TLS settings.</summary>
    public TlsServerSettings Settings { get; init; } = new();

    /// <summary>
    /// The TLS context that accepts connections. It is null until the whole configuration has been read.
    /// </summary>
    public ListenerTlsContext? Entrance { get; init; }
}

/// <summary>The certificates that one <c>crt</c> keyword, or one line of a crt-list, names.</summary>
/// <param name="Paths">
/// Their files; a bundle has several. An entry without files stands for the list or directory itself, which may be
/// empty.
/// </param>
/// <param name="First">
/// How many of these files form the default certificate, if this is the bind line's first entry.
/// </param>
public sealed record NamedCertificates(IReadOnlyList<string> Paths, int First)
{
    /// <summary>The options in brackets, which override those of the bind line.</summary>
    public IReadOnlyList<(string Option, string Value)> Options { get; init; } = [];

    /// <summary>The SNI filters: names to match, or names to exclude with a leading <c>!</c>.</summary>
    public IReadOnlyList<string> Filters { get; init; } = [];

    /// <summary>The crt-list's path and line, or null for a <c>crt</c> on the bind line.</summary>
    public SourcePlace? Place { get; init; }

    /// <summary>Whether the list is a directory. Its files then have the line number 0.</summary>
    public bool IsDirectory { get; init; }
}
