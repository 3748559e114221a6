using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Buoy.Linux;

namespace Buoy.Agents.Announcing;

/// <summary>
/// Asks BIRD or FRR, read-only, whether a BGP session is established and exports this node's routes. A route that
/// nobody announces is the likeliest fault of <c>announce=route</c>, and must show before a failover needs it.
/// </summary>
/// <param name="routes">Returns the floating IPs whose route this node has installed.</param>
/// <param name="changed">Called when a problem has appeared or cleared.</param>
internal sealed partial class BgpSessions(
    EventLoop loop, AgentExecutorOptions options, Func<IEnumerable<IPAddress>> routes, Action changed) : IDisposable
{
    private const int TimeoutMs = 5000;

    /// <summary>
    /// The supported routing daemons. FRR is polled less often, because vtysh costs ten times the CPU time of birdc.
    /// </summary>
    private static readonly Speaker[] Speakers =
    [
        new("BIRD", "/usr/sbin/birdc", "/run/bird/bird.ctl", ["-r", "show", "protocols", "all"], 1000),
        new("FRR", "/usr/bin/vtysh", "/run/frr/bgpd.vty", ["-u", "-d", "bgpd", "-c", "show bgp summary json"], 2000),
    ];

    private static readonly Lazy<bool> UsesFrr = new(static () =>
        Path.Exists(Speakers[1].Socket) || (File.Exists(Speakers[1].Program) && !File.Exists(Speakers[0].Program)));

    private readonly BgpExports _exports = new();
    private string _exporter = "";
    private EventLoop.LoopTimer? _timer;
    private ProcessRun? _run;
    private bool _isPolling;
    private Problems _problem;

    private readonly record struct Problems(string? V4, string? V6);

    private sealed record Speaker(string Name, string Program, string Socket, string[] Arguments, int EveryMs);

    /// <summary>
    /// Returns null if a session is established, or if the routes are announced by something that cannot be queried.
    /// </summary>
    public string? ProblemOf(AddressFamily family) => family == AddressFamily.InterNetwork ? _problem.V4 : _problem.V6;

    public string? ProblemOf(IPAddress address) => ProblemOf(address.AddressFamily)
        ?? (_exports.IsMissing(address) ? $"{_exporter} exports {address} to no neighbour: see its filters" : null);

    /// <summary>
    /// Whether FRR announces the routes, because it runs or is the only one installed. The value is fixed for the
    /// daemon's lifetime.
    /// </summary>
    public static bool HasFrr => UsesFrr.Value;

    /// <summary>Returns the problem that the output of birdc or vtysh shows, or null if there is none.</summary>
    /// <param name="version">The IP version, 4 or 6. Only sessions that would carry such a route count.</param>
    internal static string? Judge(string name, string output, int version)
    {
        var sessions = SessionsOf(output);
        if (sessions.Exists(s => s.IsUp && Carries(s.Section, version)))
        {
            return null;
        }

        if (sessions.Exists(static s => s.IsUp))
        {
            return $"{name} has no established BGP session that exports IPv{version}";
        }

        if (sessions.Count > 0)
        {
            return $"{name} has no established BGP session";
        }

        if (Interior().IsMatch(output))
        {
            return null;
        }

        return $"{name} has no BGP neighbour";
    }

    private static List<(bool IsUp, string Section)> SessionsOf(string output) =>
        [.. Sections().Split(output).SelectMany(static section => Session().Matches(section).Select(m =>
            (m.Groups["state"].Value.Contains("Established", StringComparison.Ordinal), section)))];

    /// <summary>Whether a session carries this IP version. BIRD 1 prints no family, which counts as a match.</summary>
    private static bool Carries(string section, int version)
    {
        var families = Family().Matches(section);
        return families.Count == 0
            || families.Any(f => f.Groups["version"].Value == $"{version}" && !Closed().IsMatch(f.Value));
    }

    private static int VersionOf(IPAddress address) => address.AddressFamily == AddressFamily.InterNetwork ? 4 : 6;

    private static bool Runs(Speaker speaker) => File.Exists(speaker.Program) && Path.Exists(speaker.Socket);

    /// <summary>Starts polling, unless it is already running.</summary>
    public void Begin()
    {
        if (!_isPolling)
        {
            _isPolling = true;
            Ask(0, null);
        }
    }

    /// <summary>Stops polling until the next <see cref="Begin"/>.</summary>
    public void Dispose()
    {
        _isPolling = false;
        _problem = default;
        _timer?.Cancel();
        _run?.Abort();
    }

    /// <param name="problem">
    /// The problems of the routing daemons that were already queried in this round, or null for the first.
    /// </param>
    private void Ask(int from, Problems? problem)
    {
        int index = Array.FindIndex(Speakers, from, Runs);
        if (index < 0)
        {
            string[] installed = [.. Speakers.Where(static s => File.Exists(s.Program)).Select(static s => s.Name)];
            string? none = installed.Length == 0 ? null : $"{string.Join(" or ", installed)} does not run";
            Report(problem ?? new(none, none), Speakers[Math.Max(0, from - 1)].EveryMs);
            return;
        }

        var speaker = Speakers[index];
        Run(speaker, speaker.Arguments, (output, isWell) =>
        {
            string? silent = isWell ? null : $"{speaker.Name} {Catalog.BuiltInAgents.UnresponsiveBgpDaemon}";
            string? v4 = silent ?? Judge(speaker.Name, output, 4);
            string? v6 = silent ?? Judge(speaker.Name, output, 6);
            var first = problem ?? new(v4, v6);

            // A problem remains only if every routing daemon has one for that IP version.
            string? remainingV4 = v4 is null ? null : first.V4;
            string? remainingV6 = v6 is null ? null : first.V6;
            AskForRoute(speaker, output, () => Ask(index + 1, new(remainingV4, remainingV6)));
        });
    }

    /// <summary>
    /// Returns the latest modification time of the configuration. It covers the whole directory, because filters are
    /// often in included files.
    /// </summary>
    internal static long LastChange(string directory)
    {
        try
        {
            var below = new EnumerationOptions { RecurseSubdirectories = true, MaxRecursionDepth = 3 };
            return Directory.EnumerateFiles(directory, "*", below).Append(directory + ".conf")
                .Max(static file => File.GetLastWriteTimeUtc(file).Ticks);
        }
        catch (IOException)
        {
            return File.GetLastWriteTimeUtc(directory + ".conf").Ticks;
        }
    }

    private void AskForRoute(Speaker speaker, string summary, Action done)
    {
        // If both routing daemons run, or an interior routing protocol is configured, something else may carry the
        // route.
        bool isBird = speaker == Speakers[0];
        var sessions = Speakers.All(Runs) || Interior().IsMatch(summary) ? [] : SessionsOf(summary);
        var written = routes().ToDictionary(static a => a, a => sessions
            .Where(s => s.IsUp && Carries(s.Section, VersionOf(a))).Select(s => isBird ? s.Section.Split(' ')[0] : "")
            .Distinct().ToArray());
        long stamp = File.GetLastWriteTimeUtc(speaker.Socket).Ticks
            + LastChange(isBird ? "/etc/bird" : "/etc/frr");
        HashSet<IPAddress> before = [.. _exports.Missing];
        var next = _exports.Next(written, stamp, EventLoop.Now);
        if (next is not var (address, session))
        {
            End();
            return;
        }

        string prefix = $"{address}/{8 * address.GetAddressBytes().Length}";
        string[] arguments;
        if (isBird)
        {
            arguments = ["-r", $"show route {prefix} export '{session}'"];
        }
        else
        {
            arguments = [.. speaker.Arguments[..^1], $"show bgp ipv{VersionOf(address)} unicast {prefix} json"];
        }

        Run(speaker, arguments, (text, isWell) =>
        {
            if (isWell || text.Contains("Network not", StringComparison.Ordinal))
            {
                _exports.OnResponse(
                    address, text.Contains(isBird ? prefix : "advertisedTo", StringComparison.Ordinal), EventLoop.Now);
            }

            End();
        });

        void End()
        {
            if (!before.SetEquals(_exports.Missing))
            {
                _exporter = speaker.Name;
                changed();
            }

            done();
        }
    }

    /// <param name="done">Called with the output, and with whether the program succeeded.</param>
    private void Run(Speaker speaker, string[] arguments, Action<string, bool> done)
    {
        try
        {
            _run = ProcessRun.Start(loop, speaker.Program, arguments,
                AgentEnvironment.Lines(AgentEnvironment.WithPath(options)), TimeoutMs, static (_, _) => { }, r =>
                {
                    if (!r.Aborted)
                    {
                        _run = null;
                        done(r.Output, !r.TimedOut && r.End.Code == 0);
                    }
                });
        }
        catch (LinuxException)
        {
            // A shortage of memory or processes on this machine implies nothing about the session.
            Report(_problem, speaker.EveryMs);
        }
    }

    private void Report(Problems problem, int againMs)
    {
        _timer = loop.Schedule(againMs, () => Ask(0, null));
        if (problem != _problem)
        {
            _problem = problem;
            changed();
        }
    }

    [GeneratedRegex("""^\S+ +BGP +(?<state>.*)$|"state" *: *"(?<state>[^"]*)""", RegexOptions.Multiline)]
    private static partial Regex Session();

    /// <summary>
    /// Matches the position before each protocol in BIRD's output, and before each address family in FRR's.
    /// </summary>
    [GeneratedRegex("""^(?=\w)|(?="(?:ipv[46]|l2Vpn)[A-Z]\w*" *: *\{)""", RegexOptions.Multiline)]
    private static partial Regex Sections();

    [GeneratedRegex("""Channel ipv(?<version>[46])(?:\n    .*)*|"ipv(?<version>[46])Unicast""")]
    private static partial Regex Family();

    [GeneratedRegex("State: +DOWN|Output filter: +REJECT")]
    private static partial Regex Closed();

    [GeneratedRegex(@"^\S+ +(OSPF|Babel|RIP) ", RegexOptions.Multiline)]
    private static partial Regex Interior();
}
