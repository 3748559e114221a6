using System.Globalization;
using System.Text;
using Buoy.Network.Floating;

namespace Buoy.Network.NodeHealth;

/// <summary>
/// Tracks the checks that fail on this node, and which other nodes have proved that they pass them. It does no I/O.
/// <code>
/// a check fails here --Lacking--> it passes on another node --Having--> a later check fails here: one round
/// </code>
/// Nodes see a common fault begin and end at different times. Several rounds distinguish that from a fault of this
/// node.
/// </summary>
/// <param name="send">Sends to all members, in the ring's order.</param>
public sealed class NodeHealthTracker(Func<IAddressClock> clock, Action<byte[]> send)
{
    private const byte Lacking = 1, Having = 2;
    private const int MinRounds = 2, MaxRounds = 16, MaxNamed = 3;

    /// <summary>A node that has failed the same check within this time needs four times the rounds.</summary>
    private const int UnsteadyMs = 60_000;

    /// <summary>
    /// A failure that is not reported again for this time is dropped, because its resource or its backend is gone.
    /// </summary>
    private const int StaleMs = 10_000;

    /// <summary>
    /// For this time after a proved failure, no floating IP returns to this node. Each further failure doubles the
    /// time.
    /// </summary>
    private const int RecoveryMs = 10_000, MaxDoublings = 5;

    /// <summary>Failures that are proved within this time are taken to have one cause, and count once.</summary>
    private const int OneCauseMs = 3000;

    private readonly Dictionary<HealthRequirement, ImpairmentState> _impairments = [];

    /// <summary>
    /// The time until which another node failed a check, or <c>long.MaxValue</c> while it still does.
    /// </summary>
    private readonly Dictionary<(uint Node, HealthRequirement Need), long> _theirs = [];
    private readonly Dictionary<string, long> _recoveringUntil = [];
    private readonly HashSet<HealthRequirement> _asked = [], _passed = [], _everPassed = [];
    private readonly List<long> _provedAt = [];

    private bool _asks, _isFlushing;

    /// <summary><see cref="Impairments"/> or <see cref="Healthier"/> may have changed.</summary>
    public event Action? Changed;

    /// <summary><see cref="IsAsked"/> or <see cref="AwaitsCheck"/> has changed. A cheap check should run now.</summary>
    public event Action? Asked;

    /// <summary>How often the network path to the clients has recovered.</summary>
    public int Reconnections { get; private set; }

    private long Now => clock().Now;

    private IEnumerable<KeyValuePair<HealthRequirement, ImpairmentState>> Reported =>
        _impairments.Where(static l => l.Value.Certainty >= Certainty.Certain || l.Value.Healthier.Count > 0);

    /// <summary>What clients' traffic shows, by the name of a floating IP or a balancer.</summary>
    public Dictionary<string, ClientEvidence> Clients { get; } = [];

    /// <summary>The resources for which this node has returned, and is not yet ready to take clients.</summary>
    public IReadOnlySet<string> Returning { get; set; } = new HashSet<string>();

    /// <summary>By balancer, the backends whose first checks have not ended.</summary>
    public Dictionary<string, List<HealthRequirement>> Unchecked { get; } = [];

    /// <summary>The balancers that have a process on this node.</summary>
    public HashSet<string> Running { get; } = [];

    /// <summary>Returns whether a check fails on this node without which the floating IP can serve no client.</summary>
    /// <param name="unlike">If not null, checks that this other node fails too do not count.</param>
    public bool ServesNobody(string address, string? balancer, uint? unlike) => _impairments.Any(impairment =>
    {
        var requirement = impairment.Key;
        if (impairment.Value.Certainty != Certainty.Certain
            || (unlike is { } other && HasFailed(other, requirement, 0)))
        {
            return false;
        }

        string resource = requirement.Resource.Split(':')[0];
        if (resource != address && resource != balancer)
        {
            return false;
        }

        return requirement.Kind switch
        {
            HealthRequirement.Servers or HealthRequirement.Route => true,
            HealthRequirement.Gateway => Clients.GetValueOrDefault(address) is not { AreServed: true },
            _ => false,
        };
    });

    public void SetRunning(string balancer, bool runs)
    {
        if (runs ? Running.Add(balancer) : Running.Remove(balancer))
        {
            Flush(asks: false);
        }
    }

    /// <summary>
    /// Returns whether another node has passed a check that fails here, so that the round waits for this node's next
    /// check.
    /// </summary>
    public bool AwaitsCheck(HealthRequirement requirement) => _impairments.TryGetValue(requirement, out var impairment)
        && impairment.Proofs.Any(p => p.Value.PassedAt is not null && !impairment.Healthier.Contains(p.Key));

    /// <summary>Returns whether a check that has passed before fails here now.</summary>
    public bool IsFailing(HealthRequirement requirement) =>
        _impairments.ContainsKey(requirement) && _everPassed.Contains(requirement);

    /// <summary>Whether this node passes its checks, apart from those that one of the active nodes fails too.
    /// </summary>
    public bool PassesChecks(string balancer, List<string> addresses, List<uint> active)
    {
        // A check of the network may not exist on the other nodes, so it counts only once one has passed it.
        var failing = _impairments
            .Where(l => l.Key.Resource == balancer
                ? l.Key.Kind == HealthRequirement.Servers
                : addresses.Contains(l.Key.Resource) && l.Value.Proofs.Count > 0)
            .Select(static l => l.Key);
        return failing.Concat(Unchecked.GetValueOrDefault(balancer, []))
            .All(requirement => active.Exists(node => HasFailed(node, requirement, 0)));
    }

    public bool IsAsked(HealthRequirement requirement) => _asked.Contains(requirement);

    /// <summary>Whether another node fails a check, or did so within that time.</summary>
    public bool HasFailed(uint node, HealthRequirement requirement, int withinMs) =>
        _theirs.TryGetValue((node, requirement), out long until) && until > Now - withinMs;

    /// <summary>Whether some other node fails a check now.</summary>
    public bool FailsElsewhere(HealthRequirement requirement) =>
        _theirs.Any(t => t.Value == long.MaxValue && t.Key.Need == requirement);

    /// <summary>Whether another node fails any check of that kind now.</summary>
    public bool Fails(uint node, string resource, string kind) => _theirs.Any(t =>
        t.Value == long.MaxValue && (t.Key.Node, t.Key.Need.Resource, t.Key.Need.Kind) == (node, resource, kind));

    /// <summary>Whether another node fails any check for a floating IP or its balancer now.</summary>
    public bool FailsAny(uint node, string address, string? balancer) => _theirs.Any(t => t.Value == long.MaxValue
        && t.Key.Node == node && (t.Key.Need.Resource == address || t.Key.Need.Resource == balancer));

    /// <summary>Returns the failures to report, one for each resource and kind.</summary>
    public IEnumerable<(string Resource, string Kind, string Reason)> Impairments() =>
        from impairment in Reported
        group impairment.Value.Reason by (impairment.Key.Resource, impairment.Key.Kind) into reasons
        let more = reasons.Count() - MaxNamed
        select (reasons.Key.Resource, reasons.Key.Kind,
            string.Join("; ", reasons.Order(StringComparer.Ordinal).Take(MaxNamed))
                + (more > 0 ? $"; and {more} more" : ""));

    /// <summary>
    /// Returns, by resource, the nodes that pass a check which fails here. An empty list means that this node has just
    /// recovered.
    /// </summary>
    public IEnumerable<(string Resource, IEnumerable<uint> Nodes)> Healthier() =>
        from resource in _recoveringUntil.Keys
        let worst = Reported.Where(l => l.Key.Resource == resource).GroupBy(IsTotal).MaxBy(static g => g.Key)
        select (resource, worst?.SelectMany(static l => l.Value.Healthier).Distinct() ?? []);

    /// <summary>
    /// Returns the failures with which this node still serves some clients, each with the nodes to which a move is
    /// worthwhile.
    /// </summary>
    public IEnumerable<(string Resource, string Kind, IEnumerable<uint> Nodes)> Partial() =>
        from impairment in Reported
        group impairment by (impairment.Key.Resource, impairment.Key.Kind) into same
        where !same.Any(IsTotal)
        select (same.Key.Resource, same.Key.Kind, same.SelectMany(l =>
            l.Key.Kind == HealthRequirement.Clients
                ? [uint.Parse(l.Key.Item, CultureInfo.InvariantCulture)]
                : l.Value.Healthier.Where(_ => IsWorthMove(l.Key, l.Value))).Distinct());

    /// <summary>A check has passed just now.</summary>
    public void Pass(HealthRequirement requirement)
    {
        _everPassed.Add(requirement);
        bool hasRecovered = _impairments.Remove(requirement);
        if (hasRecovered && requirement.Kind is HealthRequirement.Gateway or HealthRequirement.Segment
            or HealthRequirement.Route)
        {
            Reconnections++;
        }

        if ((_asked.Remove(requirement) && _passed.Add(requirement)) || hasRecovered)
        {
            Flush(asks: hasRecovered);
        }
    }

    /// <summary>
    /// Records a failed check. Call it again every few seconds for as long as that is the latest result.
    /// </summary>
    /// <param name="ageMs">The time since the check began.</param>
    /// <param name="servesSome">Other ports or backends pass their checks, or the balancer runs again.</param>
    public void Fail(
        HealthRequirement requirement, string reason, Certainty certainty, long ageMs = 0, bool servesSome = false)
    {
        if (!_impairments.TryGetValue(requirement, out var impairment))
        {
            impairment = new ImpairmentState(_provedAt.Count);
            _impairments[requirement] = impairment;
            _ = _passed.Remove(requirement);
            Flush(asks: true);
        }
        else if ((impairment.Reason, impairment.Certainty) != (reason, certainty))
        {
            Flush(asks: false);
        }

        impairment.Reason = reason;
        impairment.Certainty = certainty;
        impairment.SeenAt = Now;
        impairment.ServesSome = servesSome;
        foreach (var (node, proof) in impairment.Proofs.Where(p => !impairment.Healthier.Contains(p.Key)))
        {
            if (proof.PassedAt <= Now - ageMs)
            {
                proof.Rounds = proof.Rounds + 1;
                proof.PassedAt = null;
                Flush(asks: true);
            }

            int doublings = Math.Min(impairment.Earlier, MaxDoublings)
                + (_theirs.ContainsKey((node, requirement)) ? 2 : 0);
            if (certainty != Certainty.Suspected && proof.Rounds >= Math.Min(MinRounds << doublings, MaxRounds))
            {
                impairment.Healthier.Add(node);
                if (_provedAt is not [.., var last] || Now - last > OneCauseMs)
                {
                    _provedAt.Add(Now);
                }

                Flush(asks: false);
            }
        }

        if (impairment.Healthier.Count > 0)
        {
            _recoveringUntil[requirement.Resource] = Now + (RecoveryMs << Math.Min(impairment.Earlier, MaxDoublings));
        }
    }

    /// <summary>
    /// Records the result of a check that needs no repetition to be certain. A null problem means that it has passed.
    /// </summary>
    public void Note(HealthRequirement requirement, string? problem)
    {
        if (problem is null)
        {
            Pass(requirement);
        }
        else
        {
            Fail(requirement, problem, Certainty.Certain);
        }
    }

    /// <summary>Drops outdated entries. Call it about once a second.</summary>
    public void Expire()
    {
        long now = Now;
        _ = _provedAt.RemoveAll(at => now - at > AddressTimes.RememberMs);
        _ = RemoveWhere(_theirs, t => t.Value < now - UnsteadyMs);
        _ = RemoveWhere(_recoveringUntil, r => r.Value < now);
        if (RemoveWhere(_impairments, l => now - l.Value.SeenAt > StaleMs))
        {
            Flush(asks: true);
        }
    }

    /// <summary>Called when a new view is ready for messages.</summary>
    public void OnMembers(IReadOnlyCollection<uint> nodes)
    {
        // Each member reports its failed checks again. It may run another daemon than the one that reported before.
        _theirs.Keys.Select(static t => t.Node).Distinct().ToList().ForEach(EndImpairmentsOf);
        foreach (var impairment in _impairments.Values)
        {
            impairment.Proofs.Keys.Except(nodes).ToList().ForEach(impairment.Forget);
            Flush(asks: true);
        }
    }

    /// <summary>
    /// Processes another node's message: its kind, then the resource, kind and item of each requirement, each ending in
    /// NUL.
    /// </summary>
    public void Receive(uint node, ReadOnlySpan<byte> message)
    {
        if (message is not [Lacking or Having, .. var text])
        {
            return;
        }

        var needs = Encoding.UTF8.GetString(text).Split('\0').Chunk(3).Where(static n => n.Length == 3)
            .Select(static n => new HealthRequirement(n[0], n[1], n[2]));
        if (message[0] == Having)
        {
            foreach (var impairment in needs.Where(_impairments.ContainsKey)
                .Select(requirement => _impairments[requirement]))
            {
                _ = impairment.Proofs.TryAdd(node, new Proof());
                impairment.Proofs[node].PassedAt ??= Now;
            }

            Asked?.Invoke();
            return;
        }

        EndImpairmentsOf(node);
        foreach (var requirement in needs)
        {
            _theirs[(node, requirement)] = long.MaxValue;
            _asked.Add(requirement);
            _impairments.GetValueOrDefault(requirement)?.Forget(node);
        }

        Flush(asks: false);
        Asked?.Invoke();
    }

    private static bool RemoveWhere<TKey, TValue>(
        Dictionary<TKey, TValue> all, Func<KeyValuePair<TKey, TValue>, bool> isOver)
        where TKey : notnull => all.Count > 0 && all.Where(isOver).ToList().Count(each => all.Remove(each.Key)) > 0;

    private bool IsWorthMove(HealthRequirement requirement, ImpairmentState impairment)
    {
        if (requirement.Kind == HealthRequirement.Loss)
        {
            return impairment.Certainty != Certainty.Follows;
        }

        return Hurts(requirement);
    }

    private bool Hurts(HealthRequirement requirement) =>
        Clients.GetValueOrDefault(requirement.Resource)?.FailAt.Contains(requirement.Item) == true;

    /// <summary>
    /// Returns whether the failure keeps the node from serving any client. One port or backend of many counts as that
    /// if it is the only one in use.
    /// </summary>
    private bool IsTotal(KeyValuePair<HealthRequirement, ImpairmentState> l) =>
        l.Key.Kind is not (HealthRequirement.Loss or HealthRequirement.Quic or HealthRequirement.Disk
            or HealthRequirement.Tunnel or HealthRequirement.Clients)
        && (!l.Value.ServesSome || (Hurts(l.Key) && !Clients[l.Key.Resource].AreServed));

    private void EndImpairmentsOf(uint node) =>
        _theirs.Where(t => t.Key.Node == node && t.Value == long.MaxValue).ToList()
        .ForEach(t => _theirs[t.Key] = Now);

    /// <summary>
    /// Schedules the sending, so that one message covers all that an iteration of the event loop has found.
    /// </summary>
    private void Flush(bool asks)
    {
        _asks |= asks;
        if (!_isFlushing)
        {
            _isFlushing = true;
            clock().After(0, Send);
        }
    }

    private void Send()
    {
        var lacking = _asks ? Write(Lacking, _impairments.Keys) : null;
        var having = _passed.Count > 0 ? Write(Having, _passed) : null;
        _asks = false;
        _isFlushing = false;
        _passed.Clear();
        foreach (byte[] message in ((byte[]?[])[lacking, having]).OfType<byte[]>())
        {
            send(message);
        }

        Changed?.Invoke();

        static byte[] Write(byte kind, IEnumerable<HealthRequirement> needs) => [kind, .. Encoding.UTF8.GetBytes(
            string.Concat(needs.Select(static n => $"{n.Resource}\0{n.Kind}\0{n.Item}\0")))];
    }

    private sealed class Proof
    {
        public int Rounds { get; set; }

        public long? PassedAt { get; set; }
    }

    /// <param name="earlier">The number of failures that were proved in the ten minutes before this one.</param>
    private sealed class ImpairmentState(int earlier)
    {
        public int Earlier => earlier;

        public string Reason { get; set; } = "";

        public Certainty Certainty { get; set; }

        public long SeenAt { get; set; }

        public bool ServesSome { get; set; }

        public Dictionary<uint, Proof> Proofs { get; } = [];

        public HashSet<uint> Healthier { get; } = [];

        public void Forget(uint node)
        {
            if (Proofs.Remove(node))
            {
                Healthier.Remove(node);
            }
        }
    }
}
