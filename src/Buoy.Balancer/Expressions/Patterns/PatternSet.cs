using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>The elements of one reference, prepared for one method. An ACL or a map converter searches it.</summary>
internal sealed class PatternSet(
    PatternReference reference, int ordinal, MatchMethod method, bool ignoreCase, MapOutput output, bool resolve)
{
    public PatternReference Reference { get; } = reference;

    public MatchMethod Method { get; } = method;

    public bool IgnoreCase { get; } = ignoreCase;

    /// <summary>The type to which values are converted.</summary>
    public MapOutput Output { get; } = output;

    /// <summary>Names of hosts may be looked up while the configuration is read.</summary>
    public bool Resolve { get; } = resolve;

    /// <summary>The index of the current version.</summary>
    public PatternIndex Index => Reference.Current.Indexes[ordinal];

    /// <summary>The number of patterns in all versions.</summary>
    public long Count => Reference.Count / Reference.Sets.Count;

    /// <summary>Returns literals of which every matching text contains one, or null if none are known.</summary>
    public List<byte[]>? Literals()
    {
        var each = Reference.Elements().Select(e => RequiredLiterals.Of(e[ordinal], Method)).ToList();
        if (each.Contains(null))
        {
            return null;
        }

        return [.. each.SelectMany(static literals => literals!)];
    }

    /// <summary>The matching entry; the sample has the method's input type already.</summary>
    public PatternEntry? Find(in Sample sample) => sample.Type switch
    {
        SampleType.Sint => Index.Find(sample.Integer),
        SampleType.Ipv4 or SampleType.Ipv6 => Index.Find(sample.AddressSpan),
        _ => Index.Find(sample.Bytes),
    };
}
