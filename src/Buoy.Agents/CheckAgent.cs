using System.Text;
using Buoy.Agents.NodeHealth;
using Buoy.Catalog;
using Buoy.Linux;

namespace Buoy.Agents;

/// <summary>
/// The agent ocf:buoy:Check. Pacemaker's probe operation also runs the check. The attribute is then known before the
/// scheduler places anything, so a floating IP that is found on this node is not stopped for a missing attribute.
/// </summary>
internal sealed class CheckAgent(EventLoop loop, AgentExecutorOptions options) : IAgent
{
    private const int MaxTimeoutMs = 3_600_000, MaxInARow = 1000, NameBytes = 15;
    private readonly Dictionary<string, State> _states = [];

    /// <summary>Whether a check's attribute is 0 on this node.</summary>
    public bool HasFailed(string resource) => _states.GetValueOrDefault(resource)?.Results.IsGood == false;

    /// <inheritdoc cref="CheckResults.IsUndecided"/>
    public bool IsUndecided(string resource) => _states.GetValueOrDefault(resource)?.Results.IsUndecided == true;

    public static (Parameters Check, long DampenMs) Read(ParameterReader reader)
    {
        var p = new Parameters(reader.Given("script"), reader.Given("process"), reader.Number("rise", 1, MaxInARow),
            reader.Number("fall", 1, MaxInARow), reader.Flag("init_fail"),
            (int)reader.Time("timeout", MaxTimeoutMs, "a time up to 1h"), reader.Text("user")!);
        long dampenMs = reader.Time("dampen", MaxTimeoutMs, "a time up to 1h");
        if (p is { Script: null, Process: null })
        {
            reader.Missing("script", "either script or process");
        }
        else if (p is { Script: not null, Process: { } process })
        {
            reader.Conflict("process", process, "either script or process");
        }

        return (p, dampenMs);
    }

    public IRunningOperation? Start(AgentRequest request, Action<Outcome> end)
    {
        var reader = new ParameterReader(BuiltInAgents.Check, request.Attributes);
        var (p, dampenMs) = Read(reader);
        _states.TryAdd(request.ResourceId, new State());
        var state = _states[request.ResourceId];
        Outcome? reply = request.Task switch
        {
            "stop" => new Outcome(Ocf.Ok),
            "meta-data" => new Outcome(Ocf.Ok, Output: BuiltInAgents.Check.MetaData()),
            "validate-all" => reader.Failure ?? new Outcome(Ocf.Ok),
            "start" => reader.Failure,
            "monitor" => reader.Failure is { } failure ? failure with { Rc = Ocf.NotRunning } : null,
            _ => new Outcome(Ocf.Unimplemented, $"Check has no action {request.Task}"),
        };
        state.DampenMs = dampenMs;
        if (request.Task == "start")
        {
            state.IsStarted = reply is null;
        }
        else if (request.Task == "stop")
        {
            state.IsStarted = false;
        }

        if (reply is { } given)
        {
            end(given);
            return null;
        }

        if (request.IntervalMs == 0)
        {
            // The attribute may have been deleted, and a clean-up is how an operator gets it back.
            state.Published = null;
        }

        long began = EventLoop.Now;
        return RunCheck(request, p, outcome =>
        {
            if (outcome.Status == OperationStatus.Cancelled)
            {
                end(outcome);
                return;
            }

            Count(request, state.Results, p, outcome, began);
            Publish(request, state, outcome.Reason, () => end(new Outcome(state.IsStarted ? Ocf.Ok : Ocf.NotRunning)));
        });
    }

    private void Count(AgentRequest request, CheckResults results, Parameters p, Outcome outcome, long began)
    {
        if (!CheckResults.IsUnanswered(outcome, p.Script))
        {
            results.OnResponse();
        }
        else if (results.Excuse(began, EventLoop.Now))
        {
            options.Log(new AgentLogLine(request.ResourceId, request.Task, false,
                $"the check got no answer, so its last result stands: {outcome.Reason}"));
            return;
        }

        // init_fail does not apply to a node that already serves, as when it is adopted from keepalived or gets a new
        // check.
        bool beginsFailed = p.BeginsFailed && results.IsGood is null && !HasFloatingIp();
        results.Count(outcome is { Rc: Ocf.Ok, Status: OperationStatus.Done }, p.Rise, p.Fall, beginsFailed);
    }

    private bool HasFloatingIp() =>
        options.Addresses is { } node && NotifyAgent.HasAnyOf(node.Plans.Values.Select(static plan => plan.Ip));

    private IRunningOperation? RunCheck(AgentRequest request, Parameters p, Action<Outcome> end)
    {
        if (p.Script is not null)
        {
            // Its output would fill the log once a second.
            return UserCommand.Run(loop, options, request with { TimeoutMs = p.TimeoutMs },
                $"exec >/dev/null 2>&1; {p.Script}", p.User, end);
        }

        // This runs outside the event loop, because a machine may have many thousands of processes.
        _ = Task.Run(() => Runs(p.Process!)).ContinueWith(
            found => loop.Post(() => end(found switch
            {
                { IsCompletedSuccessfully: false } =>
                    new Outcome(Ocf.Error, "cannot list the processes", Transient: TransientFailure.Unknown),
                { Result: true } => new Outcome(Ocf.Ok),
                _ => new Outcome(Ocf.Error, $"no process {p.Process}"),
            })), TaskScheduler.Default);
        return null;
    }

    /// <summary>
    /// Returns true if a process with this name runs. The kernel keeps only 15 bytes of a name. A zombie does not
    /// count.
    /// </summary>
    public static bool Runs(string name)
    {
        string wanted = Encoding.Latin1.GetString([.. Encoding.UTF8.GetBytes(name).Take(NameBytes)]);
        return Directory.EnumerateDirectories("/proc").Where(static d => char.IsAsciiDigit(d[^1])).Any(directory =>
        {
            try
            {
                string stat = File.ReadAllText($"{directory}/stat", Encoding.Latin1);
                int close = stat.LastIndexOf(')');
                return close > 0 && stat[(stat.IndexOf('(') + 1)..close] == wanted && stat[close + 2] != 'Z';
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                return false;
            }
        });
    }

    /// <summary>Sets the attribute if it has changed. If that fails, the next monitor tries again.</summary>
    private void Publish(AgentRequest request, State state, string reason, Action done)
    {
        if (state.Results.IsGood is not { } isGood || state.Published == isGood)
        {
            done();
            return;
        }

        options.Log(new AgentLogLine(request.ResourceId, request.Task, !isGood,
            isGood ? "the check succeeds" : $"the check has failed: {reason}"));
        string[] update = ["--update"];
        if (state.DampenMs != 0)
        {
            long delayMs = state.Published is null ? 0 : state.DampenMs;
            update = ["--delay", $"{delayMs}ms", "--update-both"];
        }

        _ = ProgramRunner.Run(
            loop, options, request, Path.Combine(options.ToolDirectory ?? "/usr/sbin", "attrd_updater"),
            ["--name", request.ResourceId, .. update, isGood ? "1" : "0"], AgentEnvironment.Inherited(),
            static r => new Outcome(r.End.Code), outcome =>
            {
                state.Published = outcome.Rc == Ocf.Ok ? isGood : null;
                done();
            });
    }

    internal sealed record Parameters(
        string? Script, string? Process, int Rise, int Fall, bool BeginsFailed, int TimeoutMs, string User);

    private sealed class State
    {
        public CheckResults Results { get; } = new();

        public bool IsStarted { get; set; }

        public long DampenMs { get; set; }

        public bool? Published { get; set; }
    }
}
