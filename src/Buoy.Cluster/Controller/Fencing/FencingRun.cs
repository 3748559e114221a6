using Buoy.Agents.Fencing;
using Buoy.Control;

namespace Buoy.Cluster.Controller.Fencing;

/// <summary>One call of a fence agent on a node.</summary>
/// <param name="Step">The number of the call within the run. Results of earlier calls are ignored.</param>
/// <param name="Task">reboot, off, on, or <see cref="FenceTask.Query"/>.</param>
/// <param name="Node">The node that runs the agent.</param>
/// <param name="TimeoutMs">The agent's timeout.</param>
/// <param name="DelayMs">A delay before the call, in addition to the device's own.</param>
internal sealed record FencingOrder(
    int Step, string Device, string Agent, string Task, string Node, int TimeoutMs, long DelayMs);

/// <summary>How a fencing ended.</summary>
/// <param name="Delegate">The node that executed it, or null if none did.</param>
internal sealed record FencingVerdict(bool Ok, string? Delegate, string? Device, string Reason)
{
    public FenceFailure? Failure { get; init; }
}

/// <summary>
/// Fences one node. Its coordinator feeds it results and time; it says what is to be done next:
/// <code>
///   level 1: [ask the device] -> each device: reboot|off|on -> all well ------------------------> Verdict (ok)
///      |  a device failed on each node that may use it
///   level 2 … -> none left -> watchdog: wait until the node is reset -> Verdict (ok or failed)
///                          -> no watchdog ---------------------------------> Verdict (failed)
/// </code>
/// A reboot with a level of several devices turns all of them off, and then all on: a node with two power supplies
/// would else never be without power (Pacemaker Explained, "Fencing Topologies").
/// </summary>
internal sealed class FencingRun
{
    /// <summary>
    /// The ms that are added to an agent's timeout, for messages, meta-data and the exit of a killed agent.
    /// </summary>
    private const int SlackMs = 5000;

    private readonly FencingPlan _plan;
    private readonly string _target;
    private readonly string _action;
    private readonly int _timeoutMs;
    private readonly List<string> _reasons;
    private readonly HashSet<string> _lost = [];
    private long _delayMs;
    private int _level = -1, _device, _node, _step;
    private bool _asked, _turningOn, _hasTimedOut;
    private string? _doer, _usedDevice;

    /// <summary>The node, device and error of the last failed attempt.</summary>
    private (string Node, string Device, string Reason)? _last;

    /// <param name="plan">What may be tried.</param>
    /// <param name="target">The node.</param>
    /// <param name="action">reboot, off or on.</param>
    /// <param name="timeoutMs">The timeout of an action for which the device configures none.</param>
    /// <param name="delayMs">The delay before the first device is used.</param>
    public FencingRun(FencingPlan plan, string target, string action, int timeoutMs, long delayMs)
    {
        bool fallsBack = plan.WatchdogMs is not null && action != "on"
            && !plan.Levels.Any(static l => l.Devices is [{ Nodes: [FencingPlan.NoNode] }]);
        _plan = fallsBack ? plan with { Levels = [.. plan.Levels, new(0, [FencingPlan.WatchdogDevice])] } : plan;
        _target = target;
        _action = action;
        _timeoutMs = timeoutMs;
        _delayMs = delayMs;
        _reasons = [.. plan.Missing];
    }

    /// <summary>
    /// The order in progress, or null if there is none. An order to the watchdog is timed by a
    /// <see cref="WatchdogWait"/>.
    /// </summary>
    public FencingOrder? Current { get; private set; }

    /// <summary>When <see cref="OnDeadline"/> is to be called; monotonic ms.</summary>
    public long? DueMs { get; private set; }

    /// <summary>The result, or null while the fencing is in progress.</summary>
    public FencingVerdict? Verdict { get; private set; }

    /// <summary>The wait for the target's watchdog, once the current order to it has been delivered.</summary>
    public WatchdogWait? Wait { get; set; }

    /// <summary>Begins with the first level.</summary>
    public void Start(long nowMs) => NextLevel(nowMs);

    /// <summary>
    /// Handles the result of a call. 0 is success. For <see cref="FenceTask.Query"/>, 7 means that the device cannot
    /// fence the target.
    /// </summary>
    public void OnResult(int step, int rc, string reason, long nowMs, bool hasTimedOut = false)
    {
        if (Current is not { } order || order.Step != step)
        {
            return;
        }

        Current = null;
        if (rc == 0)
        {
            Succeeded(order, nowMs);
            return;
        }

        _hasTimedOut |= hasTimedOut;
        Note(order, reason.Length > 0 ? reason : $"status {rc}");
        if (order.Task == FenceTask.Query && rc == 7)
        {
            NextLevel(nowMs);
        }
        else
        {
            NextNode(nowMs);
        }
    }

    /// <summary>Handles the loss of a member. The next node takes over its call.</summary>
    public void OnNodeLost(string node, long nowMs)
    {
        _lost.Add(node);
        if (Current is { } order && order.Node == node)
        {
            Current = null;
            Note(order, "the node was lost");
            NextNode(nowMs);
        }
    }

    /// <summary><see cref="DueMs"/> has come.</summary>
    public void OnDeadline(long nowMs)
    {
        if (Verdict is not null || DueMs is not { } due || nowMs < due)
        {
            return;
        }

        if (Current is { } order)
        {
            Current = null;
            _hasTimedOut = true;
            Note(order, "no response in time");
            NextNode(nowMs);
        }
    }

    private PlannedLevel Level => _plan.Levels[_level];

    /// <summary>The action that the devices of the current level get at this point.</summary>
    private string Action
    {
        get
        {
            if (_action != "reboot" || Level.Devices.Count == 1)
            {
                return _action;
            }

            if (_turningOn)
            {
                return "on";
            }

            return "off";
        }
    }

    private void Succeeded(FencingOrder order, long nowMs)
    {
        if (order.Task == FenceTask.Query)
        {
            _asked = true;
            Order(nowMs);
            return;
        }

        if (!_turningOn)
        {
            _doer = NodeOf(order);
            _usedDevice = order.Device;
        }

        NextDevice(nowMs);
    }

    private void NextDevice(long nowMs)
    {
        _node = 0;
        _asked = false;
        if (++_device < Level.Devices.Count)
        {
            Order(nowMs);
        }
        else if (_action == "reboot" && Level.Devices.Count > 1 && !_turningOn)
        {
            _turningOn = true;
            _device = 0;
            Order(nowMs);
        }
        else
        {
            End(new FencingVerdict(true, _doer, _usedDevice, ""));
        }
    }

    private void NextNode(long nowMs)
    {
        _node++;
        Order(nowMs);
    }

    private void NextLevel(long nowMs)
    {
        _level++;
        _device = 0;
        _node = 0;
        _asked = false;
        _turningOn = false;
        if (_level < _plan.Levels.Count)
        {
            Order(nowMs);
        }
        else
        {
            var failure = _hasTimedOut ? FenceFailure.Timeout : FenceFailure.Other;
            if (_last is null)
            {
                failure = FenceFailure.NoDevice;
                _reasons.Add($"no device can fence {_target}");
            }

            // A single failure is reported as it is. Several are each prefixed with their device and node.
            string reason = _last is { } one && _reasons.Count == 1 ? one.Reason : string.Join("; ", _reasons);
            End(new FencingVerdict(false, _last?.Node, _last?.Device, reason) { Failure = failure });
        }
    }

    private void Order(long nowMs)
    {
        var device = Level.Devices[_device];
        while (_node < device.Nodes.Count && !MayCall(device.Nodes[_node], device))
        {
            _node++;
        }

        if (_node >= device.Nodes.Count)
        {
            if (_turningOn)
            {
                // All devices have turned the node off, so a failure to turn it on again does not fail the fencing.
                NextDevice(nowMs);
            }
            else
            {
                NextLevel(nowMs);
            }

            return;
        }

        if (device.Nodes is [FencingPlan.NoNode])
        {
            if (Action == "on")
            {
                NextDevice(nowMs);
                return;
            }

            int waitMs = (int)Math.Min(_plan.WatchdogMs!.Value, int.MaxValue);
            Current = new FencingOrder(++_step, device.Id, device.Agent, Action, FencingPlan.NoNode, waitMs, 0);
            DueMs = null;
            return;
        }

        string task = device.Ask && !_asked && !_turningOn ? FenceTask.Query : Action;
        int timeout = device.Options.TimeoutMs(task == FenceTask.Query ? "list" : task, _timeoutMs);
        long delay = task is "off" or "reboot" ? _delayMs : 0;
        _delayMs -= Math.Max(0, delay);
        Current = new FencingOrder(++_step, device.Id, device.Agent, task, device.Nodes[_node], timeout, delay);
        DueMs = nowMs + timeout + SlackMs + Math.Max(0, delay) + (task is "off" or "reboot"
            ? device.Options.LongestDelayMs(_target) : 0);
    }

    /// <summary>
    /// Returns whether a node may run the device's agent. A node fences itself only if no other can. A device whose
    /// reboot action is off, such as a storage switch, is not turned on again, and a node that was just fenced does not
    /// turn itself on.
    /// </summary>
    private bool MayCall(string node, PlannedDevice device)
    {
        if (_lost.Contains(node))
        {
            return false;
        }

        if (_turningOn)
        {
            return node != _target && device.Options.ActionFor("reboot") != "off";
        }

        return node != _target || _action == "on" || device.Nodes.Count == 1;
    }

    private string NodeOf(FencingOrder order) => order.Node == FencingPlan.NoNode ? _target : order.Node;

    private void Note(FencingOrder order, string reason)
    {
        _reasons.Add($"{order.Device} on {NodeOf(order)}: {reason}");
        if (order.Task != FenceTask.Query)
        {
            _last = (NodeOf(order), order.Device, reason);
        }
    }

    private void End(FencingVerdict verdict)
    {
        Verdict = verdict;
        Current = null;
        DueMs = null;
    }
}
