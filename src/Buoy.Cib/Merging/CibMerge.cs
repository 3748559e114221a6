using System.Xml.Linq;
using Buoy.Cib.Joining;

namespace Buoy.Cib.Merging;

/// <summary>
/// Merges two copies of a configuration that were changed independently. Each change that only one has seen is either
/// in the result or among its conflicts. See cib.md, "Merging".
/// </summary>
public sealed class CibMerge
{
    /// <summary>Each attempt validates the whole configuration, on the daemon's only thread.</summary>
    private const int MaxAttempts = 32;

    private readonly CibHistory _first, _second;

    /// <summary>By key, the changes that the other copy has not seen.</summary>
    private readonly Dictionary<ulong, CibChange> _newInFirst, _newInSecond;

    private CibMerge(CibHistory first, CibHistory second)
    {
        _first = first;
        _second = second;
        _newInFirst = first.Writers.Where(w => !second.HasSeen(w.Value.Id)).ToDictionary();
        _newInSecond = second.Writers.Where(w => !first.HasSeen(w.Value.Id)).ToDictionary();
    }

    /// <param name="first">
    /// The copy that wins if the changes of both together would make an invalid configuration.
    /// </param>
    /// <param name="countProblems">Validates a CIB.</param>
    public static CibHistory Of(CibHistory first, CibHistory second, Func<XElement, long> countProblems) =>
        new CibMerge(first, second).Merge(countProblems);

    /// <summary>
    /// Keeps the winner's configuration unchanged. The loser's changes that are not in it become conflicts.
    /// </summary>
    public static CibHistory Overrule(CibHistory winner, CibHistory loser) => new(winner.Origin, winner.Parts,
        new(winner.Writers), winner.Superseded, new CibMerge(winner, loser).Conflicts(winner.Parts));

    /// <summary>
    /// Returns whether the element only holds options. It is kept as long as either side has an option in it.
    /// </summary>
    private static bool IsSet(CibPart part) =>
        CibThreeWayMerge.IsContainer(part.Element) && part.Element.Name != "node";

    /// <summary>Returns whether one side deleted a set that stays because it still holds options.</summary>
    private static bool IsKeptSet(CibParts side, CibParts result, ulong key) =>
        side[key] is null && result[key] is { } kept && IsSet(kept);

    /// <summary>The changes of one side that are not in the result, by object.</summary>
    private static IEnumerable<LostChange> Lost(CibParts side, Dictionary<ulong, CibChange> changes, CibParts result) =>
        from w in changes
        where w.Value.Rank > ChangeRank.Automatic && side.Differs(result, w.Key) && !IsKeptSet(side, result, w.Key)
        let part = side[w.Key] ?? result[w.Key] ?? side[CibParts.OrderKey(w.Key)]!
        orderby w.Key
        group (Change: w.Value, part.Element) by part.Owner into lost
        select Describe(side[lost.Key], result[lost.Key], lost);

    /// <param name="onSide">The object on the losing side, or null if that side deleted it.</param>
    private static LostChange Describe(
        CibPart? onSide, CibPart? inResult, IEnumerable<(CibChange Change, XElement Element)> lost)
    {
        var owner = (onSide ?? inResult)!.Element;
        string options = string.Join(", ", lost.Select(static l => l.Element.NameAttribute).OfType<string>()
            .Distinct().Order(StringComparer.Ordinal));
        string subject = $"{owner.Name} {(string?)(owner.Attribute("uname") ?? owner.Attribute("id"))}".TrimEnd();
        if (options != "" && lost.All(l => l.Element != owner))
        {
            subject += $" ({options})";
        }

        string xml = onSide is null ? "" : owner.ToString(SaveOptions.DisableFormatting);
        return new LostChange(lost.MaxBy(static l => l.Change.Priority).Change, subject, xml);
    }

    private CibHistory Merge(Func<XElement, long> countProblems)
    {
        CibParts result;
        if (_newInSecond.Count == 0)
        {
            result = _first.Parts;
        }
        else if (_newInFirst.Count == 0)
        {
            result = _second.Parts;
        }
        else
        {
            result = new CibParts(LargestValidMerge(countProblems));
        }

        var taken = Winners(_newInSecond);
        var writers = new Dictionary<ulong, CibChange>(_first.Writers);
        foreach (ulong key in taken)
        {
            writers[key] = _newInSecond[key];
        }

        // If the result differs from what the key's last writer wrote, it counts as a new change, so that other nodes
        // adopt it too.
        foreach (var (key, writer) in writers.ToList())
        {
            if ((taken.Contains(key) ? _second : _first).Parts.Differs(result, key))
            {
                writers[key] = writer with { Id = CibParts.Hash(writer.Id ^ result.Digest, "merge") };
            }
        }

        // The superseded list is trimmed from the front. Ids that the first copy no longer has go there, so that they
        // are dropped first.
        return new(_first.Origin, result, writers,
            [.. _second.Superseded.Where(id => !_first.HasSeen(id)), .. _first.Superseded, .. _first.Current,
                .. _second.Current],
            Conflicts(result));
    }

    /// <summary>
    /// Returns the old and new conflicts of both sides. One that a side has seen but no longer has was dismissed there,
    /// and is left out.
    /// </summary>
    private List<LostChange> Conflicts(CibParts result) =>
        [.. _first.Conflicts.Concat(_second.Conflicts).Concat(Lost(_first.Parts, _newInFirst, result))
            .Concat(Lost(_second.Parts, _newInSecond, result))
            .ExceptBy(_first.Superseded.Concat(_second.Superseded), static c => c.Key)];

    /// <summary>One side may have deleted what the other now refers to. Bisection finds the changes that fit.</summary>
    private XElement LargestValidMerge(Func<XElement, long> countProblems)
    {
        var best = _first.Parts.Cib;
        long allowed = Math.Max(countProblems(best), countProblems(_second.Parts.Cib));
        HashSet<CibChange> accepted = [];
        Stack<CibChange[]> open = new([[.. _newInSecond.Values.Distinct().OrderBy(static c => (c.At, c.Id))]]);
        for (int attempt = 0; attempt < MaxAttempts && open.TryPop(out var more); attempt++)
        {
            HashSet<CibChange> tried = [.. accepted, .. more];
            var cib = Build(Choose(_newInSecond.Where(w => tried.Contains(w.Value)).ToDictionary()));
            if (countProblems(cib) <= allowed)
            {
                best = cib;
                accepted = tried;
            }
            else if (more.Length > 1)
            {
                open.Push(more[(more.Length / 2)..]);
                open.Push(more[..(more.Length / 2)]);
            }
        }

        return best;
    }

    private HashSet<ulong> Winners(Dictionary<ulong, CibChange> offered) => [.. offered
        .Where(w => !_newInFirst.TryGetValue(w.Key, out var rival) || w.Value.Beats(rival)).Select(static w => w.Key)];

    /// <summary>The keys to take from the second copy.</summary>
    private HashSet<ulong> Choose(Dictionary<ulong, CibChange> offered)
    {
        var taken = Winners(offered);
        var first = _first.Parts;
        var second = _second.Parts;
        foreach (var keys in first.Keys.Union(second.Keys).GroupBy(key => (first[key] ?? second[key])!.Owner))
        {
            // An object that one side deleted, or both created, is taken whole from one side, because neither side
            // wanted a mix.
            var owner = (first[keys.Key] ?? second[keys.Key])!;
            bool isWhole;
            if (first[keys.Key] is null || second[keys.Key] is null)
            {
                isWhole = !IsSet(owner);
            }
            else
            {
                isWhole = _newInFirst.ContainsKey(keys.Key) && offered.ContainsKey(keys.Key)
                    && !CibThreeWayMerge.IsContainer(owner.Element);
            }

            if (isWhole && Best(offered) is { } offer && Best(_newInFirst) is { } rival)
            {
                taken.ExceptWith(keys);
                taken.UnionWith(offer.Beats(rival) ? keys : Enumerable.Empty<ulong>());
            }

            CibChange? Best(Dictionary<ulong, CibChange> changes) =>
                keys.Where(changes.ContainsKey).Select(key => changes[key]).MaxBy(static c => c.Priority);
        }

        return taken;
    }

    private XElement Build(HashSet<ulong> taken)
    {
        var first = _first.Parts;
        var second = _second.Parts;
        var chosen = first.Keys.Union(second.Keys).ToDictionary(static k => k, k => Side(k)[k]);
        foreach (var (key, part) in chosen.Where(static c => c.Value is not null).ToList())
        {
            for (ulong parent = part!.Parent; chosen[parent] is null; parent = chosen[parent]!.Parent)
            {
                chosen[parent] = Side(key)[parent];
            }
        }

        return Element(CibParts.RootKey);

        CibParts Side(ulong key) => taken.Contains(key) ? second : first;

        XElement Element(ulong key)
        {
            var source = chosen[key]!.Element;
            List<ulong> a = first[key]?.Children ?? [], b = second[key]?.Children ?? [];
            var order = taken.Contains(CibParts.OrderKey(key))
                ? CibThreeWayMerge.Order(b, a) : CibThreeWayMerge.Order(a, b);
            return new XElement(source.Name, source.Attributes(), source.Nodes().Where(static n => n is not XElement),
                order.Where(child => chosen[child]?.Parent == key).Select(Element));
        }
    }
}
