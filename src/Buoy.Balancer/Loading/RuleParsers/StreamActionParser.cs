using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Rules;
using Buoy.Balancer.Rules.Actions;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary>
/// Parses actions on the stream as a whole, such as its queue priority, its protocol and the normalization of its URI.
/// </summary>
internal static class StreamActionParser
{

    public static RuleAction? NormalizeUri(ActionReader r)
    {
        if (!r.Section.State.Experimental)
        {
            r.Section.Context.Abort(
                "normalize-uri needs the line expose-experimental-directives in the global section");
            r.Reported = true;
            return null;
        }

        if (r[0].Length == 0)
        {
            return r.Fail("missing argument <normalizer>");
        }

        string name = r.Take();
        UriNormalization? kind = name switch
        {
            "fragment-encode" => UriNormalization.FragmentEncode,
            "fragment-strip" => UriNormalization.FragmentStrip,
            "path-merge-slashes" => UriNormalization.PathMergeSlashes,
            "path-strip-dot" => UriNormalization.PathStripDot,
            "path-strip-dotdot" => UriNormalization.PathStripDotDot,
            "percent-decode-unreserved" => UriNormalization.PercentDecodeUnreserved,
            "percent-to-uppercase" => UriNormalization.PercentToUppercase,
            "query-sort-by-name" => UriNormalization.QuerySortByName,
            _ => null,
        };
        if (kind is null)
        {
            return r.Fail($"unknown normalizer '{name}'");
        }

        string? extra = kind switch
        {
            UriNormalization.PathStripDotDot => "full",
            UriNormalization.PercentDecodeUnreserved or UriNormalization.PercentToUppercase => "strict",
            _ => null,
        };
        if (extra is null || r.Ended)
        {
            return new NormalizeUriAction(kind.Value);
        }

        string option = r.Take();
        if (option == extra)
        {
            return new NormalizeUriAction(kind.Value + 1);
        }

        return r.Fail($"unknown argument '{option}' for '{name}' normalizer");
    }

    public static RuleAction? Priority(ActionReader r, bool offset)
    {
        if (r.PlacedExpression() is not { } expression)
        {
            return null;
        }

        return new PriorityAction(expression, offset);
    }

    public static RuleAction? SwitchMode(ActionReader r)
    {
        if (!r.Section.HasFrontend)
        {
            return r.Fail(
                $"switch-mode needs a frontend, but this is {r.Section.Title}");
        }

        if (r[0].Length == 0)
        {
            return r.Fail("'tcp-request switch-mode' expects a mode as argument.");
        }

        string mode = r.Take();
        if (mode != "http")
        {
            return r.Fail($"'tcp-request switch-mode' expects a valid mode (got '{mode}').");
        }

        string? protocol = null;
        if (r[0] == "proto")
        {
            r.At++;
            if (r[0].Length == 0)
            {
                return r.Fail("'tcp-request switch-mode': 'proto' expects a protocol as argument.");
            }

            protocol = r.Take();
            if (!MuxProtocols.All.Contains(protocol))
            {
                return r.Fail($"'proto' expects h1 or h2, but got '{protocol}'");
            }

            if (protocol is not ("h1" or "h2"))
            {
                return r.Fail($"'tcp-request content switch-mode http proto {protocol}' is not supported yet");
            }
        }

        if (!r.Ended)
        {
            return r.Fail(
                $"'switch-mode' expects if, unless or nothing at its end, but {r.Section.Title} has '{r[0]}'");
        }

        r.Section.Rules.SwitchesMode = true;
        return new SwitchModeAction(protocol);
    }

    public static RuleAction? ExpectProxy(ActionReader r)
    {
        if (r.Ruleset != "tcp-request connection")
        {
            return r.Fail($"the '{r.Ruleset}' rules of {r.Section.Title} run too late for 'expect-proxy {r[0]}'");
        }

        if (r[0] != "layer4")
        {
            return r.Fail(
                $"'tcp-request connection expect-proxy' only supports 'layer4' in {r.Section.Title} (got '{r[0]}')");
        }

        r.At++;
        if (r.Ended)
        {
            return new ExpectProxyAction();
        }

        return r.Fail($"'expect-proxy' expects if, unless or nothing at its end, but {r.Section.Title} has '{r[0]}'");
    }

    /// <summary>do-resolve(VARIABLE,RESOLVERS[,ipv4|ipv6]) EXPRESSION.</summary>
    public static RuleAction? Resolve(ActionReader r)
    {
        string[] words = r.Name.EndsWith(')') ? r.Inside.Split(',') : [];
        bool good = words.Length is 2 or 3 && words[0].Length > 0 && words[1].Length > 0
            && (words.Length == 2 || words[2] is "ipv4" or "ipv6");
        if (!good)
        {
            return Wrong(r.Name);
        }

        if (VariableName.Parse(words[0].Contains('.') ? words[0] : $"sess.{words[0]}",
            out string error) is not { } variable)
        {
            return r.Fail(error);
        }

        string first = r[0];
        if (r.Expression() is { } expression)
        {
            return new ResolveAction(variable, words[1], words.Length == 3 && words[2] == "ipv4", expression);
        }

        return Wrong(first);

        RuleAction? Wrong(string text) =>
            r.Fail("expected do-resolve(VARIABLE,RESOLVERS) with perhaps ipv4 or ipv6 as a third argument, and then an "
                + $"expression, but got '{text}'");
    }

    public static RuleAction? ExpectNetScaler(ActionReader r)
    {
        const string Name = "expect-netscaler-cip";
        if (r.Ruleset != "tcp-request connection")
        {
            return r.Fail($"the '{r.Ruleset}' rules of {r.Section.Title} run too late for '{Name} {r[0]}'");
        }

        if (r[0] != "layer4")
        {
            return r.Fail(
                $"'tcp-request connection {Name}' only supports 'layer4' in {r.Section.Title} (got '{r[0]}')");
        }

        r.At++;
        return new ExpectNetScalerAction();
    }
}
