namespace Buoy.Balancer.Logging;

/// <summary>Names and numbers that a line gives for the indexes in a <see cref="SessionLog"/>.</summary>
internal interface ILogNames
{
    /// <summary>Name of a section.</summary>
    string SectionName(int section);

    /// <summary>Name of a server.</summary>
    string ServerName(int server);

    /// <summary>Id of a listener.</summary>
    int BindId(int bind);
}

/// <summary>What is configured of the logs.</summary>
internal interface ILoggingConfig : ILogNames
{
    /// <summary>Targets of the global section.</summary>
    IReadOnlyList<LogTargetConfig> GlobalLogs { get; }

    /// <summary>All sections, by their indexes.</summary>
    IReadOnlyList<ILoggedSection> Sections { get; }

    /// <summary>Targets of what is no proxy. Their numbers follow those of the sections.</summary>
    IReadOnlyList<IReadOnlyList<LogTargetConfig>> OtherLogs => [];

    /// <summary>The log-tag of a log-profile; null = it has none.</summary>
    string? TagOf(string profile);

    /// <summary>ring sections.</summary>
    IReadOnlyList<RingConfig> Rings { get; }

    /// <summary>log-forward sections.</summary>
    IReadOnlyList<LogForwardConfig> LogForwards { get; }
}

/// <summary>What a section says of its logs.</summary>
internal interface ILoggedSection
{
    /// <summary>Its targets.</summary>
    IReadOnlyList<LogTargetConfig> Logs { get; }

    /// <summary>Which line it logs.</summary>
    LogFormatKind LogFormat { get; }

    /// <summary>The formats of its own; null where there are none.</summary>
    ProxyFormats? Formats { get; }

    /// <summary>log-tag; null = the global one.</summary>
    string? LogTag { get; }

    /// <summary>mode http.</summary>
    bool IsHttp { get; }

    /// <summary>Rules may ask for a severity of their own.</summary>
    bool HasRules { get; }

    /// <summary>option log-separate-errors.</summary>
    bool LogSeparateErrors { get; }

    /// <summary>option dontlog-normal.</summary>
    bool DontLogNormal { get; }
}
