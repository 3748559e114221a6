using System.Text.RegularExpressions;
using Buoy.Linux;

namespace Buoy.Agents.Announcing;

/// <summary>
/// Asks BIRD or FRR, read-only, whether a BGP session is established. A route that nobody announces is the likeliest
/// fault of <c>announce=route</c>, and must show before a failover needs it.
/// </summary>
/// <param name="changed"><see cref="Problem"/> has changed.</param>
internal sealed partial class BgpSessions(EventLoop loop, AgentExecutorOptions options, Action changed) : IDisposable
{
    private const int TimeoutMs = 5000;

    /// <summary>vtysh costs ten times the CPU time of birdc.</summary>
    private static readonly Speaker[] Speakers =
    [
        new("BIRD", "/usr/sbin/birdc", "/run/bird/bird.ctl", ["-r", "show", "protocols"], 1000),
        new("FRR", "/usr/bin/vtysh", "/run/frr/bgpd.vty", ["-u", "-d", "bgpd", "-c", "show bgp summary json"], 2000),
    ];

    private static readonly Lazy<bool> UsesFrr = new(static () =>
        Path.Exists(Speakers[1].Socket) || (File.Exists(Speakers[1].Program) && !File.Exists(Speakers[0].Program)));

    private EventLoop.LoopTimer? _timer;
    private ProcessRun? _run;
    private bool _looks;

    private sealed record Speaker(string Name, string Program, string Socket, string[] Arguments, int EveryMs);

    /// <summary>Null: a session is established, or something else announces the routes and cannot be asked.</summary>
    public string? Problem { get; private set; }

    /// <summary>FRR announces the routes: it runs, or it alone is installed. Fixed for a daemon's life.</summary>
    public static bool HasFrr => UsesFrr.Value;

    /// <summary>What the output of either program says; null: no fault.</summary>
    internal static string? Judge(string name, string output)
    {
        var states = Session().Matches(output).Select(static m => m.Groups["state"].Value.Trim()).ToList();
        return states.Exists(static s => s.Contains("Established", StringComparison.Ordinal)) ? null
            : states.Count > 0 ? $"{name} has no established BGP session"
            : Interior().IsMatch(output) ? null : $"{name} has no BGP neighbour";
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
        (_looks, Problem) = (false, null);
        _timer?.Cancel();
        _run?.Abort();
    }

    /// <param name="problem">That of a speaker which was asked before.</param>
    private void Ask(int from, string? problem)
    {
        int index = Array.FindIndex(Speakers, from, static s => File.Exists(s.Program) && Path.Exists(s.Socket));
        if (index < 0)
        {
            string[] installed = [.. Speakers.Where(static s => File.Exists(s.Program)).Select(static s => s.Name)];
            Tell(problem ?? (installed.Length == 0 ? null : $"{string.Join(" or ", installed)} does not run"),
                Speakers[Math.Max(0, from - 1)].EveryMs);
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
                        Heard(r.TimedOut || r.End.Code != 0 ? $"{speaker.Name} does not respond"
                            : Judge(speaker.Name, r.Output));
                    }
                });
        }
        catch (LinuxException)
        {
            // This machine's want of memory or processes says nothing about the session.
            Tell(Problem, speaker.EveryMs);
        }

        void Heard(string? verdict)
        {
            if (verdict is null)
            {
                Tell(null, speaker.EveryMs);
            }
            else
            {
                Ask(index + 1, problem ?? verdict);
            }
        }
    }

    private void Tell(string? problem, int againMs)
    {
        _timer = loop.Schedule(againMs, () => Ask(0, null));
        if (problem != Problem)
        {
            Problem = problem;
            changed();
        }
    }

    [GeneratedRegex("""^\S+ +BGP +(?<state>.*)$|"state" *: *"(?<state>[^"]*)""", RegexOptions.Multiline)]
    private static partial Regex Session();

    [GeneratedRegex(@"^\S+ +(OSPF|Babel|RIP) ", RegexOptions.Multiline)]
    private static partial Regex Interior();
}
