namespace Buoy.Service.Verdicts;

/// <summary>A server, frontend or backend as the balancer reports it.</summary>
public sealed record ServerRow(string Proxy, string Name, string State, int Sessions, string Check)
{
    /// <summary>New sessions in the last second.</summary>
    public int Rate { get; init; }

    /// <summary>A server's present weight.</summary>
    public int Weight { get; init; }

    /// <summary>A server's IP address and port; empty where the balancer does not report them.</summary>
    public string Address { get; init; } = "";

    /// <summary>The BACKEND/SERVER whose state it follows, or empty.</summary>
    public string Tracked { get; init; } = "";

    /// <summary>False for a frontend, a backend and a listening socket.</summary>
    public bool IsServer { get; init; } = true;

    /// <summary>The result of a server's last check in words.</summary>
    public string CheckText { get; init; } = "";

    /// <summary>The total number of HTTP requests, or of connections in <c>mode tcp</c>.</summary>
    public long Requests { get; init; }

    /// <summary>The total number of 5xx responses, or null in <c>mode tcp</c>.</summary>
    public long? Http5xx { get; init; }

    public long Http4xx { get; init; }

    public bool IsBackup { get; init; }

    /// <summary>The total number of failed connections to servers and of failed responses.</summary>
    public long ServerErrors { get; init; }

    public bool IsFrontend => !IsServer && Name == "FRONTEND";

    public bool IsBackend => !IsServer && Name == "BACKEND";

    public bool IsUp => State is ['U', 'P', ..] or "no check";

    /// <summary>A server in maintenance or in a drain is neither up nor down.</summary>
    public bool IsDown => State.StartsWith("DOWN", StringComparison.Ordinal);
}
