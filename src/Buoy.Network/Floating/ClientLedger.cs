using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>
/// Tells the other nodes which connections have sockets on this one, so that they can reset the clients when it is
/// lost. A client that only listens would wait for ever. Pure.
/// </summary>
/// <remarks>Only connections that were open at two looks are sent, so that short ones cost nothing.</remarks>
public sealed class ClientLedger
{
    /// <summary>Between looks.</summary>
    public const int LookMs = 500;

    /// <summary>Connections in one look's messages: 40 KB for IPv4, 100 KB for IPv6.</summary>
    public const int AtOnce = 5000;

    /// <summary>Connections of one node in all.</summary>
    public const int Most = 50_000;

    private readonly HashSet<FlowKey> _told = [];
    private HashSet<FlowKey> _seen = [];
    private bool _anew = true;

    /// <summary>This node's connections that were open at two looks.</summary>
    public IReadOnlyCollection<FlowKey> Lasting => _told;

    /// <summary>This node has no connections any more. Returns those that it had.</summary>
    public FlowKey[] Clear()
    {
        FlowKey[] had = [.. _told];
        _told.Clear();
        (_seen, _anew) = ([], true);
        return had;
    }

    /// <summary>The next look sends the whole list.</summary>
    public void Restart() => _anew = true;

    /// <summary>Takes this node's open connections, and returns what the others must be told.</summary>
    /// <param name="youngToo">Also those that were not open at the last look.</param>
    public IReadOnlyList<HandoverWord> Look(IReadOnlyCollection<FlowKey> open, bool youngToo = false)
    {
        var words = new List<HandoverWord>();
        var now = new HashSet<FlowKey>(open);
        if (_anew)
        {
            _told.Clear();
        }

        FlowKey[] gone = [.. _told.Where(f => !now.Contains(f)).Take(AtOnce)];
        _told.ExceptWith(gone);
        FlowKey[] more = [.. now.Where(f => (youngToo || _seen.Contains(f)) && !_told.Contains(f))
            .Take(Math.Min(AtOnce, Most - _told.Count))];
        _told.UnionWith(more);
        _seen = now;
        if (more.Length > 0 || _anew)
        {
            words.Add(new HandoverWord(HandoverWordKind.Clients) { Flows = more, Anew = _anew });
            _anew = false;
        }

        if (gone.Length > 0)
        {
            words.Add(new HandoverWord(HandoverWordKind.ClientsLeft) { Flows = gone });
        }

        return words;
    }

    /// <summary>Applies a node's message to what is known of its clients.</summary>
    public static void Hear(HashSet<FlowKey> known, HandoverWord word)
    {
        if (word.Anew)
        {
            known.Clear();
        }

        if (word.Kind == HandoverWordKind.ClientsLeft)
        {
            known.ExceptWith(word.Flows);
        }
        else
        {
            known.UnionWith(word.Flows.Take(Most - known.Count));
        }
    }
}
