using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Rules;
using Buoy.Balancer.Rules.Actions;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary>Arguments of redirect (manual 4.2).</summary>
internal static class RedirectParser
{
    public static RuleAction? Parse(ActionReader r)
    {
        RedirectKind? kind = null;
        string target = "";
        int code = 302;
        bool drop = false;
        bool slash = false;
        bool ignore = false;
        bool keep = false;
        IFormatString? cookie = null;
        while (!r.Ended)
        {
            string word = r.Take();
            switch (word)
            {
                case "location" or "prefix" or "scheme" or "set-cookie" or "clear-cookie"
                    or "set-cookie-fmt" or "code" when r[0].Length == 0:
                    return r.Fail($"missing argument for '{word}'");
                case "location" or "prefix" or "scheme":
                    kind = word switch
                    {
                        "location" => RedirectKind.Location,
                        "prefix" => RedirectKind.Prefix,
                        _ => RedirectKind.Scheme,
                    };
                    target = r.Take();
                    break;
                case "set-cookie":
                    string set = r.Take();
                    cookie = new TextFormat($"{set}; path=/;");
                    break;
                case "set-cookie-fmt":
                    cookie = r.Format($"{r.Take()}; path=/;");
                    if (cookie is null)
                    {
                        return null;
                    }

                    break;
                case "keep-query":
                    keep = true;
                    break;
                case "clear-cookie":
                    cookie = new TextFormat($"{r.Take()}; path=/; Max-Age=0;");
                    break;
                case "code":
                    string number = r.Take();
                    code = r.Section.Context.Number(number);
                    if (code is not (301 or 302 or 303 or 307 or 308))
                    {
                        return r.Fail(
                            $"'code' expects 301, 302, 303, 307 or 308, but got '{number}'");
                    }

                    break;
                case "drop-query":
                    drop = true;
                    break;
                case "append-slash":
                    slash = true;
                    break;
                case "ignore-empty":
                    ignore = true;
                    break;
                default:
                    return r.Fail(
                        "expected location, prefix, scheme, code, drop-query, keep-query, append-slash, ignore-empty, "
                        + $"set-cookie, set-cookie-fmt or clear-cookie, but got '{word}'");
            }
        }

        if (kind is null)
        {
            return r.Fail("the target is missing; expected location, prefix or scheme");
        }

        if (r.Response && kind != RedirectKind.Location)
        {
            return r.Fail("a response can be redirected only with location");
        }

        // The legacy "redirect" keyword takes plain text, whereas the redirect action takes a log format.
        var format = r.Ruleset == "redirect" ? new TextFormat(target) : r.Format(target);
        if (format is null)
        {
            return null;
        }

        return new RedirectAction(kind.Value, format, target, code, drop, slash, ignore, cookie) { KeepsQuery = keep };
    }
}
