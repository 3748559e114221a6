namespace Buoy.Balancer.Logging;

/// <summary>Translates the indexes in a <see cref="SessionLog"/> to the names and ids that a log line shows.</summary>
internal interface ILogNames
{
    string SectionName(int section);

    string ServerName(int server);

    /// <summary>Id of a listener.</summary>
    int BindId(int bind);
}

/// <summary>The part of the configuration that logging needs.</summary>
internal interface ILoggingConfig : ILogNames
{
    /// <summary>Targets of the global section.</summary>
    IReadOnlyList<LogTargetConfig> GlobalLogs { get; }

    /// <summary>All sections, by their indexes.</summary>
    IReadOnlyList<ILoggedSection> Sections { get; }

    /// <summary>
    /// The log targets of sections that are not proxies. Their indexes follow those of <see cref="Sections"/>.
    /// </summary>
    IReadOnlyList<IReadOnlyList<LogTargetConfig>> OtherLogs => [];

    /// <summary>Returns the log-tag of a log-profile, or null if it has none.</summary>
    string? TagOf(string profile);

    /// <summary>The <c>ring</c> sections.</summary>
    IReadOnlyList<RingConfig> Rings { get; }

    /// <summary>The <c>log-forward</c> sections.</summary>
    IReadOnlyList<LogForwardConfig> LogForwards { get; }
}

/// <summary>The log settings of a section.</summary>
internal interface ILoggedSection
{
    /// <summary>The section's log targets.</summary>
    IReadOnlyList<LogTargetConfig> Logs { get; }

    /// <summary>The kind of log line that the section writes.</summary>
    LogFormatKind LogFormat { get; }

    /// <summary>The section's custom formats, or null if it has none.</summary>
    ProxyFormats? Formats { get; }

    /// <summary>The section's <c>log-tag</c>, or null to use the global one.</summary>
    string? LogTag { get; }

    /// <summary>True for <c>mode http</c>.</summary>
    bool IsHttp { get; }

    /// <summary>True if the section has rules, which may change the log level.</summary>
    bool HasRules { get; }

    /// <summary>True with <c>option log-separate-errors</c>.</summary>
    bool LogSeparateErrors { get; }

    /// <summary>True with <c>option dontlog-normal</c>.</summary>
    bool DontLogNormal { get; }
}
