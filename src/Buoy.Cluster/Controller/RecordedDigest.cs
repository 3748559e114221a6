using Buoy.Scheduler;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Computes the history's <c>op-digest</c> from the attributes that an action was sent with. It covers the parameters
/// and a recurring operation's timeout, but no other meta attributes. The scheduler compares it with the
/// configuration's.
/// </summary>
internal static class RecordedDigest
{
    private static readonly HashSet<string> Left =
        ["id", "crm_feature_set", "on_node", "on_node_uuid", "op-digest", "pcmk_external_ip"];

    /// <param name="attributes">The action's attributes.</param>
    /// <param name="intervalMs">The interval, or 0 for an operation that runs once.</param>
    /// <param name="counts">Selects the parameters to include. Null includes all.</param>
    public static string Of(
        IReadOnlyDictionary<string, string> attributes, long intervalMs, Func<string, bool>? counts = null) =>
        OperationDigest.Digest(attributes
            .Where(a => !Left.Contains(a.Key) && counts?.Invoke(a.Key) != false
                && (!a.Key.StartsWith("CRM_meta_", StringComparison.Ordinal)
                || (intervalMs > 0 && a.Key == "CRM_meta_timeout")))
            .OrderBy(a => a.Key, StringComparer.Ordinal));
}
