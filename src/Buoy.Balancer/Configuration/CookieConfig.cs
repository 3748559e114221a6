namespace Buoy.Balancer.Configuration;

/// <summary>What the <c>cookie</c> keyword does with the persistence cookie.</summary>
public enum CookieMode
{
    /// <summary>The cookie is only read, never changed.</summary>
    Passive,
    Rewrite,
    Insert,
    Prefix,
}

/// <summary>cookie NAME … of a backend (configuration manual 4.2).</summary>
public sealed record CookieConfig(string Name)
{
    public CookieMode Mode { get; init; }
    public bool Indirect { get; init; }
    public bool NoCache { get; init; }
    public bool PostOnly { get; init; }
    public bool Preserve { get; init; }

    /// <summary>Whether servers without a cookie value get one that is derived from their address.</summary>
    public bool Dynamic { get; init; }

    /// <summary><c>maxidle</c> in seconds, or 0 for no limit.</summary>
    public int MaxIdle { get; init; }

    /// <summary><c>maxlife</c> in seconds, or 0 for no limit.</summary>
    public int MaxLife { get; init; }

    /// <summary>
    /// The text that follows an inserted cookie's value, in HAProxy's order: path, domains, HttpOnly, Secure,
    /// attributes.
    /// </summary>
    public string Attributes { get; init; } = "; path=/";
}
