using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading.RuleParsers;
using Buoy.Balancer.Loading.TlsParsers;
using Buoy.Balancer.Logging;
using Buoy.Linux.Files;
using Buoy.Tls;

namespace Buoy.Balancer.Loading;

/// <summary>
/// The parser's state, extended by everything that the sections of a configuration share while it is loaded.
/// </summary>
internal sealed class LoadingContext(Func<string, string?> environment, CertificateStore? certificates = null)
    : ParseContext(
        name => ReferencedFiles.Variable(name, environment(name)) ?? Logging.SessionLine.Variable(name))
{
    /// <summary>The value of <c>tune.stick-counters</c> so far.</summary>
    public int StickCounters { get; set; } = StickTables.TrackedCounters.Size;

    /// <summary>
    /// The maximum size of a response file such as an errorfile. It is tune.bufsize, but never less than its default.
    /// </summary>
    public int MaxPageSize { get; set; } = new Configuration.GlobalConfig().BufferSize;

    /// <summary>The addresses of all bind lines. Each port of a range counts.</summary>
    public InputBudget Ports { get; } = new("listening ports", 4 << 16);

    /// <summary>The servers of all <c>server-template</c> lines.</summary>
    public InputBudget TemplateServers { get; } = new("servers from templates", 4 << 16);

    /// <summary>Maps and lists of patterns.</summary>
    public PatternStore Patterns { get; } = new();

    /// <summary>The certificates and CAs, by file name.</summary>
    public CertificateStore Certificates { get; } = certificates ?? new();

    /// <summary>The certificates that are ordered with ACME, and the lines that request them.</summary>
    public List<(Acme.AcmeCertificate Certificate, SourcePlace Place)> Ordered { get; } = [];

    /// <summary>
    /// Returns the name in <see cref="Certificates"/> for a certificate that a line names by alias or by file.
    /// </summary>
    public string CertificateName(string text)
    {
        if (Certificates.Aliases.TryGetValue(text, out string? name))
        {
            return name;
        }

        return FilePath(text, CertificateBase);
    }

    /// <summary>Returns the path of the CA or CRL file, or of the directory of such files, that a line names.</summary>
    public string AuthorityPath(string name)
    {
        if (name == PemFiles.SystemAuthorities)
        {
            return name;
        }

        string path = FilePath(name, AuthorityBase);
        if (PemFiles.LacksExtensions(path))
        {
            Mistake($"no file in the directory '{path}' ends with .pem, .crt, .cer or .crl. Rename those in use.");
        }

        return path;
    }

    /// <summary>
    /// The keys that encrypt and authenticate TLS session tickets. They are created for the first bind line with TLS.
    /// </summary>
    public TicketKeys? Tickets { get; set; }

    /// <summary>The files with ticket keys that several balancers share (<c>tls-ticket-keys</c>).</summary>
    public TicketFiles TicketFiles { get; } = new();

    /// <summary>The healthcheck sections by name.</summary>
    public Dictionary<string, Health.ICheckedSection> HealthChecks { get; } = [];

    public ServiceLines Lines => field ??= new(this);

    public QuicBinds Quic => field ??= new(this);

    /// <inheritdoc cref="LoadOptions.QuicProblem"/>
    public Func<string?> QuicProblem { get; init; } = static () => Linux.Ngtcp2.Problem;

    /// <inheritdoc cref="LoadOptions.OnLine"/>
    public Action<IReadOnlyList<string>, Func<string, string>>? OnLine { get; init; }

    /// <inheritdoc cref="LoadOptions.OnLuaModule"/>
    public Action<string>? OnLuaModule { get; init; }

    public ProviderParser Providers => field ??= new(this);

    /// <summary>log-profile sections.</summary>
    public Dictionary<string, Logging.LogProfile> LogProfiles { get; } = new(StringComparer.Ordinal);

    public ConfigurationExtension[] Extensions => field ??= ConfigurationExtension.Create(this);

    public AddedSamples Samples { get; } = new();

    /// <summary>The global section's log targets so far.</summary>
    public IReadOnlyList<LogTargetConfig> GlobalLogs { get; set; } = [];

    /// <summary>The log targets of sections that are not proxies, such as a FastCGI application.</summary>
    public List<IReadOnlyList<LogTargetConfig>> OtherLogs { get; } = [];

    /// <summary>Asks each extension in turn, and returns the first result that is not null.</summary>
    public T? FromExtensions<T>(Func<ConfigurationExtension, T?> find)
        where T : class => Extensions.Select(find).FirstOrDefault(static found => found is not null);

    /// <summary>The state that the rules of all sections share.</summary>
    public RuleState Rules { get; } = new();
}
