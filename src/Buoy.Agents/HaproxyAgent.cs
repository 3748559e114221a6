using Buoy.Agents.Balancer;
using Buoy.Catalog;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;

namespace Buoy.Agents;

/// <summary>
/// The built-in agent ocf:heartbeat:haproxy. It runs Buoy's balancer as a child of this process, or a real HAProxy if
/// <c>binpath</c> is set. A <see cref="BalancerSupervisor"/> owns each resource's processes.
/// </summary>
internal sealed class HaproxyAgent : IAgent, IDisposable, IBalancerSupervision, Network.Floating.IAddressBalancers
{
    private readonly EventLoop _loop;
    private readonly AgentExecutorOptions _options;
    private readonly Action<string, Outcome> _report;
    private readonly BalancerLauncher _launcher;
    private readonly Dictionary<string, BalancerSupervisor> _supervisors = [];

    /// <summary>
    /// The supervisors whose status page check has failed. Their next stop terminates the process without draining.
    /// </summary>
    private readonly HashSet<BalancerSupervisor> _failedStatusPages = [];

    public HaproxyAgent(EventLoop loop, AgentExecutorOptions options, Action<string, Outcome> report)
    {
        _loop = loop;
        _options = options;
        _report = report;
        _launcher = new BalancerLauncher(loop, options);
        Readiness = new HaproxyAgentReadiness(loop, (request, p, end) => Check(request, p, end, quiet: true))
        {
            IsInstalling = resource => _options.Balancers?.Installations.IsUnderWay(resource) == true,
            LoadsDisk = resource => TreeOf(resource) is null,
        };
        if (_options.Addresses is { } node)
        {
            node.Balancers = this;
            node.Changed += () => _supervisors.Values.ToList().ForEach(static s => s.Reconcile());
        }
    }

    /// <summary>Whether this node could start each resource's balancer.</summary>
    public HaproxyAgentReadiness Readiness { get; }

    public IEnumerable<(string Resource, string Text)> ForeignListeners =>
        from s in _supervisors where s.Value.ForeignListener is not null select (s.Key, s.Value.ForeignListener!);

    /// <summary>
    /// Called to reload a balancer's resource. The flag is true if the process received SIGUSR2, and false if it is
    /// only being adopted.
    /// </summary>
    public Action<string, bool> ReloadAsked { get; set; } = static (_, _) => { };

    /// <summary>
    /// A message if this node's only started balancer hangs, otherwise null. With several balancers it is always null,
    /// because it is unknown which address belongs to which.
    /// </summary>
    public string? Fault
    {
        get
        {
            if (_supervisors.Values.Select(static s => s.Started).OfType<BalancerProcess>().ToList()
                is [{ HangsForMs: { } ms }])
            {
                return $"its balancer hangs (no heartbeat for {ms} ms)";
            }

            return null;
        }
    }

    public BalancerRole RoleOf(string resource) => SupervisorOf(resource) switch
    {
        { Started: not null } => BalancerRole.Started,
        { Obstacle: null } => BalancerRole.Passive,
        _ => BalancerRole.None,
    };

    public (bool Listens, string? StandbyError, DateTimeOffset FailsSince) StateOf(string resource)
    {
        var supervisor = SupervisorOf(resource);
        return (supervisor.HasProcess, supervisor.StandbyError, supervisor.FailsSince);
    }

    public void Tune(string resource, BalancerTuning tuning) => SupervisorOf(resource).Tune(tuning);

    public void Dismiss(string resource) => SupervisorOf(resource).Dismiss();

    public string? Obstacle(string resource) => SupervisorOf(resource).Obstacle;

    public IEnumerable<int> Sockets(string resource) => SupervisorOf(resource).Listeners;

    /// <inheritdoc cref="BalancerSupervisor.AfterClientsLeft"/>
    public void AfterClientsLeft(string resource, Action then) => SupervisorOf(resource).AfterClientsLeft(then);

    public IRunningOperation? Start(AgentRequest request, Action<Outcome> end)
    {
        if (request.Task == "meta-data")
        {
            end(new Outcome(Ocf.Ok, Output: BuiltInAgents.Haproxy.MetaData()));
            return null;
        }

        var p = HaproxyParameters.Read(request, _options, out var failure);
        if (p is null)
        {
            // With invalid parameters, nothing can have been started.
            end(request.Task switch
            {
                "stop" => new Outcome(Ocf.Ok),
                "monitor" or "status" => failure with { Rc = Ocf.NotRunning },
                _ => failure,
            });
            return null;
        }

        if (p.BinPath is { } program && IsOurs(program))
        {
            p = p with { BinPath = null };
        }

        var supervisor = SupervisorOf(request.ResourceId);
        supervisor.OnOperation(request, p);
        Readiness.OnOperation(request with { RefusesDamagedPem = false }, p);
        if (_options.Balancers is { } balancers)
        {
            BalancerSetup? setup = null;
            if (p.BinPath is null)
            {
                setup = new BalancerSetup(
                    request.ResourceId, _options.BalancerCommand, p.FileArguments(),
                    _launcher.PathOf(request.ResourceId, BalancerLauncher.LoadedSuffix));
            }

            balancers.SetSetup(request.ResourceId, setup);
        }

        if (p.BinPath is null && request is { Task: "monitor" or "reload", IntervalMs: 0 })
        {
            BalancerUnit.Activate(_loop, _options, request);
        }

        // A process that no daemon started sends no heartbeat. Recurring monitors begin when maintenance mode ends, so
        // that is when a child of this daemon replaces it.
        if (p.BinPath is null && request.IntervalMs > 0 && supervisor.RunsOutside)
        {
            _loop.Post(() => AskForReload(request.ResourceId, isByOperator: false));
        }
        else if (p.BinPath is null && request.IntervalMs > 0)
        {
            supervisor.ReplaceIfUnwatched();
        }

        switch (request.Task)
        {
            case "start":
                return Up(supervisor, request, p, o =>
                {
                    bool succeeded = o is { Rc: Ocf.Ok, Status: OperationStatus.Done };
                    Readiness.Started(request.ResourceId, succeeded, o.Reason);
                    end(o);
                });
            case "reload":
                return Reload(supervisor, request, p, o =>
                {
                    bool wouldStillStart = o.Reason.Contains(DamagedPemSetting.Advice, StringComparison.Ordinal);
                    if (o.Rc != Ocf.NotRunning && !wouldStillStart)
                    {
                        Readiness.Reloaded(request.ResourceId, o.Rc == Ocf.Ok ? null : o.Reason);
                    }

                    end(o);
                });
            case "stop":
                bool keeps = request.Attributes.ContainsKey(AddressMove.Successor)
                    && !_failedStatusPages.Contains(supervisor)
                    && (_options.Addresses?.HasClients(request.ResourceId) == true
                        || (p.BinPath is null && Readiness.HasProblem(request.ResourceId)));
                _failedStatusPages.Remove(supervisor);
                return supervisor.Stop(request, p, keeps, end);
            case "monitor" or "status":
                return Monitor(supervisor, request, p, end);
            case "reload-agent":
                // The supervisor has taken the new parameters above.
                return Monitor(supervisor, request, p with { StatusUrl = null }, end);
            case "validate-all" when BalancerTuning.Read(request.Attributes).Problem is { } problem:
                end(new Outcome(Ocf.NotConfigured, problem));
                return null;
            case "validate-all":
                return Check(request, p, end);
            default:
                end(new Outcome(Ocf.Unimplemented, $"haproxy has no action {request.Task}"));
                return null;
        }
    }

    /// <summary>
    /// Called when the daemon exits. Returns the PIDs of the processes with draining connections, which a
    /// <see cref="DrainKeeper"/> takes over.
    /// </summary>
    public IReadOnlyList<int> Leave() => [.. _supervisors.Values.SelectMany(static s => s.Leave())];

    public void Dispose()
    {
        foreach (var supervisor in _supervisors.Values)
        {
            supervisor.Dispose();
        }

        Readiness.Dispose();
    }

    /// <summary>Null if the resource's next process would load the disk.</summary>
    private string? TreeOf(string resource) => _options.Balancers?.Served?.IndexOf(resource);

    private void AskForReload(string resource, bool isByOperator)
    {
        if (TreeOf(resource) is not null && _options.Balancers?.TryAskForReload(resource) == true)
        {
            return;
        }

        ReloadAsked(resource, isByOperator);
    }

    private BalancerSupervisor SupervisorOf(string resource)
    {
        if (_supervisors.TryGetValue(resource, out var there))
        {
            return there;
        }

        var supervisor =
            new BalancerSupervisor(_loop, _options, resource, _launcher, outcome => _report(resource, outcome))
            {
                ReloadRequested = () => AskForReload(resource, isByOperator: true),
                IsInDoubt = () => Readiness.IsInDoubt(resource),
                StandbyStarted = () => Readiness.StandbyStarted(resource),
            };
        _supervisors[resource] = supervisor;
        return supervisor;
    }

    private IRunningOperation? Up(
        BalancerSupervisor supervisor, AgentRequest request, HaproxyParameters p, Action<Outcome> end)
    {
        foreach (string name in p.Unknown)
        {
            _options.Log(
                new AgentLogLine(request.ResourceId, "start", true, $"parameter {name} is unknown to haproxy"));
        }

        if (supervisor.Started is { } there)
        {
            end(there.HangsForMs is null ? new Outcome(Ocf.Ok) : BalancerSupervisor.Hanging(there));
            return null;
        }

        bool loadsDisk = p.BinPath is not null || TreeOf(request.ResourceId) is null;
        if (loadsDisk && !File.Exists(p.ConfFile) && !supervisor.HasProcess)
        {
            end(new Outcome(Ocf.NotInstalled, $"parameter conffile=\"{p.ConfFile}\": no such file"));
            return null;
        }

        // A real HAProxy's configuration is checked first, so that its own message becomes the exit reason.
        if (p.BinPath is null)
        {
            return supervisor.Start(request, p, again: false, end);
        }

        return Checked(request, p, quiet: false, end, _ => supervisor.Start(request, p, again: false, end));
    }

    /// <summary>
    /// Loads a changed configuration without losing a connection. The files are checked, the next process takes over
    /// the listening sockets, and only then does the previous one begin its soft stop. After any error, the previous
    /// process keeps running.
    /// </summary>
    private IRunningOperation? Reload(
        BalancerSupervisor supervisor, AgentRequest request, HaproxyParameters p, Action<Outcome> end)
    {
        // A commit has already checked the files. But with no process to replace, only another check tells the
        // readiness.
        bool isChecked = _options.Balancers?.Installations.IsChecked(request.ResourceId) == true;
        if (!isChecked || request.RefusesDamagedPem || !supervisor.HasProcess)
        {
            return CheckAndReload(supervisor, request, p, end);
        }

        if (supervisor.Started is not null)
        {
            return supervisor.Start(request, p, again: true, end);
        }

        return supervisor.ReloadStandby(outcome =>
        {
            if (outcome is { Rc: Ocf.NotRunning, Reason: "" })
            {
                Readiness.StandbyReloaded(request.ResourceId);
            }

            end(outcome);
        });
    }

    private OperationStep CheckAndReload(
        BalancerSupervisor supervisor, AgentRequest request, HaproxyParameters p, Action<Outcome> end) =>
        Checked(request, p, quiet: true, end, output =>
        {
            string[] lines = output.Split('\n');
            string warnings = string.Join('\n', ReloadWarnings.OfCheck(lines)
                .Concat(_options.Balancers?.ReloadLosses(request.ResourceId, RoleOf(request.ResourceId), lines) ?? []));
            void End(Outcome outcome) => end(outcome with { Output = warnings });
            if (supervisor.Started is not { } former)
            {
                return supervisor.ReloadStandby(End);
            }

            if (p is { BinPath: not null } && p.Extra.Any(static a => a is "-W" or "-Ws"))
            {
                former.Signal(ProcessControl.SigUsr2);
                End(new Outcome(Ocf.Ok));
                return null;
            }

            return supervisor.Start(request, p, again: true, End);
        });

    /// <summary>Checks the files, and goes on with <paramref name="next"/> if they are good.</summary>
    /// <param name="next">Called with the check's output.</param>
    private OperationStep Checked(AgentRequest request, HaproxyParameters p, bool quiet, Action<Outcome> end,
        Func<string, IRunningOperation?> next)
    {
        IRunningOperation? running = null;
        running = Check(request, p, outcome =>
        {
            if (outcome is { Rc: Ocf.Ok, Status: OperationStatus.Done })
            {
                running = next(outcome.Output);
            }
            else
            {
                end(outcome);
            }
        }, quiet);
        return new OperationStep { OnAbort = () => running?.Abort() };
    }

    private IRunningOperation? Monitor(
        BalancerSupervisor supervisor, AgentRequest request, HaproxyParameters p, Action<Outcome> end)
    {
        if (supervisor.Started is { HangsForMs: null } && p.StatusUrl is { } url)
        {
            return StatusPage.Ask(_loop, url, request.TimeoutMs, outcome =>
            {
                if (outcome.Rc == Ocf.Ok)
                {
                    _failedStatusPages.Remove(supervisor);
                }
                else
                {
                    _failedStatusPages.Add(supervisor);
                }

                end(outcome);
            });
        }

        end(supervisor.Started switch
        {
            null => new Outcome(Ocf.NotRunning),
            { HangsForMs: null } => new Outcome(Ocf.Ok),
            { } process => BalancerSupervisor.Hanging(process),
        });
        return null;
    }

    /// <summary>
    /// Runs the program's configuration check (<c>-c</c>). Buoy's balancer also checks everything else that a start
    /// needs. A failure is attributed to this node and not to the parameters, because another node may be fine.
    /// </summary>
    private IRunningOperation? Check(AgentRequest request, HaproxyParameters p, Action<Outcome> end, bool quiet = false)
    {
        string path = p.BinPath ?? _options.BalancerCommand[0];
        List<string> arguments = p.BinPath is null ? [.. _options.BalancerCommand.Skip(1)] : [];
        arguments.AddRange(["-c", .. p.FileArguments()]);
        var environment = AgentEnvironment.ForBalancer();
        environment["BUOY_CHECK_START"] = "1";

        // A revision must start. But an operator's reload must not replace a good process by a worse one.
        environment[DamagedPemSetting.Variable] =
            request.RefusesDamagedPem ? DamagedPemSetting.Refuse : DamagedPemSetting.Accept;
        environment[ReferencedFiles.ServedVariable] = TreeOf(request.ResourceId) ?? "";
        _options.Balancers?.Served?.Use(request.ResourceId, environment);

        Outcome Judge(ProcessResult r)
        {
            if (r is { End: { Code: 0, Signalled: false }, TimedOut: false })
            {
                return new Outcome(Ocf.Ok, Output: string.Join('\n', r.Errors.Append(r.Output)));
            }

            if (r.TimedOut)
            {
                return new Outcome(Ocf.NotInstalled, "the check of its configuration does not end");
            }

            // The reason goes into the log and the status. Only an operator's reload gets it whole, as its output.
            string reason = StartupErrorParser.Reason(r.Errors);
            return new Outcome(Ocf.NotInstalled, BalancerMessages.WithoutQuotedWords(reason),
                Output: request.RefusesDamagedPem ? reason : "");
        }

        if (!quiet)
        {
            var options = _options with { Log = LogWithoutQuotedWords };
            return ProgramRunner.Run(_loop, options, request, path, arguments, environment, Judge, end);
        }

        try
        {
            return ProcessRun.Start(
                _loop, path, arguments, AgentEnvironment.Lines(environment), request.TimeoutMs, static (_, _) => { },
                r => end(Judge(r)));
        }
        catch (LinuxException e)
        {
            end(new Outcome(Ocf.NotInstalled, e.Message));
            return null;
        }
    }

    private void LogWithoutQuotedWords(AgentLogLine line)
    {
        if (!BalancerMessages.IsIndented(line.Text))
        {
            _options.Log(line with { Text = BalancerMessages.WithoutQuotedWords(line.Text) });
        }
    }

    /// <summary>
    /// Returns true if the path is this program or a link to it, for example under HAProxy's name. It is then started
    /// as the built-in balancer.
    /// </summary>
    private static bool IsOurs(string program)
    {
        try
        {
            return (File.ResolveLinkTarget(program, returnFinalTarget: true)?.FullName
                ?? program) == Environment.ProcessPath;
        }
        catch (IOException)
        {
            return false;
        }
    }
}
