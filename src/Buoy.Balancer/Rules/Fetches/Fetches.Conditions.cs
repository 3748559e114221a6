using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Logging;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Rules.Fetches;

/// <summary>Conditions inside of expressions: the fetch <c>acl</c>, the converter <c>when</c>.</summary>
internal static class ConditionFetches
{
    /// <summary>
    /// A long chain of ACLs would overflow the stack, and fifty that each name the next twice would never end.
    /// </summary>
    private const int MaxDepth = 100, MaxSteps = 100_000;

    /// <summary>
    /// The ACLs that this thread is evaluating. It prevents recursion, because a later line of an ACL may refer back to
    /// it.
    /// </summary>
    [ThreadStatic]
    private static HashSet<Acl>? _open;

    /// <summary>How many ACLs the outermost one has evaluated so far.</summary>
    [ThreadStatic]
    private static int _steps;

    public static IEnumerable<FetchEntry> Entries() =>
    [
        new("acl", $"string[{string.Concat(Enumerable.Repeat(",string", 11))}]", SampleType.Bool, SampleSource.Constant,
            All, CheckAll),
    ];

    public static IEnumerable<ConverterEntry> Converters() =>
    [
        new("when", "string[,string,string]", SampleType.Any, SampleType.Any,
            static (c, a, ref _) => ((Predicate<SampleScope>)a.Data!)(c) != IsNegated(a[0]!), CheckWhen),
    ];

    private static bool IsNegated(SampleArgument argument) => argument.Text.StartsWith('!');

    private static string Bare(SampleArgument? argument) => argument?.Text[(IsNegated(argument) ? 1 : 0)..] ?? "";

    private static string? CheckAll(SampleArguments arguments, SampleContext context)
    {
        for (int i = 0; arguments[i] is { } one; i++)
        {
            one.Resolved = context.FindAcl?.Invoke(Bare(one));
            if (one.Resolved is null)
            {
                return $"ACL '{Bare(one)}' not found";
            }
        }

        return null;
    }

    private static bool All(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        bool all = true;
        for (int i = 0; all && arguments[i] is { } one; i++)
        {
            var verdict = Evaluate((Acl)one.Resolved!, scope);
            if (verdict == AclResult.Maybe)
            {
                sample.Flags |= SampleFlags.MayChange;
                return false;
            }

            all = verdict == (IsNegated(one) ? AclResult.False : AclResult.True);
        }

        sample.SetBool(all);
        return true;
    }

    private static AclResult Evaluate(Acl acl, SampleScope scope)
    {
        _open ??= [];
        _steps = _open.Count == 0 ? 1 : _steps + 1;
        if (_open.Count >= MaxDepth || _steps > MaxSteps)
        {
            _ = scope.Fail($"the ACLs that lead to '{acl.Name}' nest more than {MaxDepth} levels deep, or name others "
                + $"more than {MaxSteps} times");
            return AclResult.False;
        }

        if (!_open.Add(acl))
        {
            return AclResult.False;
        }

        try
        {
            return acl.Evaluate(scope);
        }
        finally
        {
            _open.Remove(acl);
        }
    }

    private static string? CheckWhen(SampleArguments arguments, SampleContext context)
    {
        Predicate<SampleScope>? holds = (Bare(arguments[0]), arguments.Count) switch
        {
            ("normal", 1) => IsNormal,
            ("error", 1) => static c => !IsNormal(c),
            ("forwarded", 1) => static c => c.Server >= 0,
            ("toapplet", 1) => IsLocal,
            ("processed", 1) => static c => c.Server >= 0 || IsLocal(c),
            ("stopping", 1) => static c => c.State is { Stopping: true },
            ("acl", 2) when context.FindAcl?.Invoke(arguments[1]!.Text) is { } acl =>
                c => Evaluate(acl, c) == AclResult.True,
            _ => null,
        };
        arguments.Data = holds;
        if (holds is not null)
        {
            return null;
        }

        return "expects error, forwarded, normal, processed, stopping, toapplet, or acl and a declared ACL's name";
    }

    private static bool IsNormal(SampleScope scope) =>
        ProgressFetches.Of(scope) is not { } log || SessionLine.IsNormal(log);

    private static bool IsLocal(SampleScope scope) =>
        ProgressFetches.Of(scope)?.Server is SessionLog.Stats or SessionLog.Cache or SessionLog.Exporter;
}
