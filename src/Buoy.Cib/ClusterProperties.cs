using System.Xml.Linq;

namespace Buoy.Cib;

/// <summary>
/// The options in <c>crm_config</c>: their names and their effective values (scheduler.md, "Options"). All code that
/// acts on an option reads it here, so that no two parts of a node disagree about it.
/// </summary>
public static class ClusterProperties
{
    public const string FencingEnabled = "fencing-enabled";

    /// <summary>The id of the property set that takes precedence over all others.</summary>
    public const string Bootstrap = "cib-bootstrap-options";

    /// <summary>
    /// A transient node attribute that is set if the other nodes and a quorum device together have a majority of the
    /// votes.
    /// </summary>
    public const string CanBeOutvoted = "#can-be-outvoted";

    /// <summary>
    /// The options that Pacemaker 3.0 has renamed. Each has its new name first, then its former names.
    /// </summary>
    private static readonly string[][] s_renamed =
    [
        [FencingEnabled, "stonith-enabled"], ["fencing-action", "stonith-action"],
        ["fencing-timeout", "stonith-timeout"], ["fencing-watchdog-timeout", "stonith-watchdog-timeout"],
        ["fencing-max-attempts", "stonith-max-attempts"], ["fencing-reaction", "fence-reaction"],
        ["stop-removed-resources", "stop-orphan-resources"],
        ["cancel-removed-actions", "stop-orphan-actions", "stop-removed-actions"],
    ];

    /// <summary>Returns all names of an option, in their order of precedence.</summary>
    public static IReadOnlyList<string> Names(string name)
    {
        foreach (string[] names in s_renamed)
        {
            if (Array.IndexOf(names, name) >= 0)
            {
                return names;
            }
        }

        return [name];
    }

    /// <summary>
    /// Returns an option's effective value by any of its names, or null if it is not set. Rules are assumed to match.
    /// </summary>
    public static string? Value(XElement cib, string name) => Find(cib, name)?.Value
        ?? (name == "no-quorum-policy" && ServesAlone(cib) ? "ignore" : null);

    /// <summary>
    /// Returns whether no-quorum-policy defaults to ignore. It does if serve-alone is on, no majority can serve
    /// elsewhere, and no resource can damage data by running in two partitions. The floating IP's guard still prevents
    /// split brain. serve-alone=always relies on that guard with any number of nodes.
    /// </summary>
    public static bool ServesAlone(XElement cib)
    {
        bool isRequested = (AsksToServeAlone(cib) && !HasThirdVote(cib)) || AlwaysServesAlone(cib);
        return isRequested && new CibResources(cib).Primitives.All(IsSafeInTwoPartitions);

        static bool IsSafeInTwoPartitions(CibPrimitive p) => p.IsBuiltInFloatingIp || p.IsBalancer
            || p.IsBalancerService || p is { Class: "ocf", Provider: "buoy", Type: "Check" or "Notify" };
    }

    public static bool AlwaysServesAlone(XElement cib) => Value(cib, "serve-alone")?.ToLowerInvariant() == "always";

    public static bool AsksToServeAlone(XElement cib) => CibBoolean.IsTrue(Value(cib, "serve-alone"));

    /// <summary>
    /// Returns whether a majority can serve without one of the nodes. That node cannot distinguish a dead majority from
    /// an unreachable one, not even after a reboot.
    /// </summary>
    public static bool HasThirdVote(XElement cib) =>
        cib.Elements("configuration").Elements("nodes").Elements("node")
            .Count(static n => n.TypeAttribute is null or "member") > 2
        || cib.Elements("status").Elements("node_state").Elements("transient_attributes").Descendants("nvpair")
            .Any(static p => p.NameAttribute == CanBeOutvoted);

    /// <summary>Returns an option's effective value, with the name under which it is set.</summary>
    public static (string Name, string Value)? Find(XElement cib, string name)
    {
        foreach (string each in Names(name))
        {
            foreach (XElement set in Sets(cib))
            {
                if (In(set, each) is { } value)
                {
                    return (each, value);
                }
            }
        }

        return null;
    }

    /// <summary>Returns whether fencing is enabled, which it is unless the option is false.</summary>
    public static bool Fences(XElement cib) => !CibBoolean.IsFalse(Value(cib, FencingEnabled));

    /// <summary>
    /// Returns whether a set with a rule contains the option. Only the scheduler knows when such a rule matches.
    /// </summary>
    public static bool DependsOnRule(XElement cib, string name) => Sets(cib)
        .Any(set => set.Element("rule") is not null && Names(name).Any(each => In(set, each) is not null));

    private static IEnumerable<XElement> Sets(XElement cib) => cib.Elements("configuration").Elements("crm_config")
        .Elements("cluster_property_set").ByPrecedence().Select(static set => set.Resolved);

    private static string? In(XElement set, string name) => set.Descendants("nvpair")
        .Select(static pair => pair.Resolved).Where(pair => pair.NameAttribute == name)
        .Select(static pair => pair.ValueAttribute).FirstOrDefault(static value => value is not null);
}
