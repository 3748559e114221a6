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
    public const int PollMs = 500;

    /// <summary>Connections in one message: 40 KB for IPv4, 100 KB for IPv6.</summary>
    public const int AtOnce = 5000;

    /// <summary>Connections of one node and floating IP.</summary>
    public const int MaxCount = 500_000;

    /// <summary>Those of the last look, and whether each was told. Never changed: another thread may read it.</summary>
    private Dictionary<FlowKey, bool> _seen = [];
    private FlowKey[] _sent = [];
    private bool _sendsFullList = true;
    private int _version;

    /// <summary>This node's connections that were open at two looks.</summary>
    public IReadOnlyCollection<FlowKey> Lasting => _sent;

    /// <summary>This node has no connections any more. Returns those that it had.</summary>
    public FlowKey[] Clear()
    {
        var had = _sent;
        _seen = [];
        _sent = [];
        Restart();
        return had;
    }

    /// <summary>The next look sends the whole list.</summary>
    public void Restart()
    {
        _sendsFullList = true;
        _version = _version + 1;
    }

    /// <summary>Begins a look. The function takes this node's open connections, and may run on any thread.</summary>
    /// <param name="youngToo">Also those that were not open at the last look.</param>
    public Func<IReadOnlyCollection<FlowKey>, ClientScan> Begin(bool youngToo = false)
    {
        var seen = _seen;
        var told = _sendsFullList ? [] : _sent;
        bool again = _sendsFullList;
        int version = ++_version;
        return open =>
        {
            var now = new Dictionary<FlowKey, bool>(open.Count);
            foreach (var flow in open)
            {
                now[flow] = false;
            }

            List<FlowKey> lasting = new(open.Count), gone = [];
            Array.ForEach(told, flow => (now.ContainsKey(flow) ? lasting : gone).Add(flow));
            FlowKey[] more = [.. now.Keys.Where(f => seen.TryGetValue(f, out bool isTold) ? again || !isTold : youngToo)
                .Take(MaxCount - lasting.Count)];
            lasting.AddRange(more);
            lasting.ForEach(flow => now[flow] = true);

            // Those that have gone make room first.
            return new ClientScan(version, now, [.. lasting], [
                .. gone.Chunk(AtOnce)
                .Select(static f => new HandoverMessage(HandoverMessageKind.ClientsLeft) { Flows = f }),
                .. (again && more.Length == 0 ? [more] : more.Chunk(AtOnce))
                    .Select((f, i) =>
                        new HandoverMessage(HandoverMessageKind.Clients) { Flows = f, IsFullList = again && i == 0 }),
            ]);
        };
    }

    /// <summary>Returns what the others must be told. A look is void after a later one has begun, or a restart.
    /// </summary>
    public IReadOnlyList<HandoverMessage> End(ClientScan look)
    {
        if (look.Version != _version)
        {
            return [];
        }

        _seen = look.Seen;
        _sent = look.Sent;
        _sendsFullList = false;
        return look.Messages;
    }

    public sealed record ClientScan(
        int Version, Dictionary<FlowKey, bool> Seen, FlowKey[] Sent, HandoverMessage[] Messages);

    /// <summary>Applies a node's message to what is known of its clients.</summary>
    public static void Receive(HashSet<FlowKey> known, HandoverMessage word)
    {
        if (word.IsFullList)
        {
            known.Clear();
        }

        if (word.Kind == HandoverMessageKind.ClientsLeft)
        {
            known.ExceptWith(word.Flows);
        }
        else
        {
            known.UnionWith(word.Flows.Take(MaxCount - known.Count));
        }
    }
}
