namespace Buoy.Replication;

/// <summary>
/// Tracks the balancers of one resource on all nodes: which are active, which of those coordinates, and where their
/// runtime state differs from the coordinator's. The class does no I/O.
/// </summary>
/// <remarks>
/// The node that has been active longest coordinates. A node that becomes active draws a ticket above all that it
/// knows, and waits until each peer has it. By then it has every ticket that could be lower, so two nodes in one
/// partition never coordinate at once.
/// </remarks>
public sealed class BalancerRoster
{
    /// <summary>
    /// A difference is repaired when it has lasted for RepairMs, and shown when it has lasted for ShowMs.
    /// </summary>
    public const int RepairMs = 1000, ShowMs = 5000;

    private const string TicketEvent = "ticket", DigestsEvent = "digests", AskEvent = "ask";

    private readonly ReplicaHub _hub;
    private readonly string _resource, _scope;
    private readonly Member _own = new();
    private readonly Dictionary<uint, Member> _others = [];
    private Dictionary<(uint Node, string Part), Difference> _differences = [];
    private bool _isConfirmed;

    public BalancerRoster(ReplicaHub hub, string resource)
    {
        _hub = hub;
        _resource = resource;
        _scope = Journal.KeyOf(resource, "roster");
        hub.Received += OnReceived;
        hub.Changed += OnHubChanged;
        Publish(AskEvent, 0);
        Announce();
    }

    /// <summary>Roles or digests may have changed: <see cref="Compare"/> is due.</summary>
    public event Action? Changed;

    /// <summary>The parameter share_runtime_state.</summary>
    public bool Shares
    {
        get;
        set
        {
            field = value;
            Changed?.Invoke();
        }
    } = true;

    /// <summary>The id of the coordinating node, or null if no node is active.</summary>
    public uint? Coordinator => Members.Where(static m => m.Value.Ticket > 0)
        .OrderBy(static m => (m.Value.Ticket, m.Key)).Select(static m => (uint?)m.Key).FirstOrDefault();

    /// <summary>A difference waits for its repair, or to be shown: <see cref="Compare"/> is due again.</summary>
    public bool IsWatching => _differences.Values.Any(static d => d.LastedMs < ShowMs);

    /// <summary>By node: the parts that no repair has made equal, such as "server web/s1".</summary>
    public ILookup<uint, string> Lasting => _differences.Where(static d => d.Value.LastedMs >= ShowMs)
        .ToLookup(static d => d.Key.Node, static d => d.Key.Part.Replace(Journal.Separator, ' ').TrimEnd());

    private IEnumerable<KeyValuePair<uint, Member>> Members => _others.Append(new(_hub.Self, _own));

    public static Frame FrameOf(BalancerRoles roles) =>
        new(FrameKind.Role, Body: BitConverter.GetBytes((int)roles));

    public static BalancerRoles RolesIn(Frame frame) => (BalancerRoles)BitConverter.ToInt32(frame.Body.Span);

    /// <param name="isCurrent">False while the balancer's process is still starting.</param>
    public BalancerRoles RolesOf(bool isCurrent)
    {
        return If(isCurrent, BalancerRoles.Current | If(_own.Ticket > 0, BalancerRoles.Active)
                | If(_isConfirmed && Coordinator == _hub.Self, BalancerRoles.Coordinator))
            | If(_others.Values.Any(static m => m.Ticket > 0), BalancerRoles.OtherIsActive)
            | If(Shares && _others.Values.Any(static m => m.Parts is not null), BalancerRoles.HasTeacher)
            | If(!Shares, BalancerRoles.Unshared)
            | If(_hub.IsCatchingUp, BalancerRoles.CatchingUp)
            | If(!_hub.IsEncrypted && _hub.Peers.Count > 0, BalancerRoles.NoSecrets);

        static BalancerRoles If(bool holds, BalancerRoles roles) => holds ? roles : BalancerRoles.None;
    }

    public void SetActive(bool isActive)
    {
        bool wasActive = _own.Ticket > 0;
        if (isActive == wasActive)
        {
            return;
        }

        long ticket = isActive ? Members.Max(static m => m.Value.Ticket) + 1 : 0;
        _own.Ticket = ticket;
        _isConfirmed = false;
        Publish(TicketEvent, ticket);
        Changed?.Invoke();
        _hub.Confirm(() =>
        {
            _isConfirmed |= _own.Ticket == ticket;
            Changed?.Invoke();
        });
    }

    /// <summary>Records the digests of this node's balancer and sends them to the other nodes.</summary>
    public void Report(DigestScope scope, ReadOnlyMemory<byte> digests = default)
    {
        _own.Take(scope, digests);
        Publish(DigestsEvent, (long)scope, digests);
        Changed?.Invoke();
    }

    /// <summary>Returns the <see cref="FrameKind.Repair"/>s for this node's balancer, each once.</summary>
    public IReadOnlyList<Frame> Compare(long now)
    {
        var before = _differences;
        _differences = [];
        List<Frame> repairs = [];

        // After an overflow each node has changes of its own, which a repair would drop.
        bool mayRepair = Coordinator == _hub.Self && _hub[_resource][Journal.OverflowKey] is null;
        foreach (var (node, part, wanted, found) in Unequal())
        {
            var known = before.GetValueOrDefault((node, part));
            if (wanted is { } w && found is { } f)
            {
                var difference = known is not null && (known.Wanted, known.Found) == (w, f) ? known : new(w, f, now, 0);
                _differences[(node, part)] = difference with { LastedMs = now - difference.Since };
                if (mayRepair && difference.LastedMs < RepairMs && now - difference.Since >= RepairMs)
                {
                    repairs.Add(new Frame(FrameKind.Repair, part, f));
                }
            }
            else if (known is not null)
            {
                // The repair itself is a change. If it does not help, the difference keeps its age.
                _differences[(node, part)] = known;
            }
        }

        return [.. repairs.Distinct()];
    }

    /// <summary>
    /// Returns the parts that differ from the coordinator's. Parts whose configuration files differ are left to the
    /// comparison of files.
    /// </summary>
    private IEnumerable<(uint Node, string Part, long? Wanted, long? Found)> Unequal()
    {
        if (Coordinator is not { } first || (_others.GetValueOrDefault(first) ?? _own).Parts is not { } reference)
        {
            yield break;
        }

        var absent = new PartDigest("", 0, 0);
        foreach (var (node, member) in Members)
        {
            if (node == first || member.Parts is not { } parts)
            {
                continue;
            }

            foreach (string part in reference.Keys.Concat(parts.Keys.Where(k => !reference.ContainsKey(k))))
            {
                var wanted = reference.GetValueOrDefault(part, absent);
                var found = parts.GetValueOrDefault(part, absent);
                if (wanted.Basis == found.Basis && (wanted.Value is null || wanted.Value != found.Value))
                {
                    yield return (node, part, wanted.Value, found.Value);
                }
            }
        }
    }

    private void OnHubChanged()
    {
        _others.Keys.Except(_hub.Peers).ToList().ForEach(gone => _others.Remove(gone));
        Announce();
        Changed?.Invoke();
    }

    private void Announce()
    {
        if (_hub.Peers.Count > 0)
        {
            Publish(TicketEvent, _own.Ticket);
            Publish(DigestsEvent, (long)(_own.Parts is null ? DigestScope.NoBalancer : DigestScope.All), _own.Written);
        }
    }

    private void Publish(string name, long stamp, ReadOnlyMemory<byte> body = default) =>
        _hub.Publish(new Frame(FrameKind.Event, name, stamp, body) { Scope = _scope });

    private void OnReceived(uint node, Frame frame)
    {
        if (frame.Scope != _scope || node == _hub.Self)
        {
            return;
        }

        var member = _others.GetValueOrDefault(node) ?? new Member();
        _others[node] = member;
        switch (frame.Key)
        {
            case AskEvent:
                Announce();
                break;
            case TicketEvent:
                member.Ticket = frame.Stamp;
                break;
            case DigestsEvent:
                member.Take((DigestScope)frame.Stamp, frame.Body);
                break;
        }

        Changed?.Invoke();
    }

    private sealed record Difference(long Wanted, long Found, long Since, long LastedMs);

    private sealed class Member
    {
        /// <summary>
        /// The serialised digests. They are cached, because each change of the view sends all parts again, mostly
        /// unchanged.
        /// </summary>
        private ReadOnlyMemory<byte>? _written;

        /// <summary>The node's place in the order of activation, or 0 if it is not active.</summary>
        public long Ticket { get; set; }

        /// <summary>The digests of the node's balancer, or null if no balancer reports there.</summary>
        public Dictionary<string, PartDigest>? Parts { get; private set; }

        public ReadOnlyMemory<byte> Written => _written ??= PartDigest.Write((Parts ?? []).Values);

        public void Take(DigestScope scope, ReadOnlyMemory<byte> digests)
        {
            if (scope == DigestScope.All && Parts is not null && _written?.Span.SequenceEqual(digests.Span) == true)
            {
                return;
            }

            _written = scope == DigestScope.All ? digests : default(ReadOnlyMemory<byte>?);
            Parts = scope switch { DigestScope.Changes => Parts, DigestScope.All => [], _ => null };
            foreach (var part in PartDigest.Read(digests))
            {
                Parts?[part.Key] = part;
                if (part is { Basis: 0, Value: 0 })
                {
                    Parts?.Remove(part.Key);
                }
            }
        }
    }
}
