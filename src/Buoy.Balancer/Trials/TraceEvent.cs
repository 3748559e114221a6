namespace Buoy.Balancer.Trials;

/// <summary>What a candidate reports. The comments name the fields of each kind.</summary>
public enum TraceKind
{
    /// <summary>Before it is ready: the address and port, "proxy" if it expects a PROXY header, and "tls".</summary>
    Listener,

    /// <summary>Before it is ready: the SHA-1 of a certificate, its file, and "acme" if that may be outdated.</summary>
    Certificate,

    /// <summary>Before it is ready: it has Lua scripts, whose tasks may change maps and servers.</summary>
    Scripts,

    /// <summary>Before it is ready: the fields of a <see cref="UnseenSetting"/>.</summary>
    Setting,

    /// <summary>A connection is accepted: the frontend, and "inspects" if its rules wait for the first bytes.</summary>
    Frontend,

    /// <summary>A rule has acted: file, line, a <see cref="RuleEffect"/>.</summary>
    Rule,

    /// <summary>A stream enters a backend: its name, and the addresses of its servers with commas.</summary>
    Backend,

    /// <summary>The stream has ended where it would connect: the request's headers, or nothing in TCP mode.</summary>
    Server,

    /// <summary>The stream has ended because its backend has no server.</summary>
    NoServer,

    /// <summary>The stream has ended because the balancer keeps sending it to itself.</summary>
    Loop,

    /// <summary>Something took part that acts otherwise in a live balancer: one of <see cref="Caveat"/>.</summary>
    Caveat,
}

public enum RuleEffect
{
    /// <summary>The request goes on with the same path.</summary>
    Acts,
    ChangesPath,
    ChoosesBackend,

    /// <summary>The balancer responds by itself, or closes the connection.</summary>
    Ends,
}

public static class Caveat
{
    public const string Lua = "Lua", Agent = "an SPOE agent", Random = "a random number", Dns = "DNS";
    public const string Login = "forward-auth";

    /// <summary>The servers' health, counters, stick tables, or the node's own addresses.</summary>
    public const string State = "the live state";
}

/// <summary>One line of a candidate's trace.</summary>
public sealed record TraceEvent(TraceKind Kind, params string[] Fields)
{
    public static TraceEvent Parse(string line)
    {
        string[] words = line.Split(' ');
        return new(Enum.Parse<TraceKind>(words[0]), [.. words.Skip(1).Select(Uri.UnescapeDataString)]);
    }

    public string ToLine() => string.Join(' ', Fields.Select(Uri.EscapeDataString).Prepend($"{Kind}")) + '\n';
}
