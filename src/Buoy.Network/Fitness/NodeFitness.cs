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
    private const byte Lacking = 1, Having = 2;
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
    private readonly HashSet<Need> _asked = [], _passed = [];
    private readonly List<long> _provedAt = [];
    private bool _asks, _isFlushing;

    /// <summary><see cref="Lacks"/> or <see cref="Fitter"/> may have changed.</summary>
    public event Action? Changed;

    /// <summary><see cref="IsAsked"/> or <see cref="AwaitsCheck"/> has changed. A cheap check should run now.</summary>
    public event Action? Asked;

    /// <summary>How often the way to the clients has come back.</summary>
    public int Reconnections { get; private set; }

    private long Now => clock().Now;

    /// <summary>A balancer had servers, and all of them are down.</summary>
    public bool HasNoServer(string balancer) => _lacks.Any(l =>
        (l.Key.Resource.Split(':')[0], l.Key.Kind, l.Value.Certainty) == (balancer, Need.Servers, Certainty.Certain));

    /// <summary>Another node has passed a check that fails here, and the proof waits for this node's next one.
    /// </summary>
    public bool AwaitsCheck(Need need) => _lacks.TryGetValue(need, out var lack)
        && lack.Proofs.Any(p => p.Value.PassedAt is not null && !lack.Fitter.Contains(p.Key));

    public bool IsAsked(Need need) => _asked.Contains(need);

    /// <summary>Whether another node fails a check, or did so within that time.</summary>
    public bool HasFailed(uint node, Need need, int withinMs) =>
        _theirs.TryGetValue((node, need), out long until) && until > Now - withinMs;

    /// <summary>Whether another node fails any check of that kind now.</summary>
    public bool Fails(uint node, string resource, string kind) => _theirs.Any(t =>
        t.Value == long.MaxValue && (t.Key.Node, t.Key.Need.Resource, t.Key.Need.Kind) == (node, resource, kind));

    /// <summary>One for each resource and kind.</summary>
    public IEnumerable<(string Resource, string Kind, string Reason)> Lacks() =>
        from lack in _lacks
        where lack.Value.Certainty == Certainty.Certain || lack.Value.Fitter.Count > 0
        group lack.Value.Reason by (lack.Key.Resource, lack.Key.Kind) into reasons
        let more = reasons.Count() - MostNamed
        select (reasons.Key.Resource, reasons.Key.Kind,
            string.Join("; ", reasons.Order(StringComparer.Ordinal).Take(MostNamed))
                + (more > 0 ? $"; and {more} more" : ""));

    /// <summary>By resource, the nodes that have something which this one lacks. None: it has just recovered.</summary>
    public IEnumerable<(string Resource, IEnumerable<uint> Nodes)> Fitter() => _recoveringUntil.Keys.Select(resource =>
        (resource, _lacks.Where(l => l.Key.Resource == resource).SelectMany(static l => l.Value.Fitter).Distinct()));

    /// <summary>A check has passed just now.</summary>
    public void Pass(Need need)
    {
        bool hasRecovered = _lacks.Remove(need);
        Reconnections += hasRecovered && need.Kind is Need.Gateway or Need.Segment or Need.Route ? 1 : 0;
        if ((_asked.Remove(need) && _passed.Add(need)) || hasRecovered)
        {
            Flush(asks: hasRecovered);
        }
    }

    /// <summary>A check has failed. Repeat that every few seconds for as long as it is the last one.</summary>
    /// <param name="ageMs">Since the check began.</param>
    public void Fail(Need need, string reason, Certainty certainty, long ageMs = 0)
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

        (lack.Reason, lack.Certainty, lack.SeenAt) = (reason, certainty, Now);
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
        if (message is not [Lacking or Having, .. var text])
        {
            return;
        }

        var needs = Encoding.UTF8.GetString(text).Split('\0').Chunk(3).Where(static n => n.Length == 3)
            .Select(static n => new Need(n[0], n[1], n[2]));
        if (message[0] == Having)
        {
            foreach (var lack in needs.Select(need => _lacks.GetValueOrDefault(need)).OfType<Lack>())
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
        (_asks, _isFlushing) = (false, false);
        _passed.Clear();
        foreach (byte[] message in ((byte[]?[])[lacking, having]).OfType<byte[]>())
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

        public Dictionary<uint, Proof> Proofs { get; } = [];

        public HashSet<uint> Fitter { get; } = [];

        public void Forget(uint node) => _ = Proofs.Remove(node) && Fitter.Remove(node);
    }
}
