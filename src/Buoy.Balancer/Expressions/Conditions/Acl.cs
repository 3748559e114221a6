using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Expressions.Conditions;

/// <summary>One line of an ACL: a sample and what it is compared with (manual 7.1).</summary>
/// <param name="keyword">The criterion's name as written, for messages.</param>
internal sealed class AclExpression(SampleExpression expression, PatternTest test, string keyword)
{
    public SampleExpression Expression { get; } = expression;

    public PatternTest Test { get; } = test;

    public string Keyword { get; } = keyword;

    /// <summary>True where one of the sample's values matches.</summary>
    public AclResult Evaluate(SampleScope scope)
    {
        var sample = default(Sample);
        var mark = scope.Temporary.Mark;
        do
        {
            bool exists = Expression.Next(scope, ref sample);
            var value = sample;
            bool matches = exists && Test.Match(scope, ref value);
            scope.Temporary.Mark = mark;
            if (matches)
            {
                return AclResult.True;
            }
        }
        while ((sample.Flags & SampleFlags.NotLast) != 0);
        if ((sample.Flags & SampleFlags.MayChange) != 0 && !scope.Final)
        {
            return AclResult.Maybe;
        }

        return AclResult.False;
    }
}

/// <summary>A named or anonymous ACL, which is true if one of its lines is. Lines may be added to it later.</summary>
internal sealed class Acl(string name)
{
    private AclExpression[] _lines = [];

    /// <summary>The name, which is empty for an anonymous ACL.</summary>
    public string Name { get; } = name;

    public IReadOnlyList<AclExpression> Lines => _lines;

    public void Add(AclExpression line) => _lines = [.. _lines, line];

    public AclResult Evaluate(SampleScope scope)
    {
        var all = AclResult.False;
        foreach (var line in _lines)
        {
            var one = line.Evaluate(scope);
            if (one == AclResult.True)
            {
                return one;
            }

            all |= one;
        }

        return all;
    }
}
