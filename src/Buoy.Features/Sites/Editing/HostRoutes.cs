using System.Text.RegularExpressions;
using Buoy.Balancer.Configuration;

namespace Buoy.Features.Sites.Editing;

/// <summary>A frontend, as the parser and as the text have it.</summary>
internal sealed record Entrance(ProxyConfig Proxy, ConfigSection Section)
{
    /// <summary>The frontends in HTTP mode.</summary>
    public static List<Entrance> Of(ConfigDraft draft) =>
    [
        .. from proxy in draft.Config.Proxies
           where proxy is { HasFrontend: true, Disabled: false, Mode: ProxyMode.Http }
           let section = draft.SectionOf(proxy)
           where section is not null
           select new Entrance(proxy, section),
    ];

    public bool HasTls => Proxy.Binds.Any(static bind => bind.Tls is { IsOn: true });

    /// <summary>The host names of each of its certificates, in lower case.</summary>
    public IEnumerable<string[]> CertificateNames(ConfigDraft draft) =>
        from bind in Proxy.Binds
        from named in bind.Tls?.Certificates ?? []
        from path in named.Paths
        let facts = draft.Config.Certificates.Certificates[path].Facts
        select facts.HostNames.Select(static name => name.ToLowerInvariant()).ToArray();

    public IEnumerable<int> Ports(bool withTls) =>
        from bind in Proxy.Binds
        where bind.EndPoint is not null && bind.Tls is { IsOn: true } == withTls
        select bind.EndPoint!.Port;
}

/// <summary>What the condition of a rule says about the request's host name.</summary>
/// <param name="Names">The names that it compares the whole host name with.</param>
/// <param name="Acls">The lines of the named ACLs that it uses.</param>
internal sealed partial record HostCondition(List<string> Names, List<ConfigLine> Acls)
{
    /// <summary>Some term looks at the host name, in whatever way.</summary>
    public bool ReadsHost { get; init; }

    /// <summary>It holds for the hosts that some term does not know, as that of an allow list does.</summary>
    public bool IsNegated { get; init; }

    /// <summary>It holds exactly for <see cref="Names"/>.</summary>
    public bool IsOnlyNames { get; init; }

    /// <summary>Each is a fetch with its flags and patterns.</summary>
    public List<(string[] Words, bool MustHold)> Tests { get; } = [];

    public static HostCondition Of(ConfigLine rule, ConfigSection section)
    {
        var words = new Queue<string>(rule.Words.SkipWhile(static word => word is not ("if" or "unless")));
        bool isUnless = words.TryDequeue(out string? first) && first == "unless";
        var found = new HostCondition([], []) { IsOnlyNames = first == "if" };
        bool isInverted = false, beginsAlternative = true;
        while (words.TryDequeue(out string? word))
        {
            if (word is "||" or "or")
            {
                beginsAlternative = true;
                continue;
            }

            isInverted ^= word.StartsWith('!');
            if (word == "!")
            {
                continue;
            }

            var acls = section.With("acl").FindAll(acl => acl.Word(1) == word.TrimStart('!'));
            List<string[]> tests = word.TrimStart('!') == "{" ? [Anonymous(words)]
                : [.. acls.Select(static acl => acl.Words.Skip(2).ToArray())];
            bool readsHost = tests.Exists(IsOnHost);
            var names = tests.ConvertAll(NamesOf);
            bool isList = names.Count > 0 && !names.Contains(null);
            found.Acls.AddRange(acls);
            bool mustHold = isInverted == isUnless;
            found.Tests.AddRange(tests.Select(test => (test, mustHold)));
            found.Names.AddRange(mustHold ? names.SelectMany(static some => some ?? []) : []);
            found = found with
            {
                ReadsHost = found.ReadsHost || readsHost,
                IsNegated = found.IsNegated || (readsHost && !mustHold),
                IsOnlyNames = found.IsOnlyNames && isList && beginsAlternative && !isInverted,
            };
            (isInverted, beginsAlternative) = (false, false);
        }

        return found with { Names = [.. found.Names.Distinct()] };
    }

    /// <summary>Whether a word of the line is one of the names, alone, with a port, or in a list with commas.</summary>
    public static bool Mentions(ConfigLine line, IReadOnlyCollection<string> names) =>
        line.Words.SelectMany(static word => word.Split(',')).Any(word => names.Contains(Bare(word)));

    public static bool IsOnHost(string[] test) => test is [var fetch, ..] && (
        fetch.Contains("host", StringComparison.OrdinalIgnoreCase) || fetch.Contains("_sni", StringComparison.Ordinal));

    private static string Bare(string name) => name.Split(':')[0].TrimEnd('.').ToLowerInvariant();

    private static string[] Anonymous(Queue<string> words)
    {
        List<string> test = [];
        while (words.TryDequeue(out string? word) && word != "}")
        {
            test.Add(word);
        }

        return [.. test];
    }

    /// <summary>Returns null unless the test compares the whole host name with names that stand in its line.</summary>
    public static List<string>? NamesOf(string[] test)
    {
        if (test is not [var fetch, .. var rest] || !WholeHost().IsMatch(fetch))
        {
            return null;
        }

        var patterns = rest.Where(static word => word is not ("-i" or "--")).ToList();
        patterns = patterns is ["-m", "str", .. var values] ? values : patterns;
        return patterns.Exists(static word => word.StartsWith('-')) ? null : patterns.ConvertAll(Bare);
    }

    [GeneratedRegex(@"\A((req\.)?f?hdr\(host\)|ssl_fc_sni)(,(lower|host_only|field\(1,:\)|word\(1,:\)))*\z",
        RegexOptions.IgnoreCase)]
    private static partial Regex WholeHost();
}

/// <summary>A <c>use_backend</c> line.</summary>
internal sealed record HostRoute(Entrance Entrance, ConfigLine Line, HostCondition Condition)
{
    public string Backend => Line.Word(1);

    /// <summary>The backend's name comes from a map or from the request.</summary>
    public bool IsComputed => Backend.Contains('%');

    public static List<HostRoute> Of(ConfigDraft draft) =>
    [
        .. from entrance in Entrance.Of(draft)
           from line in entrance.Section.With("use_backend")
           select new HostRoute(entrance, line, HostCondition.Of(line, entrance.Section)),
    ];
}
