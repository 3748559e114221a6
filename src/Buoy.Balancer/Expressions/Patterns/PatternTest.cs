using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>What an ACL compares its sample with: a method and the lists of patterns, of which one must
/// match.</summary>
internal sealed class PatternTest(MatchMethod method, IReadOnlyList<PatternSet> sets)
{
    private readonly PatternSet[] _sets = [.. sets];

    public MatchMethod Method { get; } = method;

    public IReadOnlyList<PatternSet> Sets => _sets;

    /// <summary>The patterns are request methods. As in HAProxy, -i does not apply to the standard ones.</summary>
    public bool HasMethods { get; init; }

    /// <summary>Whether the sample matches. The sample is cast in place to the type that the method compares.</summary>
    public bool Match(SampleScope scope, ref Sample sample)
    {
        if (Method == MatchMethod.Found)
        {
            return true;
        }

        if (!SampleCasts.Apply(scope, ref sample, Method.Input()))
        {
            return false;
        }

        if (Method == MatchMethod.Bool)
        {
            return sample.Integer != 0;
        }

        foreach (var set in _sets)
        {
            if (set.Find(sample) is { } entry && !(HasMethods && set.IgnoreCase && IsStandard(sample, entry)))
            {
                return true;
            }
        }

        return false;
    }

    private static bool IsStandard(in Sample sample, PatternEntry entry) =>
        SampleCasts.FindMethod(sample.Bytes) != Samples.HttpMethod.Other
        || SampleCasts.FindMethod(entry.Element.Key) != Samples.HttpMethod.Other;
}
