using System.Globalization;
using System.Text;
using Buoy.Network.Floating;

namespace Buoy.Network.Fitness;

/// <summary>
/// What this node lacks for serving, and which other nodes have proved that they have it. No I/O.
/// <code>
/// a check fails here --Lacking--> it passes on another node --Having--> a later check fails here: one round
/// </code>
/// Nodes see a common fault begin and end at different times. Rounds tell that from a fault of this node.
/// </summary>
/// <param name="send">Sends to all members, in the ring's order.</param>
public sealed class NodeFitness(Func<IAddressClock> clock, Action<byte[]> send)
{
    private const byte Lacking = 1, Having = 2, Loaded = 3;
    private const int LeastRounds = 2, MostRounds = 16, MostNamed = 3;

    /// <summary>A node that has failed the same check within this time needs four times the rounds.</summary>
    private const int UnsteadyMs = 60_000;

    /// <summary>A failure that is not repeated for so long is void: its resource or its backend is gone.</summary>
    private const int StaleMs = 10_000;

    /// <summary>No floating IP returns for so long after a lack. Each further lack doubles it.</summary>
    private const int RecoveryMs = 10_000, MostDoublings = 5;

    /// <summary>Lacks that are proved within this time have one cause, and count once.</summary>
    private const int OneCauseMs = 3000;

    private readonly Dictionary<Need, Lack> _lacks = [];

    /// <summary>Until when other nodes lacked something.</summary>
    private readonly Dictionary<(uint Node, Need Need), long> _theirs = [];
    private readonly Dictionary<string, long> _recoveringUntil = [];
    private readonly HashSet<Need> _asked = [], _passed = [], _everPassed = [];
    private readonly List<long> _provedAt = [];

    /// <summary>By balancer, the digest of its files: here, and on each other node. Release 0.3.0 tells none.</summary>
    private readonly Dictionary<string, string> _loaded = [];
    private readonly Dictionary<uint, List<Need>> _loadedThere = [];
    private bool _asks, _tellsLoaded, _isFlushing;

    /// <summary><see cref="Lacks"/> or <see cref="Fitter"/> may have changed.</summary>
    public event Action? Changed;

    /// <summary><see cref="IsAsked"/> or <see cref="AwaitsCheck"/> has changed. A cheap check should run now.</summary>
    public event Action? Asked;

    /// <summary>How often the way to the clients has come back.</summary>
    public int Reconnections { get; private set; }

    private long Now => clock().Now;

    private IEnumerable<KeyValuePair<Need, Lack>> Reported =>
        _lacks.Where(static l => l.Value.Certainty >= Certainty.Certain || l.Value.Fitter.Count > 0);

    /// <summary>By floating IP and balancer.</summary>
    public Dictionary<string, ClientEvidence> Clients { get; } = [];

    /// <summary>The resources for which this node has returned, and is not yet ready to take clients.</summary>
    public IReadOnlySet<string> Returning { get; set; } = new HashSet<string>();

    /// <summary>Whether another node has a floating IP of this balancer.</summary>
    public Func<string, uint, bool> IsActive { private get; set; } = static (_, _) => false;

    /// <summary>By balancer, the backends whose first checks have not ended.</summary>
    public Dictionary<string, List<Need>> Unchecked { get; } = [];

    /// <summary>The balancers that have a process on this node.</summary>
    public IEnumerable<string> Running => _loaded.Keys;

    /// <summary>This node has lost something without which a floating IP has no clients.</summary>
    /// <param name="unlike">What this node lacks too does not count.</param>
    public bool ServesNobody(string address, string? balancer, uint? unlike) => _lacks.Any(l =>
        l.Value.Certainty == Certainty.Certain && !(unlike is { } other && HasFailed(other, l.Key, 0))
        && l.Key.Resource.Split(':')[0] is var resource && (resource == address || resource == balancer)
        && (l.Key.Kind is Need.Servers or Need.Route
            || (l.Key.Kind == Need.Gateway && Clients.GetValueOrDefault(address) is not { AreServed: true })));

    /// <param name="digest">Of the files that a balancer runs. Empty: not known yet. Null: it has no process.</param>
    public void SetLoaded(string balancer, string? digest)
    {
        if (_loaded.GetValueOrDefault(balancer) != digest)
        {
            _ = _loaded.Remove(balancer) | (digest is not null && _loaded.TryAdd(balancer, digest));
            _tellsLoaded = true;
            CompareAgain();
        }
    }

    /// <summary>Another node has passed a check that fails here, and the proof waits for this node's next one.
    /// </summary>
    public bool AwaitsCheck(Need need) => _lacks.TryGetValue(need, out var lack)
        && lack.Proofs.Any(p => p.Value.PassedAt is not null && !lack.Fitter.Contains(p.Key));

    /// <summary>A check fails here that has passed before.</summary>
    public bool IsFailing(Need need) => _lacks.ContainsKey(need) && _everPassed.Contains(need);

    /// <summary>Whether this node passes its checks, apart from those that one of the active nodes fails too.
    /// </summary>
    public bool PassesChecks(string balancer, List<string> addresses, List<uint> active)
    {
        // A check of the network may not exist on the other nodes, so it counts only once one has passed it.
        var failing = _lacks.Where(l => l.Key.Resource == balancer ? l.Key.Kind == Need.Servers
            : addresses.Contains(l.Key.Resource) && l.Value.Proofs.Count > 0).Select(static l => l.Key);
        return failing.Concat(Unchecked.GetValueOrDefault(balancer, []))
            .All(need => active.Exists(node => HasFailed(node, need, 0)));
    }

    public bool IsAsked(Need need) => _asked.Contains(need);

    /// <summary>Whether another node fails a check, or did so within that time.</summary>
    public bool HasFailed(uint node, Need need, int withinMs) =>
        _theirs.TryGetValue((node, need), out long until) && until > Now - withinMs;

    /// <summary>Whether some other node fails a check now.</summary>
    public bool FailsElsewhere(Need need) => _theirs.Any(t => t.Value == long.MaxValue && t.Key.Need == need);

    /// <summary>Whether another node fails any check of that kind now.</summary>
    public bool Fails(uint node, string resource, string kind) => _theirs.Any(t =>
        t.Value == long.MaxValue && (t.Key.Node, t.Key.Need.Resource, t.Key.Need.Kind) == (node, resource, kind));

    /// <summary>Whether another node fails any check for a floating IP or its balancer now.</summary>
    public bool FailsAny(uint node, string address, string? balancer) => _theirs.Any(t => t.Value == long.MaxValue
        && t.Key.Node == node && (t.Key.Need.Resource == address || t.Key.Need.Resource == balancer));

    /// <summary>One for each resource and kind.</summary>
    public IEnumerable<(string Resource, string Kind, string Reason)> Lacks() =>
        from lack in Reported
        group lack.Value.Reason by (lack.Key.Resource, lack.Key.Kind) into reasons
        let more = reasons.Count() - MostNamed
        select (reasons.Key.Resource, reasons.Key.Kind,
            string.Join("; ", reasons.Order(StringComparer.Ordinal).Take(MostNamed))
                + (more > 0 ? $"; and {more} more" : ""));

    /// <summary>By resource, the nodes that have something which this one lacks. None: it has just recovered.</summary>
    public IEnumerable<(string Resource, IEnumerable<uint> Nodes)> Fitter() =>
        from resource in _recoveringUntil.Keys
        let worst = Reported.Where(l => l.Key.Resource == resource).GroupBy(IsTotal).MaxBy(static g => g.Key)
        select (resource, worst?.SelectMany(static l => l.Value.Fitter).Distinct() ?? []);

    /// <summary>The lacks with which this node still serves some, and the nodes that are worth a move for each.
    /// </summary>
    public IEnumerable<(string Resource, string Kind, IEnumerable<uint> Nodes)> Partial() =>
        from lack in Reported
        group lack by (lack.Key.Resource, lack.Key.Kind) into same
        where !same.Any(IsTotal)
        select (same.Key.Resource, same.Key.Kind, same.SelectMany(l =>
            l.Key.Kind == Need.Clients ? [uint.Parse(l.Key.Item, CultureInfo.InvariantCulture)]
            : l.Value.Fitter.Where(n => IsWorthMove(l.Key, l.Value) && HasSameFiles(n))).Distinct());

    /// <summary>A check has passed just now.</summary>
    public void Pass(Need need)
    {
        _everPassed.Add(need);
        bool hasRecovered = _lacks.Remove(need);
        Reconnections += hasRecovered && need.Kind is Need.Gateway or Need.Segment or Need.Route ? 1 : 0;
        if ((_asked.Remove(need) && _passed.Add(need)) || hasRecovered)
        {
            Flush(asks: hasRecovered);
        }

        if (need.Kind == Need.Servers && _asked.Count > 0)
        {
            AnswerOtherFiles(need.Resource);
        }
    }

    /// <summary>A check has failed. Repeat that every few seconds for as long as it is the last one.</summary>
    /// <param name="ageMs">Since the check began.</param>
    /// <param name="servesSome">Other ports or backends pass their checks, or the balancer runs again.</param>
    public void Fail(Need need, string reason, Certainty certainty, long ageMs = 0, bool servesSome = false)
    {
        if (!_lacks.TryGetValue(need, out var lack))
        {
            _lacks[need] = lack = new Lack(_provedAt.Count);
            _ = _passed.Remove(need);
            Flush(asks: true);
        }
        else if ((lack.Reason, lack.Certainty) != (reason, certainty))
        {
            Flush(asks: false);
        }

        (lack.Reason, lack.Certainty, lack.SeenAt, lack.ServesSome) = (reason, certainty, Now, servesSome);
        var exceptions = _loadedThere.Keys.Where(node => !HasSameFiles(node) && IsComparable(need, node)).ToList();
        if (need.Kind == Need.Servers && !exceptions.SequenceEqual(lack.ComparedWithOtherFiles))
        {
            // A node with other files has responded already, and that counts only from now on, or no longer.
            lack.ComparedWithOtherFiles = exceptions;
            lack.Proofs.Keys.Where(node => !IsComparable(need, node)).ToList().ForEach(lack.Forget);
            Flush(asks: true);
        }

        foreach (var (node, proof) in lack.Proofs.Where(p => !lack.Fitter.Contains(p.Key)))
        {
            if (proof.PassedAt <= Now - ageMs)
            {
                (proof.Rounds, proof.PassedAt) = (proof.Rounds + 1, null);
                Flush(asks: true);
            }

            int doublings = Math.Min(lack.Earlier, MostDoublings) + (_theirs.ContainsKey((node, need)) ? 2 : 0);
            if (certainty != Certainty.Suspected && proof.Rounds >= Math.Min(LeastRounds << doublings, MostRounds))
            {
                lack.Fitter.Add(node);
                if (_provedAt is not [.., var last] || Now - last > OneCauseMs)
                {
                    _provedAt.Add(Now);
                }

                Flush(asks: false);
            }
        }

        if (lack.Fitter.Count > 0)
        {
            _recoveringUntil[need.Resource] = Now + (RecoveryMs << Math.Min(lack.Earlier, MostDoublings));
        }
    }

    /// <summary>A check that needs no repetition to be believed; null: it has passed.</summary>
    public void Note(Need need, string? problem)
    {
        if (problem is null)
        {
            Pass(need);
        }
        else
        {
            Fail(need, problem, Certainty.Certain);
        }
    }

    /// <summary>About once a second.</summary>
    public void Expire()
    {
        long now = Now;
        _ = _provedAt.RemoveAll(at => now - at > AddressTimes.RememberMs);
        _ = RemoveWhere(_theirs, t => t.Value < now - UnsteadyMs);
        _ = RemoveWhere(_recoveringUntil, r => r.Value < now);
        if (RemoveWhere(_lacks, l => now - l.Value.SeenAt > StaleMs))
        {
            Flush(asks: true);
        }
    }

    /// <summary>A new view is ready for messages.</summary>
    public void OnMembers(IReadOnlyCollection<uint> nodes)
    {
        // Each member says again what it lacks. It may be another daemon than the one that said so before.
        _theirs.Keys.Select(static t => t.Node).Distinct().ToList().ForEach(EndLacksOf);
        _ = RemoveWhere(_loadedThere, l => !nodes.Contains(l.Key));
        if (_loaded.Count > 0)
        {
            _tellsLoaded = true;
            Flush(asks: false);
        }

        foreach (var lack in _lacks.Values)
        {
            lack.Proofs.Keys.Except(nodes).ToList().ForEach(lack.Forget);
            Flush(asks: true);
        }
    }

    /// <summary>Another node's message: its kind, then resource, kind and item of each need, each ending in NUL.
    /// </summary>
    public void Hear(uint node, ReadOnlySpan<byte> message)
    {
        if (message is not [Lacking or Having or Loaded, .. var text])
        {
            return;
        }

        var needs = Encoding.UTF8.GetString(text).Split('\0').Chunk(3).Where(static n => n.Length == 3)
            .Select(static n => new Need(n[0], n[1], n[2]));
        if (message[0] == Loaded)
        {
            _loadedThere[node] = [.. needs];
            CompareAgain();
            return;
        }

        if (message[0] == Having)
        {
            foreach (var lack in needs.Where(need => _lacks.ContainsKey(need) && IsComparable(need, node))
                .Select(need => _lacks[need]))
            {
                _ = lack.Proofs.TryAdd(node, new Proof());
                lack.Proofs[node].PassedAt ??= Now;
            }

            Asked?.Invoke();
            return;
        }

        EndLacksOf(node);
        foreach (var need in needs)
        {
            _theirs[(node, need)] = long.MaxValue;
            _asked.Add(need);
            _lacks.GetValueOrDefault(need)?.Forget(node);
        }

        Flush(asks: false);
        Asked?.Invoke();
    }

    private static bool RemoveWhere<TKey, TValue>(
        Dictionary<TKey, TValue> all, Func<KeyValuePair<TKey, TValue>, bool> isOver)
        where TKey : notnull => all.Count > 0 && all.Where(isOver).ToList().Count(each => all.Remove(each.Key)) > 0;

    private bool HasSameFiles(uint node) => _loadedThere.GetValueOrDefault(node, []).TrueForAll(there =>
        !_loaded.TryGetValue(there.Resource, out string? own) || (own == there.Item && own.Length > 0));

    /// <summary>
    /// A move to a node with other files would put those into effect: last week's rules, or an edit that nobody has
    /// applied. So such a node counts only if clients get its files already, and this one serves nobody.
    /// </summary>
    private bool IsComparable(Need need, uint node) => need.Kind != Need.Servers || HasSameFiles(node)
        || (IsTotal(new(need, _lacks[need])) && IsActive(need.Resource, node));

    /// <summary>Other files may have other names, so a backend that passes stands in for all that do not fail here.
    /// </summary>
    private void AnswerOtherFiles(string balancer)
    {
        var asked = _asked.Where(n => (n.Resource, n.Kind) == (balancer, Need.Servers) && !_lacks.ContainsKey(n));
        foreach (var need in asked.Except(Unchecked.GetValueOrDefault(balancer, [])).ToList())
        {
            if (_loadedThere.Keys.Any(node => HasFailed(node, need, 0) && !HasSameFiles(node)))
            {
                _asked.Remove(need);
                _passed.Add(need);
                Flush(asks: false);
            }
        }
    }

    private void CompareAgain()
    {
        var compared = _lacks.Where(static l => l.Key.Kind == Need.Servers).ToList();
        foreach (var (need, lack) in compared)
        {
            lack.Proofs.Keys.Where(node => !IsComparable(need, node)).ToList().ForEach(lack.Forget);
        }

        Flush(asks: compared.Count > 0);
    }

    private bool IsWorthMove(Need need, Lack lack) =>
        need.Kind == Need.Loss ? lack.Certainty != Certainty.Follows : Hurts(need);

    private bool Hurts(Need need) => Clients.GetValueOrDefault(need.Resource)?.FailAt.Contains(need.Item) == true;

    /// <summary>The node serves nobody. One port or backend of many counts so if it is the only one in use.</summary>
    private bool IsTotal(KeyValuePair<Need, Lack> l) =>
        l.Key.Kind is not (Need.Loss or Need.Quic or Need.Disk or Need.Tunnel or Need.Clients)
        && (!l.Value.ServesSome || (Hurts(l.Key) && !Clients[l.Key.Resource].AreServed));

    private void EndLacksOf(uint node) => _theirs.Where(t => t.Key.Node == node && t.Value == long.MaxValue).ToList()
        .ForEach(t => _theirs[t.Key] = Now);

    /// <summary>One message for all that a turn of the loop has found.</summary>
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
        var (lacking, having) = (_asks ? Write(Lacking, _lacks.Keys) : null,
            _passed.Count > 0 ? Write(Having, _passed) : null);
        byte[]? loaded = _tellsLoaded ? Write(Loaded, _loaded.Select(static l => new Need(l.Key, "", l.Value))) : null;
        (_asks, _tellsLoaded, _isFlushing) = (false, false, false);
        _passed.Clear();
        foreach (byte[] message in ((byte[]?[])[loaded, lacking, having]).OfType<byte[]>())
        {
            send(message);
        }

        Changed?.Invoke();

        static byte[] Write(byte kind, IEnumerable<Need> needs) => [kind, .. Encoding.UTF8.GetBytes(
            string.Concat(needs.Select(static n => $"{n.Resource}\0{n.Kind}\0{n.Item}\0")))];
    }

    private sealed class Proof
    {
        public int Rounds { get; set; }

        public long? PassedAt { get; set; }
    }

    /// <param name="earlier">Lacks that were proved in the ten minutes before this one.</param>
    private sealed class Lack(int earlier)
    {
        public int Earlier => earlier;

        public string Reason { get; set; } = "";

        public Certainty Certainty { get; set; }

        public long SeenAt { get; set; }

        public bool ServesSome { get; set; }

        /// <summary>The nodes that counted at its last failure although their files differ.</summary>
        public List<uint> ComparedWithOtherFiles { get; set; } = [];

        public Dictionary<uint, Proof> Proofs { get; } = [];

        public HashSet<uint> Fitter { get; } = [];

        public void Forget(uint node) => _ = Proofs.Remove(node) && Fitter.Remove(node);
    }
}
