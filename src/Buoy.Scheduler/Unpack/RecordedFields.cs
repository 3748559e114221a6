using System.Xml.Linq;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Unpack;

/// <summary>
/// Collects the attributes of one recorded operation one by one, because a large cluster has tens of thousands of these
/// elements.
/// </summary>
internal struct RecordedFields
{
    private string? _id, _task, _key, _transition, _rc, _status, _interval, _call, _change, _time, _reason;
    private string? _digest, _secure, _secret, _restart, _force, _source, _target;

    /// <summary>Whether the scheduler's decisions depend on the attribute with this name.</summary>
    public static bool Counts(ReadOnlySpan<char> name) =>
        name is "id" or "operation" or "operation_key" or "transition-key"
        or "interval" or "rc-code" or "op-status" or "call-id" or "last-rc-change" or "op-digest" or "op-secure-digest"
        or "op-secure-params" or "op-restart-digest" or "op-force-restart" or "migrate_source" or "migrate_target";

    public void Set(string name, string value)
    {
        switch (name)
        {
            case "id": _id = value; break;
            case "operation": _task = value; break;
            case "operation_key": _key = value; break;
            case "transition-key": _transition = value; break;
            case "interval": _interval = value; break;
            case "rc-code": _rc = value; break;
            case "op-status": _status = value; break;
            case "call-id": _call = value; break;
            case "last-rc-change": _change = value; break;
            case "exec-time": _time = value; break;
            case "exit-reason": _reason = value; break;
            case "op-digest": _digest = value; break;
            case "op-secure-digest": _secure = value; break;
            case "op-secure-params": _secret = value; break;
            case "op-restart-digest": _restart = value; break;
            case "op-force-restart": _force = value; break;
            case "migrate_source": _source = value; break;
            case "migrate_target": _target = value; break;
        }
    }

    /// <summary>Whether an operation's result shows the resource's state.</summary>
    public static bool IsState(string task) =>
        task is "monitor" or "start" or "stop" or "promote" or "demote" or "migrate_to"
        or "migrate_from" or "asyncmon";

    /// <summary>Returns the entry, or null if the operation is unknown or the return code is invalid.</summary>
    public readonly HistoryEntry? Build(string resource)
    {
        if (_task is null || !IsState(_task) || Values.Number(_rc) is not { } code)
        {
            return null;
        }

        long state = Values.Number(_status) ?? (long)OpStatus.Invalid;
        long intervalMs = Values.Number(_interval) ?? 0;

        // ACTION:TRANSITION:EXPECTED:UUID
        ReadOnlySpan<char> key = _transition;
        Span<Range> parts = stackalloc Range[4];
        int count = key.Split(parts, ':');
        return new HistoryEntry
        {
            Id = _id ?? "",
            Task = _task,
            Key = _key ?? $"{resource}_{_task}_{intervalMs}",
            IntervalMs = intervalMs,
            Status = state is >= -1 and <= 11 ? (OpStatus)state : OpStatus.Invalid,
            Rc = (int)code,
            ExpectedRc = count > 2 && int.TryParse(key[parts[2]], out int expected) ? expected : -1,
            CallId = (int)(Values.Number(_call) ?? 0),
            LastRcChange = Values.Number(_change) ?? 0,
            ExecTimeMs = Values.Number(_time) ?? 0,
            TransitionKey = _transition ?? "",
            Transition = count > 1 && int.TryParse(key[parts[1]], out int transition) ? transition : -1,
            Digest = _digest,
            SecureDigest = _secure,
            SecretParameters = _secret,
            RestartDigest = _restart,
            ForceRestart = _force,
            ExitReason = _reason ?? "",
            MigrateSource = _source,
            MigrateTarget = _target,
        };
    }
}

/// <summary>
/// The recorded operations of a history that was read only for scheduling. They are stored as an annotation of the XML
/// element instead of as its children.
/// </summary>
internal sealed class RecordedOperations
{
    // The array is replaced and never modified, so a scheduler run that has read it keeps a stable snapshot.
    private HistoryEntry[] _entries = [];

    public IReadOnlyList<HistoryEntry> Entries => _entries;

    /// <summary>Returns the annotation of a history element, and adds an empty one if there is none.</summary>
    public static RecordedOperations Beside(XElement history)
    {
        RecordedOperations? all = history.Annotation<RecordedOperations>();
        if (all is null)
        {
            all = new RecordedOperations();
            history.AddAnnotation(all);
        }

        return all;
    }

    public void Add(HistoryEntry entry) => _entries = [.. _entries, entry];

    /// <summary>Removes the entry with this id, so that a new result can replace it.</summary>
    public void Forget(string id) => _entries = Array.FindAll(_entries, e => e.Id != id);

    /// <summary>Returns all entries of a history, in the order in which they were written.</summary>
    public static IReadOnlyList<HistoryEntry> Of(XElement history, string resource)
    {
        IReadOnlyList<HistoryEntry> beside = history.Annotation<RecordedOperations>()?.Entries ?? [];
        if (!history.HasElements)
        {
            return beside;
        }

        var all = new List<HistoryEntry>(beside);
        foreach (XElement operation in history.Elements("lrm_rsc_op"))
        {
            if (HistoryEntry.Read(operation, resource) is { } entry)
            {
                all.Add(entry);
            }
        }

        return all;
    }
}
