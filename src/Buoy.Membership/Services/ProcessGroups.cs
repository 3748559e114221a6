namespace Buoy.Membership.Services;

/// <summary>
/// Receives the output of <see cref="ProcessGroups"/>: messages to send, and events for local clients. It is called
/// synchronously from the core's methods.
/// </summary>
public interface IProcessGroupSink
{
    /// <summary>
    /// Sends a message in total order (IClusterEngine.TrySend). It is delivered to every member, including this one.
    /// The span is valid only during the call.
    /// </summary>
    void Multicast(ReadOnlySpan<byte> message);

    /// <summary>Delivers a message to a local client. The span is valid only during the call.</summary>
    void Deliver(long client, GroupProcess sender, ReadOnlySpan<byte> payload);

    /// <summary>
    /// Notifies a local client that its group's membership has changed. For a client that left cleanly, the last
    /// notification is that of its own leave.
    /// </summary>
    void Changed(
        long client, IReadOnlyList<GroupProcess> members,
        IReadOnlyList<(GroupProcess Process, GroupReason Reason)> left,
        IReadOnlyList<(GroupProcess Process, GroupReason Reason)> joined);
}

/// <summary>
/// The pure core of closed process groups (cpg_overview(3)), on top of an engine's views and total order. Every member
/// has the same table of groups, because the table changes only at fixed points in that order:
/// <list type="number">
/// <item>At a view, the processes of nodes that are gone are removed at once (NodeDown).</item>
/// <item>Every member then sends a join list for exactly this view, with its processes and their groups.</item>
/// <item>With the last member's list the table is complete, and the processes of new nodes are added (NodeUp).</item>
/// <item>All other messages delivered since the view are handled after that, in order.</item>
/// </list>
/// <para>Pass what the engine delivers to <see cref="OnView"/> and <see cref="OnMessage"/>, and the clients' requests
/// to <see cref="Join"/>, <see cref="Leave"/>, <see cref="Gone"/> and <see cref="Multicast"/>. It uses no clock and no
/// randomness. All members of a view that get the same input must have equal <see cref="Groups"/>, and the clients of
/// one group must see the same events between any two membership changes that they share.</para>
/// </summary>
public sealed class ProcessGroups(uint nodeId, IProcessGroupSink sink)
{
    /// <summary>The first byte of its messages in the ring.</summary>
    public const byte FirstByte = 1;

    private readonly SortedDictionary<string, SortedSet<GroupProcess>> _groups = new(StringComparer.Ordinal);
    private readonly Dictionary<long, Client> _clients = [];
    private readonly Dictionary<uint, List<(string Group, uint Process)>> _lists = [];
    private readonly Queue<(uint Sender, byte[] Message)> _deferred = new();
    private uint[] _members = [];
    private RingId _view;
    private bool _whole;
    private bool _abandoning;

    /// <summary>
    /// The reusable buffer for multicasts. It is released after a message larger than <see cref="MaxSendBuffer"/>.
    /// </summary>
    private byte[] _sendBuffer = [];
    private const int MaxSendBuffer = 128 << 10;

    private sealed class Client(string group, byte[] name, uint process)
    {
        public string Group { get; } = group;
        public byte[] Name { get; } = name;
        public uint Process { get; } = process;

        /// <summary>
        /// True once the client's own join was delivered. From then on it receives the group's events.
        /// </summary>
        public bool In { get; set; }
        public bool Leaving { get; set; }
    }

    /// <summary>The groups by name (one character for each byte), each with its processes in ascending order.</summary>
    public IReadOnlyDictionary<string, SortedSet<GroupProcess>> Groups => _groups;

    /// <summary>False from a new view until the last of its join lists has arrived.</summary>
    public bool Whole => _whole;

    /// <summary>Called when the engine installs a new view.</summary>
    public void OnView(ClusterView view)
    {
        // If the previous view never got all its join lists, its deferred messages must be handled before this view, on
        // all of its members. Their tables may differ because of the missing lists, so a sender's group membership is
        // not checked. A sender always joins before it sends.
        _abandoning = true;
        while (_deferred.TryDequeue(out var next))
        {
            GroupMessage.TryDecode(next.Message, out byte kind, out uint process, out var group, out var payload);
            Handle(next.Sender, kind, process, group, payload);
        }

        _abandoning = false;
        _view = view.RingId;
        uint[] now = [.. view.Members.Select(m => m.NodeId)];
        var gone = _members.Where(n => view.Left.Contains(n) || !now.Contains(n)).Where(n => n != nodeId).ToHashSet();
        _members = now;
        _whole = false;
        _lists.Clear();
        foreach (var (name, group) in _groups.ToList())
        {
            var left = group.Where(p => gone.Contains(p.NodeId)).ToList();
            if (left.Count > 0)
            {
                group.ExceptWith(left);
                Notify(name, [.. left.Select(p => (p, GroupReason.NodeDown))], []);
            }
        }

        var mine = _groups.SelectMany(g => g.Value.Where(p => p.NodeId == nodeId).Select(p => (g.Key, p.ProcessId)));
        sink.Multicast(GroupMessage.EncodeList(_view, mine));
    }

    /// <summary>Handles a message from the total order that begins with <see cref="FirstByte"/>.</summary>
    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (!GroupMessage.TryDecode(message, out byte kind, out uint process, out var name, out var payload))
        {
            return;
        }

        if (kind == GroupMessage.JoinList)
        {
            OnJoinList(sender, payload);
        }
        else if (!_whole)
        {
            _deferred.Enqueue((sender, message.ToArray()));
        }
        else
        {
            Handle(sender, kind, process, name, payload);
        }
    }

    /// <summary>
    /// Requests that a local process join a group. It is a member once the change that names it is delivered. Returns
    /// an error message, or null.
    /// </summary>
    /// <param name="client">The caller's ID for the process's connection.</param>
    /// <param name="group">The group's name: 1 to 128 bytes, with one character for each byte.</param>
    public string? Join(long client, string group, uint process)
    {
        byte[] name = GroupMessage.Latin(group);
        if (name.Length is 0 or > GroupMessage.MaxName)
        {
            return $"a group's name has 1 to {GroupMessage.MaxName} bytes, this one {name.Length}";
        }

        if (_clients.ContainsKey(client) || _clients.Values.Any(c => c.Group == group && c.Process == process))
        {
            return "this process is in the group already";
        }

        _clients[client] = new Client(group, name, process);
        sink.Multicast(GroupMessage.Encode(GroupMessage.Join, process, name, default));
        return null;
    }

    /// <summary>Requests that a local process leave its group cleanly. Returns an error message, or null.</summary>
    public string? Leave(long client)
    {
        if (!_clients.TryGetValue(client, out var c) || c.Leaving)
        {
            return "this process is in no group";
        }

        c.Leaving = true;
        sink.Multicast(GroupMessage.Encode(GroupMessage.Leave, c.Process, c.Name, default));
        return null;
    }

    /// <summary>Called when a local process has exited or its connection has closed.</summary>
    public void Gone(long client)
    {
        if (_clients.Remove(client, out var c) && !c.Leaving)
        {
            sink.Multicast(GroupMessage.Encode(GroupMessage.ProcessDown, c.Process, c.Name, default));
        }
    }

    /// <summary>Sends a local member's message to its group. Returns an error message, or null.</summary>
    public string? Multicast(long client, ReadOnlySpan<byte> payload)
    {
        if (!_clients.TryGetValue(client, out var c) || c.Leaving)
        {
            return "this process is in no group";
        }

        sink.Multicast(GroupMessage.Encode(GroupMessage.Multicast, c.Process, c.Name, payload, ref _sendBuffer));
        if (_sendBuffer.Length > MaxSendBuffer)
        {
            _sendBuffer = [];
        }

        return null;
    }

    private void OnJoinList(uint sender, ReadOnlySpan<byte> payload)
    {
        if (GroupMessage.DecodeList(payload, out var view) is not { } list || view != _view || _whole)
        {
            return;
        }

        _lists[sender] = list;
        if (!_members.All(_lists.ContainsKey))
        {
            return;
        }

        var listed = _lists.SelectMany(l => l.Value.Select(e => (e.Group, Process: new GroupProcess(l.Key, e.Process))))
            .ToLookup(e => e.Group, e => e.Process);
        foreach (string name in listed.Select(g => g.Key).Union(_groups.Keys).Order(StringComparer.Ordinal).ToList())
        {
            var group = Group(name);
            // A node that restarted within one view change lists different processes than before.
            var left = group.Where(p => !listed[name].Contains(p)).ToList();
            var joined = listed[name].Where(p => !group.Contains(p)).Order().ToList();
            group.ExceptWith(left);
            group.UnionWith(joined);
            if (left.Count + joined.Count > 0)
            {
                Notify(
                    name, [.. left.Select(p => (p, GroupReason.NodeDown))],
                    [.. joined.Select(p => (p, GroupReason.NodeUp))]);
            }
        }

        _whole = true;
        while (_whole && _deferred.TryDequeue(out var next))
        {
            OnMessage(next.Sender, next.Message);
        }
    }

    private void Handle(uint sender, byte kind, uint process, ReadOnlySpan<byte> name, ReadOnlySpan<byte> payload)
    {
        string group = GroupMessage.Text(name);
        var who = new GroupProcess(sender, process);
        switch (kind)
        {
            case GroupMessage.Multicast:
                if (_abandoning || (_groups.TryGetValue(group, out var members) && members.Contains(who)))
                {
                    foreach (var (id, client) in _clients)
                    {
                        if (client.In && client.Group == group)
                        {
                            sink.Deliver(id, who, payload);
                        }
                    }
                }

                break;
            case GroupMessage.Join:
                if (Group(group).Add(who))
                {
                    foreach (var client in _clients.Values.Where(c =>
                        sender == nodeId && c.Process == process && c.Group == group))
                    {
                        client.In = true;
                    }

                    Notify(group, [], [(who, GroupReason.Join)]);
                }

                break;
            case GroupMessage.Leave or GroupMessage.ProcessDown:
                if (_groups.TryGetValue(group, out var from) && from.Remove(who))
                {
                    Notify(group, [(who, kind == GroupMessage.Leave ? GroupReason.Leave : GroupReason.ProcessDown)],
                        []);
                }

                if (sender == nodeId)
                {
                    foreach (var (id, _) in _clients.Where(c =>
                        c.Value.Leaving && c.Value.Process == process && c.Value.Group == group).ToList())
                    {
                        _clients.Remove(id);
                    }
                }

                break;
            default:
                break;
        }
    }

    private SortedSet<GroupProcess> Group(string name) =>
        _groups.TryGetValue(name, out var group) ? group : _groups[name] = [];

    private void Notify(
        string name, IReadOnlyList<(GroupProcess, GroupReason)> left, IReadOnlyList<(GroupProcess, GroupReason)> joined)
    {
        var group = _groups[name];
        GroupProcess[] members = [.. group];
        if (members.Length == 0)
        {
            _groups.Remove(name);
        }

        foreach (var (id, client) in _clients)
        {
            if (client.In && client.Group == name)
            {
                sink.Changed(id, members, left, joined);
            }
        }
    }
}
