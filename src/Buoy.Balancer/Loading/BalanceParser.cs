using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading;

/// <summary>
/// <c>balance ALGORITHM</c>, <c>hash-type</c> and <c>hash-balance-factor</c> (configuration manual 4.2).
/// </summary>
internal static class BalanceParser
{
    /// <summary>A ring of consistent hashing has 16 points for each unit of weight, and each takes memory.</summary>
    private const int MaxRingWeight = 4_000_000;

    /// <exception cref="LimitException"/>
    public static void LimitRings(List<ProxyBuilder> proxies)
    {
        long weight = 0;
        foreach (var proxy in proxies.Where(static p => HasRing(p.Settings)))
        {
            weight += proxy.Servers.Sum(static server => (long)server.Weight);
            if (weight > MaxRingWeight)
            {
                throw new LimitException($"[{proxy.Place}] : with '{proxy.Name}', the servers of consistent "
                    + $"and random balancing have a weight of {weight}, expected at most {MaxRingWeight}");
            }
        }
    }

    private static bool HasRing(ProxySettings settings) => settings.Balance?.Algorithm switch
    {
        "random" => true,
        "source" or "hash" or "uri" or "url_param" or "hdr" or "rdp-cookie" => settings.HashType.Consistent,
        _ => false,
    };

    private const string Only = "'balance' expects an algorithm, such as roundrobin, leastconn, random, first, source, "
        + "uri or hash.";

    public static void Parse(LoadingContext context, ProxySettings settings)
    {
        string a = context[1].Length == 0 ? "roundrobin" : context[1];
        int open = a.IndexOf('(');
        string name = open < 0 ? a : a[..open];
        string? argument = open >= 0 ? a[(open + 1)..].TrimEnd(')') : null;
        if (!Keywords.Balance.TryGetValue(name, out var status)
            || (open >= 0 && (name is not ("random" or "hdr" or "rdp-cookie"))) || (name == "hdr" && open < 0))
        {
            context.Alert(Only);
            return;
        }

        if (status == KeywordStatus.Refused)
        {
            context.NotSupported($"balance {name}");
            return;
        }

        var balance = new BalanceConfig(name, argument);
        var parsed = name switch
        {
            "random" => Random(context, balance),
            "hash" => Hash(context, balance),
            "log-hash" => LogHash(context, balance),
            "uri" => Uri(context, balance),
            "url_param" => UrlParameter(context, balance),
            "hdr" => Header(context, balance, a.EndsWith(')')),
            "rdp-cookie" => RdpCookie(context, balance, open < 0 || a.EndsWith(')')),
            _ => balance,
        };
        settings.Balance = parsed ?? settings.Balance;
    }

    private static BalanceConfig? LogHash(LoadingContext context, BalanceConfig balance)
    {
        var samples = new SampleContext { Patterns = context.Patterns, Place = context.Place };
        if (SampleParser.Parse($"str(),{context[2]}", samples, out string error) is { } key && samples.Pending is [])
        {
            return balance with { LogKey = key };
        }

        context.Alert($"'balance log-hash' expects converters that need no table : {error}.");
        return null;
    }

    public static void HashType(LoadingContext context, ProxySettings settings)
    {
        if (context[1] is not ("consistent" or "map-based"))
        {
            context.Alert("'hash-type' only supports 'consistent' and 'map-based'.");
            return;
        }

        bool consistent = context[1] == "consistent";
        if (context[2].Length == 0)
        {
            settings.HashType = new HashTypeConfig(consistent, HashFunction.Sdbm, consistent);
            return;
        }

        if (context[2] == "wt6")
        {
            // wt6 is defined only in HAProxy's source. Its purpose is to spread numbers evenly, which crc32 with
            // avalanche does too.
            context.Warning(
                "'hash-type' : wt6 is replaced by crc32 with avalanche here: keys go to other servers than HAProxy's.");
            settings.HashType = new HashTypeConfig(consistent, HashFunction.Crc32, Avalanche: true);
            return;
        }

        HashFunction? function = context[2] switch
        {
            "sdbm" => HashFunction.Sdbm, "djb2" => HashFunction.Djb2, "crc32" => HashFunction.Crc32,
            "none" => HashFunction.None, _ => null,
        };
        if (function is null)
        {
            context.Alert("'hash-type' expects the function sdbm, djb2 or crc32.");
        }
        else if (context[3].Length > 0 && context[3] != "avalanche")
        {
            context.Alert("'hash-type' expects avalanche or nothing after its function.");
        }
        else
        {
            settings.HashType = new HashTypeConfig(consistent, function.Value, context[3].Length > 0);
        }
    }

    public static void BalanceFactor(LoadingContext context, ProxySettings settings)
    {
        if (context[1].Length == 0)
        {
            context.Alert("'hash-balance-factor' expects an integer argument.");
            return;
        }

        int factor = context.Number(context[1]);
        if (factor is not 0 and <= 100)
        {
            context.Alert("'hash-balance-factor' must be 0 or greater than 100.");
        }
        else
        {
            settings.BalanceFactor = factor;
        }
    }

    private static BalanceConfig? Random(LoadingContext context, BalanceConfig balance)
    {
        if (balance.Argument is null)
        {
            return balance;
        }

        long draws = Units.Atol(balance.Argument, out string rest);
        if (rest.Length > 0)
        {
            context.Alert($"balance random : unexpected character '{rest[0]}' after argument.");
            return null;
        }

        if (draws < 1)
        {
            context.Alert("'balance random' expects one draw or more.");
            return null;
        }

        return balance;
    }

    private static BalanceConfig? Hash(LoadingContext context, BalanceConfig balance)
    {
        if (context[2].Length > 0 && context[3].Length == 0)
        {
            return balance with { Argument = context[2] };
        }

        string error = context[2].Length == 0
            ? "balance hash requires a sample expression."
            : $"balance hash takes no other argument (got '{context[3]}').";
        context.Alert(error);
        return null;
    }

    /// <summary>
    /// Parses the expression of <c>balance hash</c> after the whole section has been read. Only the last <c>balance</c>
    /// line counts, so only its expression must be valid.
    /// </summary>
    public static void HashKey(LoadingContext context, ProxyBuilder proxy)
    {
        proxy.Settings.Rules.HashKey = null;
        if (!proxy.HasBackend || proxy.Settings.Balance is not { Algorithm: "hash", Argument: { } text })
        {
            return;
        }

        context.Place = proxy.Place;
        var samples = new Loading.RuleParsers.RuleSection(context, proxy, proxy.Settings, namedDefaults: false)
            .Samples(SamplePlaces.SetServer, "balance hash");
        int at = 0;
        var key = SampleParser.Parse([text], ref at, samples, out string error);
        string head = $"config : {proxy.TypeName} '{proxy.Name}' [{proxy.Place}]: ";
        if (key is null)
        {
            context.Add(Severity.Alert, $"{head}'balance hash' expects a sample expression, but '{text}' is invalid: "
                + $"{error}.");
        }
        else if (SampleParser.CheckPlace(key, SamplePlaces.SetServer, key.Fetch.Name) is not null)
        {
            context.Add(Severity.Alert,
                $"{head}'balance hash' expects a sample of the request, but '{text}' reads the response.");
        }

        proxy.Settings.Rules.HashKey = key;
    }

    private static BalanceConfig? Uri(LoadingContext context, BalanceConfig balance)
    {
        for (int i = 2; i < context.Words.Count; i++)
        {
            switch (context[i])
            {
                case "len" or "depth":
                    string what = context[i];
                    string text = context[++i];
                    int n = context.Number(text);
                    if (n <= 0)
                    {
                        context.Alert($"balance uri : '{what}' expects a positive integer (got '{text}').");
                        return null;
                    }

                    balance = what == "len" ? balance with { Length = n } : balance with { Depth = n };
                    break;
                case "whole":
                    balance = balance with { Whole = true };
                    break;
                case "path-only":
                    balance = balance with { PathOnly = true };
                    break;
                default:
                    context.Alert(
                        $"'balance uri' expects the options len, depth, path-only or whole, but got '{context[i]}'.");
                    return null;
            }
        }

        return balance;
    }

    private static BalanceConfig? UrlParameter(LoadingContext context, BalanceConfig balance)
    {
        if (context[2].Length == 0)
        {
            context.Alert("balance url_param requires an URL parameter name.");
            return null;
        }

        if (context[3].Length > 0 && context[3] != "check_post")
        {
            context.Alert($"'balance url_param' expects check_post or nothing after the name, but got '{context[3]}'.");
            return null;
        }

        return balance with { Argument = context[2], CheckPost = context[3].Length > 0 };
    }

    private static BalanceConfig? Header(LoadingContext context, BalanceConfig balance, bool closed)
    {
        if (balance.Argument!.Length == 0 || !closed)
        {
            context.Alert("'balance hdr' expects the name of a header in parentheses, as in hdr(host).");
            return null;
        }

        if (context[2].Length > 0 && context[2] != "use_domain_only")
        {
            context.Alert(
                $"'balance hdr' expects use_domain_only or nothing after the name, but got '{context[2]}'.");
            return null;
        }

        return balance with { Argument = balance.Argument.ToLowerInvariant(), DomainOnly = context[2].Length > 0 };
    }

    private static BalanceConfig? RdpCookie(LoadingContext context, BalanceConfig balance, bool closed)
    {
        if (balance.Argument?.Length == 0 || !closed)
        {
            context.Alert("balance rdp-cookie : missing cookie name.");
            return null;
        }

        return balance with { Argument = balance.Argument ?? "mstshash" };
    }
}
