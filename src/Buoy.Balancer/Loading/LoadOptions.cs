namespace Buoy.Balancer.Loading;

/// <summary>What the loader asks its surroundings. The defaults ask the process and the system.</summary>
public sealed record LoadOptions
{
    /// <summary>For a tool that reads haproxy.cfg as this node's balancer does.</summary>
    public static LoadOptions OfThisNode()
    {
        var unit = Linux.UnitVariables.OfBalancer();
        return new() { Variable = name => Environment.GetEnvironmentVariable(name) ?? unit.GetValueOrDefault(name) };
    }

    /// <summary>Environment variables.</summary>
    public Func<string, string?> Variable { get; init; } = System.Environment.GetEnvironmentVariable;

    /// <summary>Why this machine has no QUIC, or null.</summary>
    public Func<string?> QuicProblem { get; init; } = static () => Linux.Ngtcp2.Problem;

    /// <summary>Number of a user by name, null = unknown.</summary>
    public Func<string, int?> FindUser { get; init; } = Linux.ProcessAccounts.FindUser;

    /// <summary>Number of a group by name, null = unknown.</summary>
    public Func<string, int?> FindGroup { get; init; } = Linux.ProcessAccounts.FindGroup;

    /// <summary>Is there a library that encrypts passwords?</summary>
    public bool CanHash { get; init; } = Linux.PasswordHash.IsAvailable;

    /// <summary>Told of each environment variable that the configuration sets or, with null, removes.</summary>
    public Action<string, string?>? Export { get; init; }

    /// <summary>Gets the words of each line, and what makes a path of a word at that place.</summary>
    public Action<IReadOnlyList<string>, Func<string, string>>? OnLine { get; init; }

    /// <summary>Gets each Lua module that is loaded from the machine, and so is no file of the configuration.</summary>
    public Action<string>? OnLuaModule { get; init; }

    /// <summary>Names of all environment variables, for <c>resetenv</c>.</summary>
    public Func<IEnumerable<string>> VariableNames { get; init; } =
        static () => [.. System.Environment.GetEnvironmentVariables().Keys.Cast<string>()];

    /// <summary>Is this a worker, or to be a master? (<c>HAPROXY_MWORKER</c>)</summary>
    public bool MasterWorker { get; init; }

    /// <summary><c>-L</c>: name of this peer; null = the machine's.</summary>
    public string? LocalPeer { get; init; }

    /// <summary>Lines of the global section that options such as <c>-dR</c> stand for. They are read first.</summary>
    public IReadOnlyList<string> GlobalLines { get; init; } = [];

    /// <summary><c>-4</c>, which overrides <c>dns-accept-family</c>.</summary>
    public bool OnlyIpv4 { get; init; }

    /// <summary>False: a damaged PEM file that the balancer can start with only causes a warning.</summary>
    public bool RefusesDamagedPem { get; init; }

    /// <summary><c>-dD</c>: are suspicious things told?</summary>
    public bool Diagnosing { get; init; }
}
