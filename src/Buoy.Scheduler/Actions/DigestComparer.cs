using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Actions;

/// <summary>What a difference between recorded and configured definition asks for.</summary>
internal enum DigestVerdict
{
    Same,
    Reschedule,
    Reload,
    Restart,
}

/// <summary>Compares one recorded operation with the configuration (scheduler.md, "Changed definitions").</summary>
internal static class DigestComparer
{
    /// <summary>
    /// Returns what a change of the operation's definition requires. If secrets do not count, a matching secure digest
    /// is enough, because a sanitized CIB has asterisks in their place.
    /// </summary>
    public static DigestVerdict Compare(
        Cluster cluster, Resource leaf, Node node, HistoryEntry entry, bool secretsCount = false)
    {
        long interval = entry.IntervalMs;
        string task = entry.Task;
        IReadOnlyDictionary<string, string> parameters = leaf.Parameters.On(node);
        IReadOnlyDictionary<string, string> own = leaf.Operations.Parameters(task, interval);
        OperationDigests now = OperationDigest.All(
            parameters, own, interval, leaf.Operations.TimeoutMs(task, interval), entry.ForceRestart,
            entry.SecretParameters);

        // Nodes record the restart digest without an operation's own parameters, so it never matches if there are some
        // (trace_ra). Then only the full digest shows whether anything has changed.
        if (entry.RestartDigest is not null && now.Restart is not null && now.Restart != entry.RestartDigest
            && (own.Count == 0 || entry.Digest != now.All))
        {
            return DigestVerdict.Restart;
        }

        if (entry.DigestSpoilt)
        {
            return interval > 0 ? DigestVerdict.Reschedule : DigestVerdict.Same;
        }

        bool matchesWithoutSecrets = cluster.Sanitized && !secretsCount && now.Secure is not null
            && (entry.SecureDigest == now.Secure || entry.SecureDigest == now.SecureWithoutTimeout);
        if (entry.Digest == now.All || matchesWithoutSecrets)
        {
            return DigestVerdict.Same;
        }

        if (interval > 0)
        {
            return DigestVerdict.Reschedule;
        }

        // A digest alone does not say which parameters can be reloaded.
        if (now.Restart is not null && entry.RestartDigest is not null)
        {
            return DigestVerdict.Reload;
        }

        return DigestVerdict.Restart;
    }
}
