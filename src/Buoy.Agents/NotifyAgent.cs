using Buoy.Catalog;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Agents;

/// <summary>The agent ocf:buoy:Notify. It runs a command only when its node's role changes.</summary>
internal sealed class NotifyAgent(EventLoop loop, AgentExecutorOptions options, CheckAgent checks) : IAgent
{
    private const string Active = "on_active", Standby = "on_passive", Fault = "on_fault", Stopped = "on_stop",
        Keepalived = "keepalived";

    /// <summary>
    /// The role while the checks have no result yet. A start runs concurrently with their probe operations, and until
    /// they finish it is unknown which command to run.
    /// </summary>
    private const string Undecided = "undecided";

    /// <summary>
    /// How long a background command runs before the next may start, so that quick commands keep their order.
    /// </summary>
    private const int HeadStartMs = 500;

    /// <summary>
    /// The longest wait for a background on_passive. keepalived waits for no script, so one for BACKUP may run for as
    /// long as the node is passive.
    /// </summary>
    private const int PassiveWaitSeconds = 60;

    /// <summary>With its defaults, keepalived stays BACKUP for up to this long before it can become MASTER.</summary>
    private const int MinPassiveMs = 4000;

    private const int KeepalivedPollMs = 1000, PassivePollMs = 50;

    /// <summary>
    /// keepalived removes this file when it exits cleanly, and only then does it run its scripts for a stop.
    /// </summary>
    private static readonly string[] KeepalivedPidFiles = ["/run/vrrp.pid", "/run/keepalived/vrrp.pid"];

    /// <summary>The role of each resource, stored as the name of the parameter that holds the role's command.</summary>
    private readonly Dictionary<string, string> _roles = [];

    /// <summary>
    /// For each resource, how many on_passive commands are awaited, and when its role or that number last changed.
    /// </summary>
    private readonly Dictionary<string, (int Running, long ChangedAt)> _passive = [];

    /// <summary>
    /// How often each resource's role has changed. A waiting command is discarded after the next change.
    /// </summary>
    private readonly Dictionary<string, int> _changes = [];

    /// <inheritdoc cref="IAgentExecutor.HasBeenPassive"/>
    public bool HasBeenPassive(string resource, long ms) => _roles.GetValueOrDefault(resource) switch
    {
        Active => true,
        Standby => _passive.GetValueOrDefault(resource) is (0, var since) && EventLoop.Now - since >= ms,
        _ => false,
    };

    /// <summary>Validates the parameters, and records any problems in the reader.</summary>
    public static void Validate(ParameterReader reader)
    {
        _ = reader.Flag("background");
        if (reader.Given("address") is { } text && UdpAddress.Parse(text) is null)
        {
            reader.Wrong("address", text, "an IP address");
        }
    }

    /// <summary>Whether an interface of this node has one of these IP addresses.</summary>
    public static bool HasAnyOf(IEnumerable<string?> addresses)
    {
        List<UdpAddress> wanted = [.. addresses.Select(static a => UdpAddress.Parse(a ?? "")).OfType<UdpAddress>()];
        if (wanted.Count == 0)
        {
            return false;
        }

        using var stack = new Network.NetworkStack();
        return stack.View.Interfaces().Any(i => wanted.Exists(ip => i.Address.IsSame(ip)));
    }

    public IRunningOperation? Start(AgentRequest request, Action<Outcome> end)
    {
        var reader = new ParameterReader(BuiltInAgents.Notify, request.Attributes);
        bool isBackground = reader.Flag("background");
        Validate(reader);
        if (reader.Failure is { } failure && request.Task is "start" or "validate-all")
        {
            end(failure);
            return null;
        }

        string before = _roles.GetValueOrDefault(request.ResourceId, Stopped);
        bool isFound = request.Task == "monitor" && !_roles.ContainsKey(request.ResourceId)
            && HasAnyOf([reader.Given("address")]);
        string role = request.Task switch
        {
            _ when isFound => Active,
            "promote" => Active,
            "stop" => Stopped,
            "start" or "demote" => Passive(reader, before),
            "monitor" when before is not (Active or Stopped) && request.IntervalMs > 0 => Passive(reader, before),
            _ => before,
        };
        var outcome = request.Task switch
        {
            "monitor" when role == Active => new Outcome(Ocf.Promoted),
            "monitor" when role == Stopped => new Outcome(Ocf.NotRunning),
            "monitor" => new Outcome(Ocf.Ok),
            "start" or "stop" or "promote" or "demote" or "notify" or "validate-all" or "reload-agent" =>
                new Outcome(Ocf.Ok),
            "meta-data" => new Outcome(Ocf.Ok, Output: BuiltInAgents.Notify.MetaData()),
            _ => new Outcome(Ocf.Unimplemented, $"Notify has no action {request.Task}"),
        };
        _roles[request.ResourceId] = role;
        if (role != before)
        {
            _changes[request.ResourceId] = _changes.GetValueOrDefault(request.ResourceId) + 1;
            NotePassive(request.ResourceId, role, 0);
        }

        bool wasAnnounced = isFound && File.Exists(MarkerOf(request.ResourceId));
        if (role != Active && request.Task is "start" or "stop" or "demote")
        {
            SetMarker(request.ResourceId, isActive: false);
        }

        if (role == Undecided)
        {
            if (before != Undecided)
            {
                AfterFirstResults(request, reader, _changes[request.ResourceId]);
            }

            end(outcome);
        }
        else if ((before, role) is (Fault or Undecided, Active) && reader.Given(Standby) is { } recovery)
        {
            // The promotion came before the monitor. As under keepalived, a database first catches up as a replica.
            Run(Standby, recovery, () => Activate(reader.Given(Active) ?? "true"));
        }
        else if (role == before || reader.Given(role) is not { } command || IsOnItsWayToStop(request) || wasAnnounced)
        {
            end(outcome);
        }
        else if (isFound && (CheckAgent.Runs(Keepalived) || WasAnnouncedByKeepalived()))
        {
            // On a clean exit keepalived runs its scripts for a stop, so on_active must run after them.
            AfterKeepalived(request.ResourceId, () => RunUnlessAnnounced(command));
            end(outcome);
        }
        else if (role == Active)
        {
            Activate(command);
        }
        else
        {
            Run(role, command, () => end(outcome));
        }

        return null;

        // Only a background command can be one of keepalived's scripts. Commands that set routes run in the foreground.
        bool WasAnnouncedByKeepalived() => isBackground && Array.Exists(KeepalivedPidFiles, File.Exists);

        void RunUnlessAnnounced(string line)
        {
            SetMarker(request.ResourceId, isActive: true);
            if (!WasAnnouncedByKeepalived())
            {
                Run(Active, line, static () => { });
            }
        }

        // Waits for on_passive first. A slow one would otherwise finish last, and leave a primary database read-only.
        void Activate(string line)
        {
            if (!IsPassiveBusy(request.ResourceId))
            {
                Run(Active, line, () => end(outcome));
                return;
            }

            AfterPassive(request.ResourceId, _changes[request.ResourceId], () => Run(Active, line, static () => { }));
            end(outcome);
        }

        void Run(string parameter, string line, Action done)
        {
            SetMarker(request.ResourceId, parameter == Active);
            Execute(request, parameter, line, reader.Text("user")!, isBackground, done);
        }
    }

    /// <summary>
    /// Returns true for a demote that a stop will follow. The scheduler provides this information if the clone has
    /// notify=true.
    /// </summary>
    private static bool IsOnItsWayToStop(AgentRequest request) => request.Task == "demote"
        && request.Attributes.GetValueOrDefault("CRM_meta_notify_stop_uname", "").Split(' ')
            .Contains(request.Attributes.GetValueOrDefault("CRM_meta_on_node"));

    private string Passive(ParameterReader reader, string before)
    {
        string[] names = (reader.Given("checks") ?? "").Split(' ');
        string[] awaited = before is Stopped or Undecided ? Array.FindAll(names, checks.IsUndecided) : [];
        bool isLinkDown = (reader.Given("nic")?.Split(' ') ?? [])
            .Any(static nic => DetachedDrain.TextOf($"/sys/class/net/{nic}/operstate").Contains("down"));
        if (isLinkDown || names.Except(awaited).Any(checks.HasFailed))
        {
            return Fault;
        }

        return awaited.Length > 0 ? Undecided : Standby;
    }

    /// <summary>
    /// Waits for the checks' first results and then sets the role. The next monitor would do the same, but a resource
    /// need not have one.
    /// </summary>
    private void AfterFirstResults(AgentRequest start, ParameterReader reader, int change) =>
        loop.Schedule(PassivePollMs, () =>
        {
            if (_changes[start.ResourceId] != change)
            {
                return;
            }

            if (Passive(reader, Undecided) == Undecided)
            {
                AfterFirstResults(start, reader, change);
                return;
            }

            _ = Start(start, static _ => { });
        });

    private void NotePassive(string resource, string role, int moreRunning)
    {
        if (role == Standby)
        {
            _passive[resource] = (_passive.GetValueOrDefault(resource).Running + moreRunning, EventLoop.Now);
        }
    }

    /// <summary>
    /// Returns true while on_passive runs and keepalived could not have become MASTER yet. A conversion from keepalived
    /// makes the token timeout as long as keepalived's wait for three advertisements.
    /// </summary>
    private bool IsPassiveBusy(string resource) => _passive.GetValueOrDefault(resource) is ( > 0, var since)
        && EventLoop.Now - since < Math.Max(MinPassiveMs, (options.Addresses?.TokenMs ?? 0) + KeepalivedPollMs);

    private void AfterPassive(string resource, int change, Action action) => loop.Schedule(PassivePollMs, () =>
    {
        if (_changes[resource] != change)
        {
            return;
        }

        if (IsPassiveBusy(resource))
        {
            AfterPassive(resource, change, action);
        }
        else
        {
            action();
        }
    });

    private string MarkerOf(string resource) => Path.Combine(options.StateDirectory, $"notify-{resource}.active");

    /// <summary>
    /// Creates or deletes the empty file that shows the next daemon that on_active has run. Without the file, that
    /// daemon runs it again.
    /// </summary>
    private void SetMarker(string resource, bool isActive)
    {
        try
        {
            if (isActive)
            {
                File.WriteAllText(MarkerOf(resource), "");
            }
            else if (File.Exists(MarkerOf(resource)))
            {
                File.Delete(MarkerOf(resource));
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            options.Log(new AgentLogLine(resource, "monitor", true, e.Message));
        }
    }

    private void AfterKeepalived(string resource, Action action) => _ = Task.Run(() =>
    {
        bool runs = CheckAgent.Runs(Keepalived);
        loop.Post(() => loop.Schedule(KeepalivedPollMs, () =>
        {
            if (_roles[resource] != Active)
            {
                return;
            }

            if (runs)
            {
                AfterKeepalived(resource, action);
            }
            else
            {
                action();
            }
        }));
    });

    /// <summary>
    /// Runs a role's command. Cancelling a monitor does not abort it, because the command runs only once and must
    /// finish.
    /// </summary>
    private void Execute(AgentRequest request, string role, string command, string user, bool isBackground, Action done)
    {
        Action? pending = done;
        void End() => Interlocked.Exchange(ref pending, null)?.Invoke();
        if (isBackground)
        {
            // It may outlive the daemon, and would then die of a closed pipe.
            request = request with { TimeoutMs = int.MaxValue };
            command = $"exec >/dev/null 2>&1; {command}";
            _ = loop.Schedule(HeadStartMs, End);
        }

        bool isOverdue = false;
        EventLoop.LoopTimer? limit = null;
        if (isBackground && role == Standby)
        {
            // A conversion from keepalived joins the scripts of notify_backup and notify with "&", and both must
            // finish.
            command = $"trap wait EXIT; {command}";
            limit = loop.Schedule(PassiveWaitSeconds * 1000, () =>
            {
                isOverdue = true;
                NotePassive(request.ResourceId, role, -1);
                if (_roles[request.ResourceId] == Standby)
                {
                    options.Log(new AgentLogLine(request.ResourceId, request.Task, true,
                        $"{role} still runs after {PassiveWaitSeconds} s, and a failback no longer waits for it. "
                        + "If it must end first, raise the floating IP's preempt-delay"));
                }
            });
        }

        NotePassive(request.ResourceId, role, 1);
        _ = UserCommand.Run(loop, options, request, command, user, result =>
        {
            if (!isOverdue)
            {
                limit?.Cancel();
                NotePassive(request.ResourceId, role, -1);
            }

            if (result.Rc != Ocf.Ok)
            {
                options.Log(new AgentLogLine(request.ResourceId, request.Task, true, $"{role}: {result.Reason}"));
            }

            End();
        });
    }
}
