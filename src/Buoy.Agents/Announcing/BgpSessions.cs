using System.Net.Sockets;
using System.Text.RegularExpressions;
using Buoy.Linux;

namespace Buoy.Agents.Announcing;

/// <summary>
/// Asks BIRD or FRR, read-only, whether a BGP session is established. A route that nobody announces is the likeliest
/// fault of <c>announce=route</c>, and must show before a failover needs it.
/// </summary>
/// <param name="changed"><see cref="ProblemOf"/> has changed.</param>
internal sealed partial class BgpSessions(EventLoop loop, AgentExecutorOptions options, Action changed) : IDisposable
{
    private const int TimeoutMs = 5000;

    /// <summary>vtysh costs ten times the CPU time of birdc.</summary>
    private static readonly Speaker[] Speakers =
    [
        new("BIRD", "/usr/sbin/birdc", "/run/bird/bird.ctl", ["-r", "show", "protocols", "all"], 1000),
        new("FRR", "/usr/bin/vtysh", "/run/frr/bgpd.vty", ["-u", "-d", "bgpd", "-c", "show bgp summary json"], 2000),
    ];

    private static readonly Lazy<bool> UsesFrr = new(static () =>
        Path.Exists(Speakers[1].Socket) || (File.Exists(Speakers[1].Program) && !File.Exists(Speakers[0].Program)));

    private EventLoop.LoopTimer? _timer;
    private ProcessRun? _run;
    private bool _looks;
    private Problems _problem;

    private readonly record struct Problems(string? V4, string? V6);

    private sealed record Speaker(string Name, string Program, string Socket, string[] Arguments, int EveryMs);

    /// <summary>Null: a session is established, or something else announces the routes and cannot be asked.</summary>
    public string? ProblemOf(AddressFamily family) => family == AddressFamily.InterNetwork ? _problem.V4 : _problem.V6;

    /// <summary>FRR announces the routes: it runs, or it alone is installed. Fixed for a daemon's life.</summary>
    public static bool HasFrr => UsesFrr.Value;

    /// <summary>What the output of either program says; null: no fault.</summary>
    /// <param name="version">4 or 6: only sessions that would carry such a route count.</param>
    internal static string? Judge(string name, string output, int version)
    {
        var sessions = Sections().Split(output).SelectMany(static section => Session().Matches(section).Select(m =>
            (IsUp: m.Groups["state"].Value.Contains("Established", StringComparison.Ordinal), Section: section)))
            .ToList();
        return sessions.Exists(s => s.IsUp && Carries(s.Section)) ? null
            : sessions.Exists(static s => s.IsUp) ? $"{name} has no established BGP session that exports IPv{version}"
            : sessions.Count > 0 ? $"{name} has no established BGP session"
            : Interior().IsMatch(output) ? null : $"{name} has no BGP neighbour";

        // BIRD 1 names no family.
        bool Carries(string section) => Family().Matches(section) is var families && (families.Count == 0
            || families.Any(f => f.Groups["version"].Value == $"{version}" && !Closed().IsMatch(f.Value)));
    }

    /// <summary>Begins to look, unless it does.</summary>
    public void Begin()
    {
        if (!_looks)
        {
            _looks = true;
            Ask(0, null);
        }
    }

    /// <summary>Ends the looks, until the next <see cref="Begin"/>.</summary>
    public void Dispose()
    {
        (_looks, _problem) = (false, default);
        _timer?.Cancel();
        _run?.Abort();
    }

    /// <param name="problem">That of a speaker which was asked before.</param>
    private void Ask(int from, Problems? problem)
    {
        int index = Array.FindIndex(Speakers, from, static s => File.Exists(s.Program) && Path.Exists(s.Socket));
        if (index < 0)
        {
            string[] installed = [.. Speakers.Where(static s => File.Exists(s.Program)).Select(static s => s.Name)];
            string? none = installed.Length == 0 ? null : $"{string.Join(" or ", installed)} does not run";
            Tell(problem ?? new(none, none), Speakers[Math.Max(0, from - 1)].EveryMs);
            return;
        }

        var speaker = Speakers[index];
        try
        {
            _run = ProcessRun.Start(loop, speaker.Program, speaker.Arguments,
                AgentEnvironment.Lines(AgentEnvironment.WithPath(options)), TimeoutMs, static (_, _) => { }, r =>
                {
                    if (!r.Aborted)
                    {
                        _run = null;
                        string? silent = r.TimedOut || r.End.Code != 0 ? $"{speaker.Name} does not respond" : null;
                        Heard(silent ?? Judge(speaker.Name, r.Output, 4), silent ?? Judge(speaker.Name, r.Output, 6));
                    }
                });
        }
        catch (LinuxException)
        {
            // This machine's want of memory or processes says nothing about the session.
            Tell(_problem, speaker.EveryMs);
        }

        void Heard(string? v4, string? v6)
        {
            var first = problem ?? new(v4, v6);
            Ask(index + 1, new(v4 is null ? null : first.V4, v6 is null ? null : first.V6));
        }
    }

    private void Tell(Problems problem, int againMs)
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

    /// <summary>Before each protocol of BIRD, and each address family of FRR.</summary>
    [GeneratedRegex("""^(?=\w)|(?="(?:ipv[46]|l2Vpn)[A-Z]\w*" *: *\{)""", RegexOptions.Multiline)]
    private static partial Regex Sections();

    [GeneratedRegex("""Channel ipv(?<version>[46])(?:\n    .*)*|"ipv(?<version>[46])Unicast""")]
    private static partial Regex Family();

    [GeneratedRegex("State: +DOWN|Output filter: +REJECT")]
    private static partial Regex Closed();

    [GeneratedRegex(@"^\S+ +(OSPF|Babel|RIP) ", RegexOptions.Multiline)]
    private static partial Regex Interior();
}
