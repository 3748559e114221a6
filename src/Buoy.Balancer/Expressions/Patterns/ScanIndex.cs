using System.Numerics;
using Buoy.Linux;

namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>
/// The index for sub, dir, dom and reg, which finds the first pattern that matches. A <see cref="LiteralFilter"/>
/// selects the patterns worth trying, and the <see cref="PatternCache"/> remembers the results for texts that recur.
/// </summary>
internal sealed class ScanIndex(MatchMethod method, bool ignoreCase) : PatternIndex
{
    /// <summary>
    /// With fewer patterns, trying them all is faster than filtering. With more, their bits would not fit on the stack.
    /// </summary>
    private const int MinFiltered = 8, MaxFiltered = 1 << 16;
    private static long _versions;
    private volatile State _state = new([], 0, null);

    /// <summary>Patterns added or removed since the filter was built.</summary>
    private int _changes;

    /// <summary>Covers the first patterns; those added later are tried one by one.</summary>
    /// <param name="Always">A bit set of the patterns without a required literal, which are always tried.</param>
    private sealed record Filter(LiteralFilter Literals, ulong[] Always, int Count);

    /// <summary>
    /// A snapshot of the index. Each change publishes a new one, which invalidates all cached results. A removed entry
    /// is null.
    /// </summary>
    private sealed record State(PatternEntry?[] Entries, int Count, Filter? Filter)
    {
        public long Version { get; } = Interlocked.Increment(ref _versions);
    }

    public override PatternEntry? Find(ReadOnlySpan<byte> text)
    {
        var state = _state;
        bool isWorthCaching = state.Count > 2 || method is MatchMethod.Reg or MatchMethod.Regm;
        var cached = isWorthCaching && PatternCache.Current is { } cache ? cache.SlotOf(state.Version, text) : default;
        if (!cached.IsEmpty && cached[0].Holds(state.Version, text))
        {
            if (cached[0].Result < 0)
            {
                return null;
            }

            // An entry that is being removed may have hidden a later match.
            return state.Entries[cached[0].Result] ?? Scan(state, text, out _);
        }

        // A result is not cached if PCRE2 reached a limit, so that this is counted each time.
        long limits = Pcre2Pattern.LimitsReached;
        var entry = Scan(state, text, out int at);
        if (!cached.IsEmpty && limits == Pcre2Pattern.LimitsReached)
        {
            cached[0].Set(state.Version, text, entry is null ? -1 : at);
        }

        return entry;
    }

    public override void Add(PatternEntry entry)
    {
        var (entries, count, filter) = _state;
        if (count == entries.Length)
        {
            Array.Resize(ref entries, Math.Max(4, count * 2));
        }

        entries[count] = entry;
        Publish(new(entries, count + 1, filter));
    }

    public override void Remove(PatternEntry entry)
    {
        var (entries, count, filter) = _state;
        int at = Array.IndexOf(entries, entry, 0, count);
        if (at >= 0)
        {
            entries[at] = null;
            Publish(new(entries, count, filter));
        }
    }

    public override void Optimize()
    {
        if (_changes == 0)
        {
            return;
        }

        PatternEntry[] entries = [.. _state.Entries.Take(_state.Count).OfType<PatternEntry>()];
        _state = new(entries, entries.Length, entries.Length < MinFiltered ? null
            : MakeFilter(entries.AsSpan(0, Math.Min(entries.Length, MaxFiltered))));
        _changes = 0;
    }

    private void Publish(State state)
    {
        _state = state;
        if (++_changes >= Math.Max(MinFiltered, state.Count / 2))
        {
            Optimize();
        }
    }

    private Filter MakeFilter(ReadOnlySpan<PatternEntry> entries)
    {
        List<(byte[], int)> literals = [];
        ulong[] always = new ulong[(entries.Length + 63) / 64];
        for (int i = 0; i < entries.Length; i++)
        {
            var required = RequiredLiterals.Of(entries[i], method);
            required?.ForEach(text => literals.Add((text, i)));
            if (required is null)
            {
                always[i >> 6] |= 1UL << i;
            }
        }

        return new(new(literals), always, entries.Length);
    }

    private PatternEntry? Scan(State state, ReadOnlySpan<byte> text, out int at)
    {
        if (state.Filter is { } filter)
        {
            Span<ulong> candidates = stackalloc ulong[filter.Always.Length];
            filter.Always.CopyTo(candidates);
            filter.Literals.Mark(text, candidates);
            for (int word = 0; word < candidates.Length; word++)
            {
                for (ulong bits = candidates[word]; bits != 0; bits &= bits - 1)
                {
                    at = (word << 6) + BitOperations.TrailingZeroCount(bits);
                    if (state.Entries[at] is { } entry && Matches(entry, text))
                    {
                        return entry;
                    }
                }
            }
        }

        for (at = state.Filter?.Count ?? 0; at < state.Count; at++)
        {
            if (state.Entries[at] is { } entry && Matches(entry, text))
            {
                return entry;
            }
        }

        return null;
    }

    private bool Matches(PatternEntry entry, ReadOnlySpan<byte> text) => method switch
    {
        MatchMethod.Sub => AsciiFold.IndexOf(text, entry.Text, ignoreCase) >= 0,
        MatchMethod.Reg or MatchMethod.Regm => entry.Regex!.IsMatch(text),
        _ => WordMatch.Find(text, entry.Text, method, ignoreCase),
    };
}
