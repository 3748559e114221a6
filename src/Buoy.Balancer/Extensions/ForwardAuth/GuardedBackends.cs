using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Extensions.ForwardAuth;

/// <summary>
/// Finds the backends that a request can reach once a rule has applied to it. It tries each host name that the section
/// lists, with each result of the rule's other ACLs. What that leaves open counts as reachable.
/// </summary>
internal sealed class GuardedBackends
{
    /// <summary>Each further ACL of the rule doubles the cases. Those beyond this many stay open.</summary>
    private const int MaxAssumed = 6;

    private readonly ProxyBuilder _section;
    private readonly Condition? _condition;
    private readonly List<BackendRule> _routes;

    /// <summary>ACLs with the same lines have the same key, also if they are anonymous.</summary>
    private readonly Dictionary<Acl, string> _keys = [];

    private readonly List<Acl> _assumed;
    private readonly bool _readsHost;

    /// <summary>The host name of the present case. Null stands for all that no ACL lists.</summary>
    private byte[]? _host;

    /// <summary>The results of <see cref="_assumed"/> in the present case, one bit each.</summary>
    private int _results;

    private GuardedBackends(ProxyBuilder section, Condition? condition)
    {
        _section = section;
        _condition = condition;
        _routes = section.Settings.Rules.Backends;
        var own = AclsOf(condition).ToList();
        _readsHost = own.Exists(IsOnHost);
        _assumed = [.. own.DistinctBy(KeyOf).Take(MaxAssumed)];
    }

    public static List<ProxyBuilder> Of(ProxyBuilder section, Condition? condition, IReadOnlyList<ProxyBuilder> proxies)
    {
        if (!section.HasFrontend)
        {
            return [section];
        }

        var names = new GuardedBackends(section, condition).ReachedNames();
        return
        [
            .. from proxy in proxies
               where proxy is { HasBackend: true, Settings.Mode: ProxyMode.Http }
               where names is null || names.Contains(proxy.Name) || proxy == section
               select proxy,
        ];
    }

    private static IEnumerable<Acl> AclsOf(Condition? condition) =>
        condition?.Terms.Select(static term => term.Acl) ?? [];

    private static bool IsOnHost(Acl acl) => acl.Lines.All(static line =>
        line.Test.Method is >= MatchMethod.Str and <= MatchMethod.Reg && IsHost(line));

    private static bool IsHost(AclExpression line)
    {
        var sample = line.Expression;
        bool isName = sample.Fetch.Name == "ssl_fc_sni" || (sample.Fetch.Name is "hdr" or "req.hdr" or "req.fhdr"
            && "host".Equals(sample.Arguments[0]?.Text, StringComparison.OrdinalIgnoreCase));
        return isName && sample.Converters.All(static converter => converter.Entry.Name is "lower" or "host_only"
            || (converter.Entry.Name is "field" or "word" && converter.Arguments[1]?.Text == ":"));
    }

    private static bool IsList(Acl acl) => acl.Lines.All(static line => line.Test.Method == MatchMethod.Str);

    private static bool IsOnPath(Acl acl) => acl.Lines.All(static line =>
        line.Expression is { Fetch.Name: "path", Converters: [] }
        && line.Test.Method is MatchMethod.Str or MatchMethod.Beg);

    /// <summary>Whether both ACLs list beginnings of paths, and no path has one of each.</summary>
    private static bool AreApart(Acl one, Acl other)
    {
        static bool Overlap(byte[] a, byte[] b) => a.Zip(b).All(
            static pair => AsciiFold.Lower(pair.First) == AsciiFold.Lower(pair.Second));
        return IsOnPath(one) && IsOnPath(other)
            && !one.Lines.SelectMany(Patterns).Any(a => other.Lines.SelectMany(Patterns).Any(b => Overlap(a, b)));
    }

    /// <summary>Whether each path of the inner ACL has a beginning that the outer one lists.</summary>
    private static bool IsWithin(Acl inner, Acl outer)
    {
        var beginnings = outer.Lines.Where(static line => line.Test.Method == MatchMethod.Beg)
            .SelectMany(static line => line.Test.Sets);
        return IsOnPath(inner) && IsOnPath(outer)
            && inner.Lines.SelectMany(Patterns).All(path => beginnings.Any(set => set.Index.Find(path) is not null));
    }

    private static IEnumerable<byte[]> Patterns(AclExpression line) =>
        line.Test.Sets.SelectMany(static set => set.Reference.Elements()).Select(static element => element.Key);

    private static string TextOf(AclExpression line)
    {
        var sample = line.Expression;
        var calls = sample.Converters.Select(static converter => (converter.Entry.Name, converter.Arguments))
            .Prepend((sample.Fetch.Name, sample.Arguments));
        var words = from call in calls
                    from index in Enumerable.Range(-1, call.Arguments.Count + 1)
                    select index < 0 ? call.Name : call.Arguments[index]!.Text;
        var patterns = Patterns(line).Select(static pattern => ByteText.Of(pattern));
        return string.Join(' ', [.. words, $"{line.Test.Method}", .. patterns]);
    }

    /// <summary>Returns null if a route that computes its backend can be taken, which may then be any.</summary>
    private HashSet<string>? ReachedNames()
    {
        var acls = _routes.SelectMany(static route => AclsOf(route.Condition)).Concat(AclsOf(_condition));
        var lists = acls.Where(acl => _readsHost && IsOnHost(acl)).SelectMany(static acl => acl.Lines)
            .Where(static line => line.Test.Method == MatchMethod.Str);
        HashSet<string> names = [];
        foreach (byte[]? host in lists.SelectMany(Patterns).Append(null))
        {
            _host = host;
            for (_results = 0; _results < 1 << _assumed.Count; _results++)
            {
                if (Holds(_condition) != false && !FollowRoutes(names))
                {
                    return null;
                }
            }
        }

        return names;
    }

    private bool FollowRoutes(HashSet<string> names)
    {
        foreach (var route in _routes)
        {
            bool? isTaken = Holds(route.Condition);
            if (isTaken == false)
            {
                continue;
            }

            if (route.Format is not null)
            {
                return false;
            }

            names.Add(route.Name);
            if (isTaken == true)
            {
                return true;
            }
        }

        names.Add(_section.Settings.DefaultBackend ?? _section.Name);
        return true;
    }

    /// <summary>Returns null if the present case does not decide it.</summary>
    private bool? Holds(Condition? condition)
    {
        if (condition is null)
        {
            return true;
        }

        bool? any = false, group = true;
        foreach (var term in condition.Terms)
        {
            group &= Holds(term.Acl) ^ term.Negated;
            if (term.EndsGroup)
            {
                any |= group;
                group = true;
            }
        }

        return any ^ condition.Unless;
    }

    private bool? Holds(Acl acl)
    {
        if (_readsHost && IsOnHost(acl) && (_host is not null || IsList(acl)))
        {
            var sets = acl.Lines.SelectMany(static line => line.Test.Sets);
            return _host is not null && sets.Any(set => set.Index.Find(_host) is not null);
        }

        int same = _assumed.FindIndex(assumed => KeyOf(assumed) == KeyOf(acl));
        if (same >= 0)
        {
            return IsAssumedTrue(same);
        }

        var holding = _assumed.Where((_, bit) => IsAssumedTrue(bit)).ToList();
        if (holding.Exists(other => IsWithin(other, acl)))
        {
            return true;
        }

        return holding.Exists(other => AreApart(other, acl)) ? false : null;
    }

    private bool IsAssumedTrue(int bit) => (_results & (1 << bit)) != 0;

    private string KeyOf(Acl acl)
    {
        if (!_keys.TryGetValue(acl, out string? key))
        {
            key = _keys[acl] = string.Join('\n', acl.Lines.Select(TextOf));
        }

        return key;
    }
}
