using Buoy.Linux.Files;
using Buoy.Linux.Processes;

namespace Buoy.Balancer.Loading;

/// <summary>
/// The loader's options, and its access to the environment. The defaults use the real process and system.
/// </summary>
public sealed record LoadOptions
{
    /// <summary>For a tool that reads haproxy.cfg as this node's balancer does.</summary>
    public static LoadOptions OfThisNode()
    {
        var unit = UnitVariables.OfBalancer();
        return new()
        {
            Variable = name => Environment.GetEnvironmentVariable(name) ?? unit.GetValueOrDefault(name),
            SurvivesMistakes = true,
        };
    }

    /// <summary>Environment variables.</summary>
    public Func<string, string?> Variable { get; init; } = System.Environment.GetEnvironmentVariable;

    /// <summary>Returns the reason why QUIC is unavailable on this machine, or null.</summary>
    public Func<string?> QuicProblem { get; init; } = static () => Linux.Ngtcp2.Problem;

    /// <summary>Returns the ID of a user name, or null if it is unknown.</summary>
    public Func<string, int?> FindUser { get; init; } = ProcessAccounts.FindUser;

    /// <summary>Returns the ID of a group name, or null if it is unknown.</summary>
    public Func<string, int?> FindGroup { get; init; } = ProcessAccounts.FindGroup;

    /// <summary>Is there a library that encrypts passwords?</summary>
    public bool CanHash { get; init; } = Linux.PasswordHash.IsAvailable;

    /// <summary>
    /// Called for each environment variable that the configuration sets, or with null for one that it removes.
    /// </summary>
    public Action<string, string?>? Export { get; init; }

    /// <summary>Called with the words of each line, and with a function that resolves a path on that line.</summary>
    public Action<IReadOnlyList<string>, Func<string, string>>? OnLine { get; init; }

    /// <summary>
    /// Called for each Lua module that is loaded from the system, and so does not count as a file of the configuration.
    /// </summary>
    public Action<string>? OnLuaModule { get; init; }

    /// <summary>Names of all environment variables, for <c>resetenv</c>.</summary>
    public Func<IEnumerable<string>> VariableNames { get; init; } =
        static () => [.. System.Environment.GetEnvironmentVariables().Keys.Cast<string>()];

    /// <summary>Whether this process is a worker or will become a master. It sets <c>HAPROXY_MWORKER</c>.</summary>
    public bool MasterWorker { get; init; }

    /// <summary><c>-L</c>: the local peer's name, or null to use the host name.</summary>
    public string? LocalPeer { get; init; }

    /// <summary>Lines of the global section that options such as <c>-dR</c> stand for. They are read first.</summary>
    public IReadOnlyList<string> GlobalLines { get; init; } = [];

    /// <summary><c>-4</c>, which overrides <c>dns-accept-family</c>.</summary>
    public bool OnlyIpv4 { get; init; }

    /// <summary>
    /// Whether a damaged PEM file is an error. If not, one that the balancer can start with causes only a warning.
    /// </summary>
    public bool RefusesDamagedPem { get; init; }

    /// <summary>
    /// Whether the files are read as for a cluster's start, which survives some errors: it skips a tuning line, or
    /// closes one proxy. <see cref="RefusesDamagedPem"/> marks a check or a reload, and overrides this.
    /// </summary>
    public bool SurvivesMistakes { get; init; }

    /// <summary>
    /// Whether a name that does not resolve is only listed in <see cref="LoadResult.MissingNames"/>. Its line then
    /// leads nowhere.
    /// </summary>
    public bool SurvivesMissingNames { get; init; }

    /// <summary>Gives such a name in an ACL its last address.</summary>
    public Language.KnownNames? KnownNames { get; init; }

    /// <summary>
    /// A host name. If it is set, a self-signed certificate for that name stands in for each one that is missing or
    /// lacks its key, as in a checkout of the files.
    /// </summary>
    public string? StandInName { get; init; }

    /// <summary><c>-dD</c>: whether diagnostic warnings are printed.</summary>
    public bool Diagnosing { get; init; }
}
