using System.Xml.Linq;

namespace Buoy.Cluster.Controller.Fencing;

/// <summary>
/// Watchdogs that end nodes which have lost the others: how long that takes, and whether it is certain.
/// </summary>
internal sealed class WatchdogRules(ControllerDesk desk)
{
    /// <summary>
    /// Exit status of a daemon that was fenced: whoever starts daemons leaves it stopped (CRM_EX_FATAL).
    /// </summary>
    public const int FencedStatus = 100;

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
        // Both of two nodes keep their quorum when they are cut apart, and with "ignore" every node goes on alone:
        // nobody ends.
        if (ExpectedVotes == 2 || desk.Cib.Option("no-quorum-policy") == "ignore")
        {
            return null;
        }

        long longest = Math.Max(desk.Options.WatchdogMs,
            States.Values.Select(static s => s.WatchdogMs).Append(0).Max());
        long ms = Timeout(desk.Cib) switch { < 0 => 2 * longest, var set => set };
        bool armed = !States.TryGetValue(target, out var state) || state.Watchdog;
        return ms > longest && armed && desk.Options.WatchdogMs > 0 ? ms : null;
    }

    /// <summary>stonith-watchdog-timeout, ms; below 0: twice the watchdogs' own time; 0: not set.</summary>
    private static long Timeout(CibReplica cib)
    {
        string? text = cib.Option("fencing-watchdog-timeout");
        return text?.TrimStart().StartsWith('-') == true ? -1 : Time.Milliseconds(text) ?? 0;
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
        return Timeout(changed) == Timeout(desk.Cib) ? null : TooShort(changed, nodes);
    }

    /// <summary>
    /// Why this node must not take part, as Pacemaker's where its watchdog is slower than the others wait: it would go
    /// on after they have started what it runs. Null: it may.
    /// </summary>
    public string? KeepsOut() => TooShort(desk.Cib, [desk.Options.NodeName]);
}
