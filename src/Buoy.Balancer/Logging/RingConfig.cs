using System.Net;
using Buoy.Balancer.Language;
using Buoy.Balancer.Links;

namespace Buoy.Balancer.Logging;

/// <summary>A ring section (configuration manual 3.9), or the hidden ring that buffers a TCP log target.</summary>
public sealed record RingConfig
{
    public required string Name { get; init; }

    public string Description { get; init; } = "";

    /// <summary>
    /// The format of the ring's messages, as in <see cref="LogTargetConfig.Format"/>. Empty means local.
    /// </summary>
    public string Format { get; init; } = "";

    /// <summary>The ring's capacity in bytes.</summary>
    public int Size { get; init; } = 16384;

    /// <summary>The maximum length of a message, in bytes.</summary>
    public int MaxLength { get; init; } = 1024;

    /// <summary>The timeout in ms, or null for none.</summary>
    public int? ConnectTimeout { get; init; }

    public int? ServerTimeout { get; init; }

    public string? BackingFile { get; init; }

    public IReadOnlyList<RingServer> Servers { get; init; } = [];

    public SourcePlace Place { get; init; }
}

/// <summary>Where a ring sends its messages.</summary>
public sealed record RingServer(ServerLink Link, bool OctetCount)
{
    /// <summary>
    /// Set for a server whose address can change. Returns the current address, or null while it has none.
    /// </summary>
    public Func<IPEndPoint?>? Locate { get; init; }
}

/// <summary>A log-forward section (configuration manual 3.10).</summary>
public sealed record LogForwardConfig
{
    public required string Name { get; init; }

    /// <summary>UDP addresses.</summary>
    public IReadOnlyList<ListenerConfig> Datagrams { get; init; } = [];

    /// <summary>TCP addresses.</summary>
    public IReadOnlyList<ListenerConfig> Streams { get; init; } = [];

    public IReadOnlyList<LogTargetConfig> Logs { get; init; } = [];

    /// <summary>The timeout in ms, or null for none.</summary>
    public int? ClientTimeout { get; init; }

    public int MaxConn { get; init; } = 10;

    /// <summary><c>option dont-parse-log</c>.</summary>
    public bool KeepsText { get; init; }

    /// <summary><c>option assume-rfc6587-ntf</c>: each line is a message, whatever it begins with.</summary>
    public bool ReadsLines { get; init; }

    /// <summary><c>option host</c>: keep, fill, replace or append.</summary>
    public string Host { get; init; } = "keep";

    public SourcePlace Place { get; init; }
}
