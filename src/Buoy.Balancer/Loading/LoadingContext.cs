using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading.RuleParsers;
using Buoy.Balancer.Loading.TlsParsers;
using Buoy.Balancer.Logging;
using Buoy.Tls;

namespace Buoy.Balancer.Loading;

/// <summary>The lines of a configuration, and what all its sections share while it is read.</summary>
internal sealed class LoadingContext(Func<string, string?> environment, CertificateStore? certificates = null)
    : ParseContext(
        name => Linux.ReferencedFiles.Variable(name, environment(name)) ?? Logging.SessionLine.Variable(name))
{
    /// <summary>tune.stick-counters, as far as the files are read.</summary>
    public int StickCounters { get; set; } = StickTables.TrackedCounters.Size;

    /// <summary>Bytes of a response's file at most: tune.bufsize, but never less than its default.</summary>
    public int MaxPageSize { get; set; } = new Configuration.GlobalConfig().BufferSize;

    /// <summary>Maps and lists of patterns.</summary>
    public PatternStore Patterns { get; } = new();

    /// <summary>Certificates and authorities, by their files.</summary>
    public CertificateStore Certificates { get; } = certificates ?? new();

    /// <summary>Those that an authority gives (acme), and where that is said.</summary>
    public List<(Acme.AcmeCertificate Certificate, SourcePlace Place)> Ordered { get; } = [];

    /// <summary>The name among <see cref="Certificates"/> of what a line calls so: an alias, or a file.</summary>
    public string CertificateName(string text)
    {
        if (Certificates.Aliases.TryGetValue(text, out string? name))
        {
            return name;
        }

        return FilePath(text, CertificateBase);
    }

    /// <summary>What session tickets of clients are sealed with; made when the first bind line asks for TLS.</summary>
    public TicketKeys? Tickets { get; set; }

    /// <summary>Keys for them that several balancers share.</summary>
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

    /// <summary>The targets of sections that are no proxies, such as a FastCGI application.</summary>
    public List<IReadOnlyList<LogTargetConfig>> OtherLogs { get; } = [];

    /// <summary>What the first extension that knows it gives.</summary>
    public T? FromExtensions<T>(Func<ConfigurationExtension, T?> find)
        where T : class => Extensions.Select(find).FirstOrDefault(static found => found is not null);

    /// <summary>What rules of all sections share.</summary>
    public RuleState Rules { get; } = new();
}
