namespace Buoy.Service.Verdicts;

/// <summary>A server, frontend or backend as the balancer reports it.</summary>
public sealed record ServerRow(string Proxy, string Name, string State, int Sessions, string Check)
{
    /// <summary>New sessions in the last second.</summary>
    public int Rate { get; init; }

    /// <summary>A server's IP address and port; empty where the balancer does not report them.</summary>
    public string Address { get; init; } = "";

    /// <summary>The BACKEND/SERVER whose state it follows, or empty.</summary>
    public string Tracked { get; init; } = "";

    /// <summary>False for a frontend, a backend and a listening socket.</summary>
    public bool IsServer { get; init; } = true;
}
