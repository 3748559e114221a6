using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Expressions.Conditions;

/// <summary>
/// A precondition on one sample: unless one of its values contains one of the literals, the condition is false, and
/// evaluating it has no side effect.
/// </summary>
/// <param name="Key">Equal for guards that read the same values.</param>
/// <param name="Lines">The ACL lines that the literals come from.</param>
internal sealed record ConditionGuard(string Key, List<AclExpression> Lines, List<byte[]> Literals)
{
    /// <summary>
    /// Whether no term precedes the guarded one. A preceding term may wait for bytes, and then so does the rule.
    /// </summary>
    public bool IsFirst { get; init; }

    /// <summary>
    /// The most patterns in a guard. A longer list has an index of its own, and is not worth copying for each rule.
    /// </summary>
    private const int MaxPatterns = 64;

    /// <summary>Fetches that have no side effects, and return the same values until an action runs.</summary>
    private static readonly HashSet<string> StableFetches =
    [
        "hdr", "req.hdr", "req.fhdr", "res.hdr", "res.fhdr", "shdr", "path", "pathq", "url", "base", "query", "urlp",
        "url_param", "method", "status", "src", "dst", "dst_port", "ssl_fc", "ssl_fc_sni", "req.ssl_sni",
        "req_ssl_sni", "req.cook", "cook",
    ];

    private static readonly HashSet<string> StableConverters =
        ["lower", "upper", "field", "word", "host_only", "regsub", "url_dec"];

    /// <summary>Returns the possible guards of a condition, one for each sample.</summary>
    /// <param name="variables">True if no condition of the rule list changes a variable.</param>
    public static List<ConditionGuard> Of(Condition? condition, bool variables)
    {
        if (condition is not { Unless: false })
        {
            return [];
        }

        List<ConditionGuard>? common = null;
        List<ConditionGuard> group = [];
        bool isStable = true, isFirst = true;
        foreach (var term in condition.Terms)
        {
            isStable &= term.Acl.Lines.All(line => IsStable(line.Expression, variables));
            if (isStable && !term.Negated && Of(term.Acl) is { } guard && !group.Exists(g => g.Key == guard.Key))
            {
                group.Add(guard with { IsFirst = isFirst });
            }

            isFirst = term.EndsGroup;
            if (term.EndsGroup)
            {
                // Each alternative must depend on the sample.
                common = common is null ? group : [.. common.Join(group, static a => a.Key, static b => b.Key, Either)];
                group = [];
                isStable = true;
            }
        }

        return common ?? [];
    }

    /// <summary>Whether evaluating the condition may set a variable. Returns true in case of doubt.</summary>
    public static bool WritesVariables(Condition? condition) =>
        condition?.Terms.SelectMany(static t => t.Acl.Lines).Any(static line =>
            line.Expression.Fetch.Name is "acl" or "unique-id" || line.Expression.Converters.Any(static c =>
                !StableConverters.Contains(c.Entry.Name)
                && !c.Entry.Name.StartsWith("map", StringComparison.Ordinal))) == true;

    private static ConditionGuard Either(ConditionGuard a, ConditionGuard b) =>
        new(a.Key, [.. a.Lines, .. b.Lines], [.. a.Literals, .. b.Literals]) { IsFirst = a.IsFirst && b.IsFirst };

    private static ConditionGuard? Of(Acl acl)
    {
        var sets = acl.Lines.SelectMany(static l => l.Test.Sets);
        if (sets.Sum(static s => s.Count) > MaxPatterns
            || acl.Lines.Select(KeyOf).Distinct().ToList() is not [{ } key])
        {
            return null;
        }

        var each = sets.Select(static s => s.Literals()).ToList();
        if (each.Contains(null))
        {
            return null;
        }

        return new(key, [.. acl.Lines], [.. each.SelectMany(static l => l!)]);
    }

    private static bool IsStable(SampleExpression expression, bool variables) =>
        (StableFetches.Contains(expression.Fetch.Name) || (variables && expression.Fetch.Name == "var"))
        && expression.Converters.All(static c => StableConverters.Contains(c.Entry.Name));

    private static string? KeyOf(AclExpression line)
    {
        var type = line.Test.Method.Input();
        if (type is SampleType.Str or SampleType.Address)
        {
            return type + Call(line.Expression.Fetch.Name, line.Expression.Arguments)
                + string.Concat(line.Expression.Converters.Select(static c => Call(c.Entry.Name, c.Arguments)));
        }

        return null;
    }

    private static string Call(string name, SampleArguments arguments) => $",{name}" + string.Concat(
        Enumerable.Range(0, arguments.Count).Select(i => $" {arguments[i]?.Length}:{arguments[i]?.Text}"));
}
