using Buoy.Linux;

namespace Buoy.Agents.Fencing;

/// <summary>
/// The names of the operations and attributes that a fence device has in addition to those of a resource.
/// </summary>
public static class FenceTask
{
    /// <summary>
    /// The operation that checks whether the device can fence <see cref="Target"/>. Status 0 means yes, 7 means no, and
    /// any other means that it is unknown.
    /// </summary>
    public const string Query = "can-fence";

    /// <summary>The attribute that names the machine to fence.</summary>
    public const string Target = "CRM_meta_fence_target";

    /// <summary>The attribute that names the device, if that is not the operation's resource.</summary>
    public const string Device = "CRM_meta_fence_device";

    /// <summary>The attribute that names the node on which the agent runs.</summary>
    public const string Node = "CRM_meta_on_node";

    /// <summary>
    /// The attribute with the milliseconds to wait in addition to the device's own delay. A negative value disables all
    /// waiting.
    /// </summary>
    public const string Delay = "CRM_meta_fence_delay";
}

/// <summary>
/// Runs fence agents (FenceAgentAPI): programs that read their parameters from standard input, one per line. As a
/// resource, a device is <i>started</i> when its monitor succeeds, and stays so until it is stopped or the daemon
/// exits. Fencing actions run outside the resource's own queue of operations. <c>pcmk_action_limit</c> applies to all
/// of them together, and fencing takes priority over waiting monitors.
/// </summary>
internal sealed class FenceAgent(EventLoop loop, AgentExecutorOptions options) : IAgent
{
    private const long ListHoldsMs = 60_000;
    private readonly Dictionary<string, Device> _devices = [];
    private readonly Dictionary<string, FenceMetaData> _metaData = [];

    /// <summary>What this node knows of a device.</summary>
    private sealed class Device
    {
        public bool Started { get; set; }

        public int Running { get; set; }

        public LinkedList<Action> Waiting { get; } = [];

        /// <summary>The machines that its list action returned, and when that cached result expires.</summary>
        public (IReadOnlySet<string> Names, long Until)? Listed { get; set; }
    }

    /// <summary>Returns the path of an agent's program, or null if it is not installed.</summary>
    public static string? Find(string type, AgentExecutorOptions options)
    {
        if (!type.Contains('/')
            && options.FenceDirectories.Select(f => Path.Combine(f, type)).FirstOrDefault(File.Exists) is { } path)
        {
            return path;
        }

        return GluePlugin.Find(type, options);
    }

    public IRunningOperation? Start(AgentRequest request, Action<Outcome> end)
    {
        string id = request.Attributes.GetValueOrDefault(FenceTask.Device, request.ResourceId);
        if (!_devices.TryGetValue(id, out var device))
        {
            device = new Device();
            _devices[id] = device;
        }

        switch (request.Task)
        {
            case "stop":
                device.Started = false;
                device.Listed = null;
                end(new Outcome(Ocf.Ok));
                return null;
            case "monitor" when request.IntervalMs == 0 && !request.Attributes.ContainsKey(FenceTask.Device):
                end(new Outcome(device.Started ? Ocf.Ok : Ocf.NotRunning));
                return null;
            case "start" or "monitor" or "status" or "list" or "on" or "off" or "reboot" or "meta-data"
                or "validate-all" or FenceTask.Query:
                break;
            default:
                end(new Outcome(Ocf.Unimplemented, $"fence devices have no action {request.Task}"));
                return null;
        }

        if (Find(request.Agent.Type, options) is not { } path)
        {
            end(ProgramRunner.NotInstalled(Path.Combine(options.FenceDirectories[^1], request.Agent.Type)));
            return null;
        }

        var call = new Call(this, device, request, path, end);
        call.Begin();
        return call;
    }

    /// <summary>
    /// One operation. It reads the meta-data (once per agent), waits for the delay, waits for a free slot at the
    /// device, and runs the agent, retrying while it fails and time remains.
    /// </summary>
    private sealed class Call(FenceAgent owner, Device device, AgentRequest request, string path, Action<Outcome> end)
        : IRunningOperation
    {
        private readonly FenceOptions _options = FenceOptions.Read(request.Attributes);
        private readonly bool _isPlugin = GluePlugin.Find(request.Agent.Type, owner.Options) == path;
        private FenceMetaData _metaData = FenceMetaData.Unknown;
        private EventLoop.LoopTimer? _timer;
        private ProcessRun? _process;
        private LinkedListNode<Action>? _place;

        /// <summary>Whether this operation holds one of the device's slots (<c>pcmk_action_limit</c>).</summary>
        private bool _holdsSlot;
        private bool _ended;
        private long _deadline;
        private int _tries;

        private string? Target => request.Attributes.GetValueOrDefault(FenceTask.Target);

        private bool IsOnTarget => string.Equals(
            Target, request.Attributes.GetValueOrDefault(FenceTask.Node), StringComparison.OrdinalIgnoreCase);

        private bool Fences => request.Task is "off" or "reboot" or "on";

        public void Begin()
        {
            if (request.Task == "meta-data")
            {
                Run("metadata", null, request.TimeoutMs, r => Finish(OutcomeOf(r, request.TimeoutMs)));
            }
            else if (_isPlugin)
            {
                _metaData = GluePlugin.MetaData;
                Delay();
            }
            else if (owner._metaData.TryGetValue(path, out var known))
            {
                _metaData = known;
                Delay();
            }
            else
            {
                Run("metadata", null, request.TimeoutMs, r =>
                {
                    if (r is { TimedOut: false, End: { Signalled: false, Code: 0 } })
                    {
                        _metaData = FenceMetaData.Read(r.Output);
                        owner._metaData[path] = _metaData;
                    }

                    Delay();
                });
            }
        }

        /// <inheritdoc/>
        public void Abort()
        {
            _timer?.Cancel();
            if (_process is { } running)
            {
                running.Abort();
            }
            else
            {
                Finish(new Outcome(Ocf.Error, "", OperationStatus.Cancelled));
            }
        }

        private void Delay()
        {
            long wait = 0;
            if (request.Task is "off" or "reboot" && Target is { } target)
            {
                // A requested delay of -1 also turns off the device's own delay.
                string asked = request.Attributes.GetValueOrDefault(FenceTask.Delay, "0");
                if (!asked.StartsWith('-'))
                {
                    wait = _options.DelayMs(target, Random.Shared.NextDouble()) + (Interval.Parse(asked, 1) ?? 0);
                }
            }

            if (wait > 0)
            {
                owner.Log(request, $"waits {Interval.Text(wait)} before it fences {Target}");
                _timer = owner.Loop.Schedule(wait, Enter);
            }
            else
            {
                Enter();
            }
        }

        private void Enter()
        {
            if (_options.ActionLimit > 0 && device.Running >= _options.ActionLimit)
            {
                _place = Fences ? device.Waiting.AddFirst(Work) : device.Waiting.AddLast(Work);
            }
            else
            {
                device.Running++;
                Work();
            }
        }

        private void Work()
        {
            _place = null;
            _holdsSlot = true;
            if (_ended)
            {
                Leave();
                return;
            }

            _deadline = EventLoop.Now + Timeout(request.Task is "start" ? "monitor" : request.Task);
            switch (request.Task)
            {
                case "start" or "monitor":
                    Try("monitor", r =>
                    {
                        device.Started |= request.Task == "start" && r.Rc == Ocf.Ok;
                        Finish(r);
                    });
                    break;
                case FenceTask.Query:
                    Query();
                    break;
                case "on" when !_metaData.Actions.Contains("on") && _options.ActionFor("on") == "on":
                    Finish(new Outcome(Ocf.Unimplemented, $"{request.Agent.Type} has no action on"));
                    break;
                case "on" when _metaData.OnTarget.Contains("on") && !IsOnTarget:
                    Finish(new Outcome(Ocf.Error, $"only {Target} itself may run on with {request.Agent.Type}"));
                    break;
                case "reboot" when !_metaData.Actions.Contains("reboot"):
                    // Pacemaker Explained, "Remapping Reboots".
                    owner.Log(request, $"{request.Agent.Type} has no action reboot: {Target} is turned off");
                    _deadline = EventLoop.Now + Timeout("off");
                    Try("off", Finish);
                    break;
                default:
                    Try(request.Task, Finish);
                    break;
            }
        }

        private void Query()
        {
            string plug = _options.PlugOf(Target ?? "");
            if (_options.CanFence(Target ?? "") is { } known)
            {
                Respond(known);
            }
            else if (_options.Check == HostCheck.DynamicList
                || (_options.Check == HostCheck.Automatic && _metaData.Actions.Contains("list")))
            {
                if (device.Listed is { } listed && listed.Until > EventLoop.Now)
                {
                    Respond(listed.Names.Contains(plug));
                    return;
                }

                Try("list", r =>
                {
                    if (r.Rc != Ocf.Ok && _options.Check == HostCheck.Automatic && r.Status == OperationStatus.Done)
                    {
                        _tries = 0;
                        QueryWithoutList();
                        return;
                    }

                    if (r.Rc != Ocf.Ok)
                    {
                        Finish(r);
                        return;
                    }

                    var names = FenceOptions.ReadHosts(r.Output);
                    device.Listed = (names, EventLoop.Now + ListHoldsMs);
                    Respond(names.Contains(plug));
                });
            }
            else
            {
                QueryWithoutList();
            }
        }

        private void QueryWithoutList()
        {
            if (_options.Check == HostCheck.Status || _metaData.Actions.Contains("status"))
            {
                Try("status", r => Respond(r.Rc is 0 or 2), static rc => rc is 0 or 2);
            }
            else
            {
                Respond(true);
            }
        }

        private void Respond(bool can) =>
            Finish(can ? new Outcome(Ocf.Ok) : new Outcome(Ocf.NotRunning, $"does not know {Target}"));

        private int Timeout(string action) => _options.TimeoutMs(action, request.TimeoutMs);

        private void Try(string action, Action<Outcome> done, Func<int, bool>? good = null)
        {
            long left = _deadline - EventLoop.Now;
            Run(_options.ActionFor(action), action == "list" ? null : Target, (int)Math.Max(1, left), r =>
            {
                var outcome = OutcomeOf(r, Timeout(action));
                bool succeeded = !r.TimedOut && !r.Aborted && !r.End.Signalled
                    && (good?.Invoke(r.End.Code) ?? r.End.Code == 0);
                if (succeeded || r.Aborted || r.TimedOut || ++_tries >= _options.Tries(action)
                    || EventLoop.Now + owner.Options.FenceRetryMs >= _deadline)
                {
                    done(outcome);
                }
                else
                {
                    owner.Log(request, $"{action} failed ({outcome.Reason}): try {_tries + 1}");
                    _timer = owner.Loop.Schedule(owner.Options.FenceRetryMs, () => Try(action, done, good));
                }
            });
        }

        private void Run(string action, string? target, int timeoutMs, Action<ProcessResult> done)
        {
            var input = new OrderedDictionary<string, string> { ["action"] = action };
            if (target is not null)
            {
                input["nodename"] = target;

                // A configured port or plug parameter overwrites this value below, because such a device serves only
                // one node.
                string argument = _options.HostArgument
                    ?? (request.Attributes.ContainsKey("plug") ? "plug" : _metaData.PlugParameter);
                if (argument != "none")
                {
                    input[argument] = _options.PlugOf(target);
                }
            }

            var environment = AgentEnvironment.ForFencing(owner.Options);
            foreach (var (name, value) in _options.OfTheAgent())
            {
                if (_isPlugin)
                {
                    environment[name] = value;
                }
                else if (action != "metadata")
                {
                    input[name] = value;
                }
            }

            try
            {
                IReadOnlyList<string> arguments = [];
                if (_isPlugin)
                {
                    string? plug = target is null ? null : _options.PlugOf(target);
                    arguments = GluePlugin.Arguments(request.Agent.Type, action, plug);
                }

                _process = ProcessRun.Start(
                    owner.Loop, path, arguments, AgentEnvironment.Lines(environment), timeoutMs,
                    (line, error) =>
                    {
                        if (error)
                        {
                            owner.Log(request, line);
                        }
                    },
                    r =>
                    {
                        _process = null;
                        done(r);
                    }, string.Concat(input.Select(static p => $"{p.Key}={p.Value}\n")));
            }
            catch (Exception e) when (e is LinuxException or ArgumentOutOfRangeException)
            {
                Finish(new Outcome(Ocf.Error, $"{path}: {e.Message}", OperationStatus.Error));
            }
        }

        private static Outcome OutcomeOf(ProcessResult r, int timeoutMs) => r switch
        {
            { TimedOut: true } => new Outcome(
                Ocf.Error, $"Fence agent did not complete within {Interval.Text(timeoutMs)}", OperationStatus.Timeout),
            { Aborted: true } => new Outcome(Ocf.Error, "", OperationStatus.Cancelled),
            { End.Signalled: true } => new Outcome(Ocf.Error, $"Fence agent was ended by signal {r.End.Code}"),
            { End.Code: 0 } => new Outcome(Ocf.Ok, "", OperationStatus.Done, r.Output),
            _ => new Outcome(r.End.Code == 2 ? 2 : Ocf.Error, ReasonOf(r)),
        };

        private static string ReasonOf(ProcessResult r)
        {
            if (r.ExitReason.Length > 0)
            {
                return r.ExitReason;
            }

            return r.Errors.LastOrDefault(static l => l.Trim().Length > 0) ?? $"Fence agent gave status {r.End.Code}";
        }

        private void Finish(Outcome outcome)
        {
            if (_ended)
            {
                return;
            }

            _ended = true;
            if (_place is not null)
            {
                device.Waiting.Remove(_place);
            }

            Leave();
            end(outcome);
        }

        /// <summary>Passes this operation's slot to the first waiting operation, or frees it.</summary>
        private void Leave()
        {
            if (!_holdsSlot)
            {
                return;
            }

            _holdsSlot = false;
            if (device.Waiting.First is { } next)
            {
                device.Waiting.RemoveFirst();
                owner.Loop.Post(next.Value);
            }
            else
            {
                device.Running--;
            }
        }
    }

    private EventLoop Loop => loop;

    private AgentExecutorOptions Options => options;

    private void Log(AgentRequest request, string text) =>
        options.Log(new AgentLogLine(request.Attributes.GetValueOrDefault(FenceTask.Device, request.ResourceId),
            request.Task,
            true, text));
}
