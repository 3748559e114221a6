using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Tls;

namespace Buoy.Balancer.Configuration;

/// <summary>What a bind line says of TLS (configuration manual 5.1).</summary>
public sealed record BindTls
{
    /// <summary>ssl: clients speak TLS. Without it nothing else here has an effect.</summary>
    public bool IsOn { get; init; }

    /// <summary>crt and crt-list, in their order.</summary>
    public IReadOnlyList<NamedCertificates> Certificates { get; init; } = [];

    /// <summary>strict-sni, no-strict-sni; null = as ssl-default-bind-options says.</summary>
    public bool? IsStrict { get; init; }

    /// <summary>no-tls-tickets, tls-tickets; null = likewise.</summary>
    public bool? NoTickets { get; init; }

    /// <summary>ssl-min-ver and the like.</summary>
    public TlsVersions Versions { get; init; }

    /// <summary>tls-ticket-keys; null = the process's own.</summary>
    public TicketKeys? Tickets { get; init; }

    /// <summary>generate-certificates: names that no certificate is for get one.</summary>
    public bool MakesCertificates { get; init; }

    /// <summary>ca-sign-file: the authority that signs them, and its key.</summary>
    public string? SigningFile { get; init; }

    /// <summary>ca-sign-pass.</summary>
    public string? SigningPassword { get; init; }

    /// <summary>All else.</summary>
    public TlsServerSettings Settings { get; init; } = new();

    /// <summary>Where connections come in; null until all of the configuration is read.</summary>
    public ListenerTlsContext? Entrance { get; init; }
}

/// <summary>Certificates that a <c>crt</c>, or a line of a list, names.</summary>
/// <param name="Paths">
/// Their files; several where it is a bundle. None stands for a list or directory itself, which may be empty.
/// </param>
/// <param name="First">So many of them are the default certificate, if these are the first.</param>
public sealed record NamedCertificates(IReadOnlyList<string> Paths, int First)
{
    /// <summary>Options in brackets, which stand above the bind line's.</summary>
    public IReadOnlyList<(string Option, string Value)> Options { get; init; } = [];

    /// <summary>Filters: names, or <c>!</c> and what they are not for.</summary>
    public IReadOnlyList<string> Filters { get; init; } = [];

    /// <summary>The list's path and line; null = a crt of the bind line.</summary>
    public SourcePlace? Place { get; init; }

    /// <summary>The list is a directory. Its files have the line 0.</summary>
    public bool IsDirectory { get; init; }
}
