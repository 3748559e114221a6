using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Cluster.Controller.Fencing;

/// <summary>
/// Watchdogs that end nodes which have lost the others: how long that takes, and whether it is certain.
/// </summary>
internal sealed class WatchdogRules(ControllerContext context, ViewState view)
{
    /// <summary>
    /// Exit status of a daemon that was fenced: whoever starts daemons leaves it stopped (CRM_EX_FATAL).
    /// </summary>
    public const int FencedStatus = 100;

    /// <summary>The others may be waiting for this node's reset. Ends when it has joined them again.</summary>
    private bool _isCutOff = context.Options.WatchdogWasLeftArmed;

    /// <summary>This node was told that it is fenced by its watchdog.</summary>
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

    /// <summary>Both of two nodes keep their quorum when they are cut apart, and with "ignore" all go on.</summary>
    public bool EndsWithoutQuorum => ExpectedVotes != 2 && !view.IgnoresQuorum;

    /// <summary>What each node said of itself, by its name.</summary>
    public Dictionary<string, FencingState> States { get; } = new(StringComparer.Ordinal);

    /// <summary>Of all nodes together.</summary>
    public int ExpectedVotes { get; set; }

    /// <summary>
    /// After this time without the others a node has ended itself (stonith-watchdog-timeout; negative: twice the
    /// watchdog's own time). Only where it said that its watchdog is armed, or was never seen.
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

    /// <summary>After each event.</summary>
    public void NoteQuorum() => _isCutOff = view.Quorate ? _isCutOff && view.Syncing
        : view.HadQuorum || context.Options.WatchdogWasLeftArmed;

    /// <summary>A node that left before stonith-watchdog-timeout was set has not armed its watchdog.</summary>
    public void NoteAbsentNodes()
    {
        foreach (string node in States.Keys.Where(n => !context.IsMember(n) && Timeout(context.Cib) == 0).ToList())
        {
            States[node] = States[node] with { Watchdog = false };
        }
    }

    /// <summary>stonith-watchdog-timeout, ms; below 0: twice the watchdogs' own time; 0: not set.</summary>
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
    /// Why a stonith-watchdog-timeout is too short: the others would start a node's resources before its watchdog has
    /// ended it. Null: it is not, or no watchdog is counted on.
    /// </summary>
    /// <param name="nodes">Whose watchdogs it must exceed; by all members' same knowledge.</param>
    private string? TooShort(CibReplica cib, IEnumerable<string> nodes)
    {
        long ms = Timeout(cib);
        foreach (string node in ms > 0 ? nodes : [])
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

    /// <summary>Why a change of the configuration makes the watchdogs worthless; null: it does not.</summary>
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
    /// Why this node must not take part, as Pacemaker's where its watchdog is slower than the others wait: it would go
    /// on after they have started what it runs. Null: it may.
    /// </summary>
    public string? KeepsOut() => TooShort(context.Cib, [context.Options.NodeName]);
}
