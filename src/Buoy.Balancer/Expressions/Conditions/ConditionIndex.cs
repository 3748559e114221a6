using System.Numerics;
using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Expressions.Conditions;

/// <summary>
/// An index over the conditions of a rule list. All conditions that depend on one sample share a probe, which fetches
/// the sample once and rules out those that cannot be true. The rest are evaluated normally and in order, so no result
/// changes.
/// </summary>
internal sealed class ConditionIndex
{
    /// <summary>With fewer conditions on one sample, evaluating them is faster than a probe.</summary>
    private const int MinProbed = 4;

    /// <summary>
    /// These limits exist because a <see cref="Walk"/> keeps a bit for each probe in one ulong, and a bit for each rule
    /// on the stack.
    /// </summary>
    private const int MaxProbes = 64, MaxRules = 1 << 16;

    /// <summary>Each rule's probe, or null if it has none.</summary>
    private readonly Probe?[] _probes;

    /// <param name="Rules">A bit set of the rules that the probe may rule out.</param>
    /// <param name="First">
    /// A bit set of the rules that it may rule out even while a term can still wait for bytes.
    /// </param>
    private sealed record Probe(ulong Bit, AclExpression Line, LiteralFilter Literals, ulong[] Rules, ulong[] First);

    private ConditionIndex(int count) => _probes = new Probe?[count];

    /// <summary>The number of ulongs of scratch memory that a <see cref="Walk"/> needs.</summary>
    public int ScratchWords => 2 * Words;

    private int Words => (_probes.Length + 63) / 64;

    /// <summary>Builds the index, or returns null if it would not help.</summary>
    public static ConditionIndex? Of(IReadOnlyList<Condition?> conditions)
    {
        if (conditions.Count < MinProbed)
        {
            return null;
        }

        bool variables = !conditions.Any(ConditionGuard.WritesVariables);
        var guards = conditions.Take(MaxRules).Select(c => ConditionGuard.Of(c, variables)).ToList();

        // If a condition tests several samples, such as host and path, the one with more distinct patterns rules out
        // more.
        var variety = guards.SelectMany(static g => g).GroupBy(static g => g.Key).ToDictionary(
            static g => g.Key,
            static g => g.SelectMany(static one => one.Literals).DistinctBy(Convert.ToHexString).Count());
        var samples = guards.Index().Where(static g => g.Item.Count > 0)
            .Select(g => (Rule: g.Index, Guard: g.Item.MaxBy(one => variety[one.Key])!))
            .GroupBy(static g => g.Guard.Key).Where(static g => g.Count() >= MinProbed).Take(MaxProbes).ToList();
        var index = new ConditionIndex(guards.Count);
        foreach (var (number, sample) in samples.Index())
        {
            index.AddProbe(number, [.. sample]);
        }

        return samples.Count > 0 ? index : null;
    }

    private void AddProbe(int number, List<(int Rule, ConditionGuard Guard)> rules)
    {
        var literals = new LiteralFilter([.. rules.SelectMany(static r => r.Guard.Literals, (r, l) => (l, r.Rule))]);
        var probe = new Probe(1UL << number, rules[0].Guard.Lines[0], literals, new ulong[Words], new ulong[Words]);
        foreach (var (rule, guard) in rules)
        {
            _probes[rule] = probe;
            probe.Rules[rule >> 6] |= 1UL << rule;
            if (guard.IsFirst)
            {
                probe.First[rule >> 6] |= 1UL << rule;
            }

            foreach (var set in guard.Lines.SelectMany(static line => line.Test.Sets))
            {
                // The probe does not know a pattern that is added at run time, so it then stops ruling out this rule. A
                // deleted pattern does no harm.
                set.Reference.BeforeAdding(() => Interlocked.And(ref probe.Rules[rule >> 6], ~(1UL << rule)));
            }
        }
    }

    /// <summary>One pass over the list. Without an index it skips nothing.</summary>
    public ref struct Walk(ConditionIndex? index, Span<ulong> room)
    {
        private readonly Span<ulong> _skipped = room[..(room.Length / 2)], _found = room[(room.Length / 2)..];

        /// <summary>
        /// A bit set of the probes that have run. While it is 0, the scratch memory is uninitialized.
        /// </summary>
        private ulong _probed;

        /// <summary>
        /// Returns the first rule, starting at this one, whose condition may be true, or the end of the list.
        /// </summary>
        public int Next(SampleScope scope, int rule)
        {
            while (rule < index?._probes.Length)
            {
                ulong open = _probed == 0 ? 1 : ~_skipped[rule >> 6] >> rule;
                if ((open & 1) == 0)
                {
                    rule = open == 0 ? (rule | 63) + 1 : rule + BitOperations.TrailingZeroCount(open);
                }
                else if (index._probes[rule] is { } probe && (_probed & probe.Bit) == 0)
                {
                    if (_probed == 0)
                    {
                        _skipped.Clear();
                    }

                    _probed |= probe.Bit;
                    Run(probe, scope);
                }
                else
                {
                    break;
                }
            }

            return rule;
        }

        /// <summary>
        /// Discards the probe results. Called after an action, which may have changed any sample or pattern list.
        /// </summary>
        public void Forget() => _probed = 0;

        private readonly void Run(Probe probe, SampleScope scope)
        {
            _found.Clear();
            var sample = default(Sample);
            var mark = scope.Temporary.Mark;
            do
            {
                if (probe.Line.Expression.Next(scope, ref sample))
                {
                    var value = sample;
                    if (!SampleCasts.Apply(scope, ref value, probe.Line.Test.Method.Input())
                        || value.Type is not (SampleType.Str or SampleType.Ipv4))
                    {
                        return;
                    }

                    probe.Literals.Mark(value.IsText ? value.Bytes : value.AddressSpan, _found);
                }

                scope.Temporary.Mark = mark;
            }
            while ((sample.Flags & SampleFlags.NotLast) != 0);
            bool isKnown = scope.Final || (sample.Flags & SampleFlags.MayChange) == 0;
            for (int i = 0; isKnown && i < _found.Length; i++)
            {
                _skipped[i] |= probe.Rules[i] & ~_found[i] & (scope.Final ? ulong.MaxValue : probe.First[i]);
            }
        }
    }
}
