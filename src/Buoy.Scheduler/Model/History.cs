using System.Xml.Linq;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Model;

/// <summary>State of a recorded operation (attribute <c>op-status</c>).</summary>
internal enum OpStatus
{
    Pending = -1,
    Done = 0,
    Cancelled = 1,
    Timeout = 2,
    NotSupported = 3,
    Error = 4,
    HardError = 5,
    FatalError = 6,
    NotInstalled = 7,
    NotConnected = 8,
    Invalid = 9,
    NoFenceDevice = 10,
    NoSecrets = 11,
}

/// <summary>One recorded operation (element <c>lrm_rsc_op</c>).</summary>
internal sealed class HistoryEntry
{
    public required string Id { get; init; }
    public required string Task { get; init; }
    public required string Key { get; init; }
    public long IntervalMs { get; init; }
    public OpStatus Status { get; init; }
    public int Rc { get; init; }
    public int ExpectedRc { get; init; }
    public int CallId { get; init; }
    public long LastRcChange { get; init; }
    public long ExecTimeMs { get; init; }
    public int Transition { get; init; } = -1;

    /// <summary>Attribute <c>transition-key</c>; it ends with the UUID of the scheduler that asked.</summary>
    public string TransitionKey { get; init; } = "";
    private ReadOnlySpan<char> Uuid => TransitionKey.AsSpan(TransitionKey.LastIndexOf(':') + 1);
    public string? Digest { get; init; }
    public string? RestartDigest { get; init; }
    public string? SecureDigest { get; init; }
    public string? SecretParameters { get; init; }
    public string? ForceRestart { get; init; }
    public string ExitReason { get; init; } = "";
    public string? MigrateSource { get; init; }
    public string? MigrateTarget { get; init; }

    /// <summary>
    /// Whether the operation's failure has expired. Its definition then counts as changed, so that it runs again.
    /// </summary>
    public bool DigestSpoilt { get; set; }
    public bool IsProbe => Task == "monitor" && IntervalMs == 0;

    /// <summary>
    /// Reads an entry. Returns null for one that is ignored, because of an unknown operation or a bad return code.
    /// </summary>
    public static HistoryEntry? Read(XElement e, string resource)
    {
        var fields = default(RecordedFields);
        foreach (XAttribute a in e.Attributes())
        {
            fields.Set(a.Name.LocalName, a.Value);
        }

        return fields.Build(resource);
    }

    /// <summary>Order in time of two operations on one node (scheduler.md, "Histories").</summary>
    public static int CompareInTime(HistoryEntry a, HistoryEntry b)
    {
        if (a.CallId == -1 && b.CallId == -1)
        {
            return 0;
        }

        if (a.CallId >= 0 && b.CallId >= 0)
        {
            if (a.CallId != b.CallId)
            {
                return a.CallId.CompareTo(b.CallId);
            }

            return a.LastRcChange.CompareTo(b.LastRcChange);
        }

        if (!a.Uuid.SequenceEqual(b.Uuid) || a.Transition == b.Transition)
        {
            return a.CallId == -1 ? 1 : -1;
        }

        return a.Transition.CompareTo(b.Transition);
    }
}

/// <summary>The operations that one node has recorded for one primitive.</summary>
internal sealed class History
{
    public required Resource Resource { get; init; }
    public required Node Node { get; init; }
    public required string Id { get; init; }

    /// <summary>Oldest first.</summary>
    public required IReadOnlyList<HistoryEntry> Entries { get; init; }

    /// <summary>The agent's class, provider and type as recorded, for detecting a changed agent.</summary>
    public string Class { get; init; } = "";
    public string Provider { get; init; } = "";
    public string Type { get; init; } = "";

    /// <summary>
    /// The index of the first entry that belongs to the resource's current activity (scheduler.md, "Activity").
    /// </summary>
    public int StartIndex { get; set; } = -1;
    public int StopIndex { get; set; } = -1;

    /// <summary>
    /// Sorts entries with the oldest first. Of equal ones, the one that comes later in the CIB is put first.
    /// </summary>
    public static IReadOnlyList<HistoryEntry> Sort(IReadOnlyList<HistoryEntry> entries)
    {
        if (entries.Count < 2)
        {
            return entries;
        }

        var sorted = new List<HistoryEntry>(entries.Count);
        for (int i = entries.Count - 1; i >= 0; i--)
        {
            int at = sorted.Count;
            while (at > 0 && HistoryEntry.CompareInTime(sorted[at - 1], entries[i]) > 0)
            {
                at--;
            }

            sorted.Insert(at, entries[i]);
        }

        return sorted;
    }
}
