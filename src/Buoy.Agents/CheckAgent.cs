using System.Text;
using Buoy.Agents.NodeHealth;
using Buoy.Catalog;
using Buoy.Linux;
using Buoy.Linux.Files;

namespace Buoy.Agents;

/// <summary>
/// The agent ocf:buoy:Check. Pacemaker's probe operation also runs the check. The attribute is then known before the
/// scheduler places anything, so a floating IP that is found on this node is not stopped for a missing attribute.
/// </summary>
internal sealed class CheckAgent(EventLoop loop, AgentExecutorOptions options) : IAgent
{
    private const int MaxTimeoutMs = 3_600_000, MaxInARow = 1000, NameBytes = 15;

    /// <summary>As in keepalived, a weighted number below the negative limit is a fault. 100 is one priority.</summary>
    private const int MaxWeighted = 253, ScorePerPriority = 100;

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
        if (reader.Given("file") is { } path)
        {
            p = p with
            {
                File = new(path, reader.Number("weight", -int.MaxValue, int.MaxValue),
                    reader.Number("initial", -int.MaxValue, int.MaxValue)),
            };
        }

        if (p.File is not null && (p.Script ?? p.Process) is not null)
        {
            reader.Conflict("file", p.File.Path, "only one of script, process and file");
        }
        else if (p is { Script: null, Process: null, File: null })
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

        // A file's number is dampened, and its fault is not.
        state.DampenMs = p.File is null ? dampenMs : 0;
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
            state.PublishedScore = null;
        }

        long began = EventLoop.Now;
        if (p.File is null)
        {
            return RunCheck(request, p, OnOutcome);
        }

        ReadFile(request, state, p.File, dampenMs, OnOutcome);
        return null;

        void OnOutcome(Outcome outcome)
        {
            if (outcome.Status == OperationStatus.Cancelled)
            {
                end(outcome);
                return;
            }

            Count(request, state.Results, p, outcome, began);
            Publish(request, state, outcome.Reason, () => end(new Outcome(state.IsStarted ? Ocf.Ok : Ocf.NotRunning)));
        }
    }

    /// <summary>Sets the score first, because the check's own attribute lets the floating IP onto this node.</summary>
    private void ReadFile(AgentRequest request, State state, TrackedFile file, long dampenMs, Action<Outcome> end) =>
        _ = Task.Run(() => NumberFile.Read(file.Path)).ContinueWith(read => loop.Post(() =>
        {
            if (!read.IsCompletedSuccessfully)
            {
                end(new Outcome(Ocf.Error, $"cannot read {file.Path}"));
                return;
            }

            long number = read.Result ?? file.Initial;
            long weighted = number * file.Weight;
            var outcome = weighted < -MaxWeighted ? new Outcome(Ocf.Error, $"{file.Path} has {number}") : new(Ocf.Ok);
            long score = Math.Clamp(weighted, -MaxWeighted, MaxWeighted) * ScorePerPriority;
            if (score == state.PublishedScore)
            {
                end(outcome);
                return;
            }

            Update(request, $"{request.ResourceId}-score", $"{score}", dampenMs, state.PublishedScore is null, isSet =>
            {
                state.PublishedScore = isSet ? score : null;
                end(outcome);
            });
        }), TaskScheduler.Default);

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
        Update(request, request.ResourceId, isGood ? "1" : "0", state.DampenMs, state.Published is null, isSet =>
        {
            state.Published = isSet ? isGood : null;
            done();
        });
    }

    private void Update(AgentRequest request, string name, string value, long dampenMs, bool isFirst, Action<bool> done)
    {
        long delayMs = isFirst ? 0 : dampenMs;
        string[] update = dampenMs == 0 ? ["--update"] : ["--delay", $"{delayMs}ms", "--update-both"];
        _ = ProgramRunner.Run(
            loop, options, request, Path.Combine(options.ToolDirectory ?? "/usr/sbin", "attrd_updater"),
            ["--name", name, .. update, value], AgentEnvironment.Inherited(),
            static r => new Outcome(r.End.Code), outcome => done(outcome.Rc == Ocf.Ok));
    }

    internal sealed record Parameters(
        string? Script, string? Process, int Rise, int Fall, bool BeginsFailed, int TimeoutMs, string User)
    {
        public TrackedFile? File { get; init; }
    }

    internal sealed record TrackedFile(string Path, int Weight, int Initial);

    private sealed class State
    {
        public CheckResults Results { get; } = new();

        public bool IsStarted { get; set; }

        public long DampenMs { get; set; }

        public bool? Published { get; set; }

        public long? PublishedScore { get; set; }
    }
}
