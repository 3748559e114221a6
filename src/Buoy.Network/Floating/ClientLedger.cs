using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>
/// Reports to the other nodes which connections have sockets on this one, so that they can reset the clients if this
/// node is lost. A client that only receives would otherwise wait for ever. The class does no I/O.
/// </summary>
/// <remarks>
/// Only connections that were open in two consecutive scans are sent, so that short ones cost nothing.
/// </remarks>
public sealed class ClientLedger
{
    /// <summary>The interval between scans of the open connections.</summary>
    public const int PollMs = 500;

    /// <summary>The maximum number of connections in one message: 40 KB for IPv4, 100 KB for IPv6.</summary>
    public const int AtOnce = 5000;

    /// <summary>The maximum number of connections for one node and floating IP.</summary>
    public const int MaxCount = 500_000;

    /// <summary>
    /// The connections of the last scan, and whether each has been sent. The dictionary is replaced and never modified,
    /// because another thread may read it.
    /// </summary>
    private Dictionary<FlowKey, bool> _seen = [];
    private FlowKey[] _sent = [];
    private bool _sendsFullList = true;
    private int _version;

    /// <summary>This node's connections that were open in two consecutive scans.</summary>
    public IReadOnlyCollection<FlowKey> Lasting => _sent;

    /// <summary>Forgets all of this node's connections and returns those that had been sent.</summary>
    public FlowKey[] Clear()
    {
        var had = _sent;
        _seen = [];
        _sent = [];
        Restart();
        return had;
    }

    /// <summary>Makes the next scan send the whole list.</summary>
    public void Restart()
    {
        _sendsFullList = true;
        _version = _version + 1;
    }

    /// <summary>
    /// Begins a scan. The returned function takes this node's open connections, and may run on any thread.
    /// </summary>
    /// <param name="youngToo">Whether to include connections that were not open in the last scan.</param>
    public Func<IReadOnlyCollection<FlowKey>, ClientScan> Begin(bool youngToo = false)
    {
        var seen = _seen;
        var alreadySent = _sendsFullList ? [] : _sent;
        bool sendsFullList = _sendsFullList;
        int version = ++_version;
        return open =>
        {
            var now = new Dictionary<FlowKey, bool>(open.Count);
            foreach (var flow in open)
            {
                now[flow] = false;
            }

            List<FlowKey> lasting = new(open.Count), gone = [];
            Array.ForEach(alreadySent, flow => (now.ContainsKey(flow) ? lasting : gone).Add(flow));
            FlowKey[] more =
                [.. now.Keys.Where(f => seen.TryGetValue(f, out bool wasSent) ? sendsFullList || !wasSent : youngToo)
                .Take(MaxCount - lasting.Count)];
            lasting.AddRange(more);
            lasting.ForEach(flow => now[flow] = true);

            // Closed connections are sent first, so that the receiver has space for the new ones.
            return new ClientScan(version, now, [.. lasting], [
                .. gone.Chunk(AtOnce).Select(static f => new ClientListMessage(ClientListKind.Closed, f)),
                .. (sendsFullList && more.Length == 0 ? [more] : more.Chunk(AtOnce))
                    .Select((f, i) => new ClientListMessage(ClientListKind.Open, f, sendsFullList && i == 0)),
            ]);
        };
    }

    /// <summary>
    /// Ends a scan and returns the messages for the other nodes. The scan is discarded if a later one has begun or
    /// <see cref="Restart"/> was called.
    /// </summary>
    public IReadOnlyList<ClientListMessage> End(ClientScan scan)
    {
        if (scan.Version != _version)
        {
            return [];
        }

        _seen = scan.Seen;
        _sent = scan.Sent;
        _sendsFullList = false;
        return scan.Messages;
    }

    public sealed record ClientScan(
        int Version, Dictionary<FlowKey, bool> Seen, FlowKey[] Sent, ClientListMessage[] Messages);

    /// <summary>Applies a node's message to what is known of its clients.</summary>
    public static void Receive(HashSet<FlowKey> known, ClientListMessage message)
    {
        if (message.IsFullList)
        {
            known.Clear();
        }

        if (message.Kind == ClientListKind.Closed)
        {
            known.ExceptWith(message.Flows);
        }
        else
        {
            known.UnionWith(message.Flows.Take(MaxCount - known.Count));
        }
    }
}
