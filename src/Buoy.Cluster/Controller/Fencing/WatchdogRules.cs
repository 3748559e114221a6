using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Cluster.Controller.Fencing;

/// <summary>
/// The rules for watchdogs, which reset nodes that have lost quorum: how long that takes, and whether it is certain.
/// </summary>
internal sealed class WatchdogRules(ControllerContext context, ViewState view)
{
    /// <summary>
    /// The exit status of a daemon that was fenced (CRM_EX_FATAL). The service manager does not restart it then.
    /// </summary>
    public const int FencedStatus = 100;

    /// <summary>
    /// The other nodes may be waiting for this node's reset. It is cleared when this node has rejoined them.
    /// </summary>
    private bool _isCutOff = context.Options.WatchdogWasLeftArmed;

    /// <summary>This node has received the order to fence itself with its watchdog.</summary>
    public bool IsTarget { get; set; }

    public WatchdogDuty Duty
    {
        get
        {
            if (IsTarget)
            {
                return WatchdogDuty.Reset;
            }

            if (Timeout(context.Cib) == 0)
            {
                return WatchdogDuty.Off;
            }

            if (_isCutOff && EndsWithoutQuorum)
            {
                return WatchdogDuty.Starve;
            }

            return WatchdogDuty.Feed;
        }
    }

    /// <summary>How long the others wait for a watchdog.</summary>
    public long WaitMs => Timeout(context.Cib) switch { < 0 => 2 * MaxMs, var set => set };

    private long MaxMs => States.Values.Select(static s => s.WatchdogMs).Append(context.Options.WatchdogMs).Max();

    /// <summary>
    /// Whether a node that is cut off resets itself. It does not in a two-node cluster, where both keep quorum, nor
    /// with no-quorum-policy=ignore.
    /// </summary>
    public bool EndsWithoutQuorum => ExpectedVotes != 2 && !view.IgnoresQuorum;

    /// <summary>The fencing state that each node reported, by node name.</summary>
    public Dictionary<string, FencingState> States { get; } = new(StringComparer.Ordinal);

    /// <summary>The expected votes of the whole cluster.</summary>
    public int ExpectedVotes { get; set; }

    /// <summary>
    /// Returns after how many ms a node that is cut off has reset itself (stonith-watchdog-timeout, or twice the
    /// watchdog's timeout if that is negative), or null if this cannot be relied on. The node must have reported an
    /// armed watchdog, or never have been seen.
    /// </summary>
    public long? Ms(string target)
    {
        bool armed = !States.TryGetValue(target, out var state) || state.Watchdog;
        if (EndsWithoutQuorum && WaitMs > MaxMs && armed && context.Options.WatchdogMs > 0)
        {
            return WaitMs;
        }

        return null;
    }

    /// <summary>Updates whether this node is cut off. Called after each event.</summary>
    public void NoteQuorum()
    {
        if (view.Quorate)
        {
            _isCutOff = _isCutOff && view.Syncing;
        }
        else
        {
            _isCutOff = view.HadQuorum || context.Options.WatchdogWasLeftArmed;
        }
    }

    /// <summary>A node that left before stonith-watchdog-timeout was set has not armed its watchdog.</summary>
    public void NoteAbsentNodes()
    {
        foreach (string node in States.Keys.Where(n => !context.IsMember(n) && Timeout(context.Cib) == 0).ToList())
        {
            States[node] = States[node] with { Watchdog = false };
        }
    }

    /// <summary>
    /// Returns stonith-watchdog-timeout in ms, or 0 if it is not set. A negative value means twice the watchdogs' own
    /// timeout.
    /// </summary>
    private static long Timeout(CibReplica cib)
    {
        string? text = cib.Option("fencing-watchdog-timeout");
        if (text?.TrimStart().StartsWith('-') == true)
        {
            return -1;
        }

        return CibTime.Milliseconds(text) ?? 0;
    }

    /// <summary>
    /// Returns an error message if stonith-watchdog-timeout is too short, so that the others would start a node's
    /// resources before its watchdog has reset it. Returns null if it is long enough, or no watchdog is relied on.
    /// </summary>
    /// <param name="nodes">
    /// The nodes whose watchdog timeouts it must exceed. All members know the same timeouts.
    /// </param>
    private string? TooShort(CibReplica cib, IEnumerable<string> nodes)
    {
        long ms = Timeout(cib);
        if (ms <= 0)
        {
            return null;
        }

        foreach (string node in nodes)
        {
            long watchdog = States.GetValueOrDefault(node)?.WatchdogMs ?? 0;
            if (watchdog >= ms)
            {
                return $"stonith-watchdog-timeout is {ms} ms, but the watchdog of {node} takes {watchdog} ms to end it "
                    + "(SBD_WATCHDOG_TIMEOUT): expected a longer time than that of every node";
            }
        }

        return null;
    }

    /// <summary>Returns an error message if a change makes stonith-watchdog-timeout too short, or else null.</summary>
    public string? Shortens(XElement next, IEnumerable<string> nodes)
    {
        var changed = new CibReplica(new XElement(next));
        if (Timeout(changed) == Timeout(context.Cib))
        {
            return null;
        }

        return TooShort(changed, nodes);
    }

    /// <summary>
    /// Returns why this node must not take part, or null if it may. As in Pacemaker, it must not if its watchdog takes
    /// longer than the others wait, because it would still run after they have started its resources.
    /// </summary>
    public string? KeepsOut() => TooShort(context.Cib, [context.Options.NodeName]);
}
