using System.Text;

namespace Buoy.Replication;

/// <summary>
/// Keeps a server out until it is made ready or its line changes. It copies the states that commands set in a
/// balancer's journal into the cluster's, which is stored and which no reload empties. The class does no I/O.
/// <code>
/// held, BACKEND/SERVER        maint, drain or ready; on all nodes
/// held-line, BACKEND/SERVER   the stamp of that entry and the digests of the line; on each node that was active
/// </code>
/// The digests stay on their node, because the nodes' lines may differ by a variable or a template.
/// </summary>
public sealed class HoldKeeper(ReplicaHub hub)
{
    private const string LinePart = "held-line";

    /// <summary>Stands for the digests of a server that has no line, such as one from <c>add server</c>.</summary>
    private const string NoLine = "-";

    /// <summary>Commands wait while a balancer has not reported its lines, which may be for ever.</summary>
    private const int MaxWaiting = 10_000;

    private readonly Dictionary<(string Balancer, string Server), Command> _waiting = [];

    private Journal Stored => hub[ReplicaHub.ClusterScope];

    /// <summary>Returns the frames that give a new process the stored states.</summary>
    public static IEnumerable<Frame> FramesFor(ReplicaHub hub) =>
        from entry in ServerStateOverride.EntriesIn(hub)
        let lines = RecordedLines(hub[ReplicaHub.ClusterScope], ServerStateOverride.Read(entry))
        select entry with { Kind = FrameKind.Held, Until = lines ?? "" };

    /// <summary>Call it with each frame that the hub receives. Returns true if <see cref="Follow"/> has work.</summary>
    public bool Note(Frame frame)
    {
        if (ServerStateOverride.IsEntry(frame))
        {
            return true;
        }

        if (frame.Kind != FrameKind.Entry || !frame.Key.EndsWith("\nstate\n", StringComparison.Ordinal)
            || !JournalCommand.IsTyped(frame.Body.Span)
            || JournalCommand.Read(frame.Body).Words is not ["set", "server", var name, "state", var state, ..])
        {
            return false;
        }

        var earlier = _waiting.GetValueOrDefault((frame.Scope, name));
        if (earlier is not null || _waiting.Count < MaxWaiting)
        {
            bool followsOther = earlier is not null && (earlier.FollowsOther || earlier.State != state);
            _waiting[(frame.Scope, name)] = new(state, frame.Stamp, frame.IsLocal, followsOther);
        }

        return true;
    }

    /// <param name="balancers">The lines of each balancer's process on this node, or null if they are unknown.</param>
    /// <param name="isActive">Whether a balancer serves on this node. Only then do its lines count.</param>
    /// <param name="mayGoBack">Whether a commit has no verdict yet. If it goes back, its servers must stay out.</param>
    public void Follow(IReadOnlyDictionary<string, IReadOnlyList<ServerLine>?> balancers, bool isActive, bool mayGoBack)
    {
        if (_waiting.Count == 0 && !ServerStateOverride.OutIn(hub).Any())
        {
            return;
        }

        var lines = balancers.SelectMany(static b => b.Value ?? []).ToLookup(static line => line.Name);
        bool judgesLines = isActive && balancers.Values.All(static known => known is not null);
        foreach (var ((balancer, name), command) in _waiting.ToList())
        {
            if (command.State == ServerStateOverride.Ready)
            {
                Release(name, command.Stamp);
            }
            else if (balancers.GetValueOrDefault(balancer) is null)
            {
                continue;
            }
            else if (lines[name].ToList() is [{ KeepsState: true }])
            {
                // A stored state counts for every balancer, so it is not made for a name that several have.
                Hold(name, command, judgesLines ? DigestsOf(lines[name]) : null);
            }

            _waiting.Remove((balancer, name));
        }

        if (judgesLines)
        {
            ServerStateOverride.OutIn(hub).ToList().ForEach(held => Compare(held, lines[held.Name], mayGoBack));
        }
    }

    private static string KeyOf(string server) => Journal.KeyOf(ServerStateOverride.KeyPart, server);

    private static string DigestsOf(IEnumerable<ServerLine> lines) =>
        string.Join(',', lines.Select(static line => $"{line.Digest:x}").Order().DefaultIfEmpty(NoLine));

    /// <summary>Returns null if this node has not been active since the server was taken out.</summary>
    private static string? RecordedLines(Journal stored, ServerStateOverride held)
    {
        var entry = stored[Journal.KeyOf(LinePart, held.Name)];
        string[] words = entry is null ? [] : Encoding.UTF8.GetString(entry.Body.Span).Split(' ');
        return words is [var stamp, var digests] && stamp == $"{held.Stamp}" ? digests : null;
    }

    /// <summary>
    /// The entry has the command's stamp. So all nodes make the same one, and a command that arrives late loses.
    /// </summary>
    private void Hold(string name, Command command, string? digests)
    {
        // Scripts repeat their commands, and each new entry is written to the disk.
        if (command.FollowsOther || !IsStored(name, command, digests))
        {
            Put(KeyOf(name), command.Stamp, command.State, command.IsLocal);
        }
    }

    private bool IsStored(string name, Command command, string? digests)
    {
        if (Stored[KeyOf(name)] is not { } entry || (entry.IsLocal && !command.IsLocal))
        {
            return false;
        }

        var held = ServerStateOverride.Read(entry);
        bool hasSameLine = digests is null || (RecordedLines(Stored, held) ?? digests) == digests;
        return held.State == command.State && hasSameLine;
    }

    private void Release(string name, long stamp)
    {
        if (Stored[KeyOf(name)] is { } entry && ServerStateOverride.Read(entry).IsOut)
        {
            Put(KeyOf(name), stamp, ServerStateOverride.Ready, entry.IsLocal);
        }
    }

    private void Compare(ServerStateOverride held, IEnumerable<ServerLine> lines, bool mayGoBack)
    {
        string digests = DigestsOf(lines);
        string? recorded = RecordedLines(Stored, held);
        if (recorded is null)
        {
            string key = Journal.KeyOf(LinePart, held.Name);
            Put(key, Math.Max(held.Stamp, (Stored[key]?.Stamp ?? 0) + 1), $"{held.Stamp} {digests}", isLocal: true);
        }
        else if (recorded != digests && !mayGoBack)
        {
            // With the earliest possible stamp, this ends no state that another node has set meanwhile.
            Release(held.Name, held.Stamp + 1);
        }
    }

    private void Put(string key, long stamp, string text, bool isLocal) =>
        hub.Publish(new Frame(FrameKind.Entry, key, stamp, Encoding.UTF8.GetBytes(text)) { IsLocal = isLocal });

    /// <param name="FollowsOther">Whether it has replaced another state, which other nodes may have stored.</param>
    private sealed record Command(string State, long Stamp, bool IsLocal, bool FollowsOther);
}
