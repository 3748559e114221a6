using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Expressions.Samples.Converters;
using Buoy.Balancer.Language;
using Buoy.Balancer.Logging;
using Buoy.Balancer.Rules;
using Buoy.Balancer.Rules.Actions;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary>
/// Maps each action's name to the rulesets that allow it and to its parser. A name that ends in <c>(</c> takes an
/// argument in parentheses. To add an action, derive a class from <see cref="RuleAction"/> and add an entry below.
/// </summary>
internal static class ActionTable
{
    private const string Request = "http-request";
    private const string Response = "http-response";
    private const string After = "http-after-response";
    private const string Connection = "tcp-request connection";
    private const string Session = "tcp-request session";
    private const string Content = "tcp-request content";
    private const string TcpResponse = "tcp-response content";

    /// <summary>The start of the names <c>track-sc0</c>, <c>track-sc1</c> and so on.</summary>
    private const string TrackPrefix = "track-sc";
    private static readonly string[] Http = [Request, Response, After];
    private static readonly string[] Tcp = [Connection, Session, Content];
    private static readonly string[] All = [.. Http, .. Tcp, TcpResponse];
    private static readonly string[] Marking = [Request, Response, .. Tcp, TcpResponse];
    private static readonly string[] Levels =
        ["emerg", "alert", "crit", "err", "warning", "notice", "info", "debug", "silent"];

    internal static readonly Dictionary<string, (string[] Rulesets, Func<ActionReader, RuleAction?> Parse)> Table =
        new(StringComparer.Ordinal)
        {
            ["allow"] = (Http, _ => new EndAction(RuleResult.Stop)),
            ["accept"] = ([.. Tcp, TcpResponse], _ => new EndAction(RuleResult.Stop)),
            ["reject"] = ([Request, .. Tcp, TcpResponse], _ => new EndAction(RuleResult.Reject)),
            ["close"] = ([TcpResponse], _ => new EndAction(RuleResult.Close)),
            ["silent-drop"] = ([Request, Response, .. Tcp, TcpResponse], r => r[0] == "rst-ttl"
                ? NumberActionParser.ShortReset(r) : new EndAction(RuleResult.SilentDrop)),
            ["deny"] = ([Request, Response], ReplyParser.Deny),
            ["tarpit"] = ([Request], ReplyParser.Deny),
            ["return"] = ([Request, Response], ReplyParser.Return),
            ["redirect"] = ([Request, Response], r => RedirectParser.Parse(r)),
            ["auth"] = ([Request], Auth),
            ["early-hint"] = ([Request], EarlyHint),
            ["add-header"] = (Http, r => Header(r, replace: false)),
            ["set-header"] = (Http, r => Header(r, replace: true)),
            ["del-header"] = (Http, DeleteHeader),
            ["replace-header"] = (Http, r => ReplaceHeader(r, values: false)),
            ["replace-value"] = (Http, r => ReplaceHeader(r, values: true)),
            ["set-method"] = ([Request], r => Line(r, LinePart.Method)),
            ["set-path"] = ([Request], r => Line(r, LinePart.Path)),
            ["set-pathq"] = ([Request], r => Line(r, LinePart.PathAndQuery)),
            ["set-query"] = ([Request], r => Line(r, LinePart.Query)),
            ["set-uri"] = ([Request], r => Line(r, LinePart.Uri)),
            ["replace-path"] = ([Request], r => ReplaceLine(r, LinePart.Path)),
            ["replace-pathq"] = ([Request], r => ReplaceLine(r, LinePart.PathAndQuery)),
            ["replace-uri"] = ([Request], r => ReplaceLine(r, LinePart.Uri)),
            ["set-status"] = ([Response, After], Status),
            ["set-var("] = (All, SetVariable),
            ["set-var-fmt("] = (All, SetVariableFormat),
            ["unset-var("] = (All, UnsetVariable),
            ["set-map("] = (Http, r => Map(r, MapChange.SetMap)),
            ["del-map("] = (Http, r => Map(r, MapChange.DeleteMap)),
            ["add-acl("] = ([Request, Response], r => Map(r, MapChange.AddAcl)),
            ["del-acl("] = (Http, r => Map(r, MapChange.DeleteAcl)),
            ["capture"] = ([Request, Response, After, Content], Capture),
            ["set-src"] = ([Request, .. Tcp], r => Address(r, source: true, port: false)),
            ["set-src-port"] = ([Request, .. Tcp], r => Address(r, source: true, port: true)),
            ["set-dst"] = ([Request, .. Tcp], r => Address(r, source: false, port: false)),
            ["set-dst-port"] = ([Request, .. Tcp], r => Address(r, source: false, port: true)),
            ["set-log-level"] = ([.. Http, Content, TcpResponse], LogLevel),
            ["set-nice"] = ([Request, Response, Content, TcpResponse], Nice),
            ["set-mark"] = ([Request, Response, .. Tcp, TcpResponse], r => Packet(r, mark: true)),
            ["set-tos"] = ([Request, Response, .. Tcp, TcpResponse], r => Packet(r, mark: false)),
            ["set-fc-mark"] = (Marking, NumberActionParser.Mark),
            ["set-fc-tos"] = (Marking, NumberActionParser.Tos),
            ["set-bc-mark"] = ([Request, Content], NumberActionParser.ServerMark),
            ["set-bc-tos"] = ([Request, Content], NumberActionParser.ServerTos),
            ["set-timeout"] = ([Request, Response], Timeout),
            ["set-retries"] = ([Request, Content], NumberActionParser.Retries),
            ["pause"] = ([Request, Response], NumberActionParser.Pause),
            ["sc-add-gpc"] = (All, StickActionParser.Add),
            ["do-log"] = (All, r => new LogAction(r.Ruleset switch
            {
                Connection => LogStep.ConnectionRule,
                Session => LogStep.SessionRule,
                Content => LogStep.ContentRule,
                TcpResponse => LogStep.ResponseContentRule,
                Request => LogStep.RequestRule,
                Response => LogStep.ResponseRule,
                _ => LogStep.AfterResponseRule,
            })),
            ["strict-mode"] = (Http, StrictMode),
            ["wait-for-handshake"] = ([Request], _ => new NoAction()),
            ["wait-for-body"] = ([Request, Response], WaitForBody),
            ["use-service"] = ([Request, Content], Service),
            ["track-sc"] = ([Request, Response, .. Tcp], StickActionParser.Track),
            ["sc-inc-gpc0"] = (All, StickActionParser.Increment),
            ["sc-inc-gpc1"] = (All, StickActionParser.Increment),
            ["sc-inc-gpc"] = (All, StickActionParser.IncrementElement),
            ["sc-set-gpt0"] = (All, StickActionParser.SetTag),
            ["sc-set-gpt"] = (All, StickActionParser.SetElement),
            ["normalize-uri"] = ([Request], StreamActionParser.NormalizeUri),
            ["disable-l7-retry"] = ([Request], _ => new DisableL7RetryAction()),
            ["set-priority-class"] = ([Request, Content], r => StreamActionParser.Priority(r, offset: false)),
            ["set-priority-offset"] = ([Request, Content], r => StreamActionParser.Priority(r, offset: true)),
            ["switch-mode"] = ([Content], StreamActionParser.SwitchMode),
            ["cache-use"] = ([Request], r => Cache(r) is { } c ? new CacheUseAction(c) : null),
            ["cache-store"] = ([Response], r => Cache(r) is { } c ? new CacheStoreAction(c) : null),
            ["do-resolve("] = ([Request, Content], StreamActionParser.Resolve),
            ["do-resolve"] = ([Request, Content], StreamActionParser.Resolve),
            ["expect-netscaler-cip"] = (Tcp, StreamActionParser.ExpectNetScaler),
            ["expect-proxy"] = (Tcp, StreamActionParser.ExpectProxy),
        };

    /// <summary>Returns the parser of an action, or null if Buoy has no such action in that ruleset.</summary>
    public static Func<ActionReader, RuleAction?>? Find(string ruleset, string name)
    {
        if (name is "set-var" or "set-var-fmt" or "unset-var")
        {
            return r => r.Fail($"expected a variable in parentheses, as in set-var(txn.name), but got '{name}'");
        }

        if (Table.TryGetValue(TableKey(name), out var entry) && entry.Rulesets.Contains(ruleset))
        {
            return entry.Parse;
        }

        return null;
    }

    private static string TableKey(string name)
    {
        if (name.StartsWith(TrackPrefix, StringComparison.Ordinal))
        {
            return TrackPrefix;
        }

        int open = name.IndexOf('(');
        if (open < 0)
        {
            return name;
        }

        return name.StartsWith("sc-", StringComparison.Ordinal) ? name[..open] : name[..(open + 1)];
    }

    /// <summary>Returns true if the ruleset runs on a stream, which can be suspended while an action waits.</summary>
    public static bool MayWait(string ruleset) => ruleset is Request or Response or Content or TcpResponse;

    private static CacheReference? Cache(ActionReader r)
    {
        if (r.Ended)
        {
            r.Fail("expects a cache name");
            return null;
        }

        return new CacheReference(r.Take());
    }

    private static RuleAction? Auth(ActionReader r)
    {
        string realm = r.Section.OfStatistics ? StatsConfig.UsualRealm : r.Section.Name;
        if (r[0] == "realm" && r[1].Length > 0)
        {
            realm = r[1];
            r.At += 2;
        }

        return new AuthAction(realm);
    }

    private static RuleAction? EarlyHint(ActionReader r)
    {
        if (r[0].Length == 0 || r[1].Length == 0)
        {
            return r.Fail("expects exactly 2 arguments");
        }

        string name = r.Take();
        if (r.Format(r.Take()) is not { } format)
        {
            return null;
        }

        return new EarlyHintAction(name, format);
    }

    private static RuleAction? Header(ActionReader r, bool replace)
    {
        if (r[0].Length == 0 || r[1].Length == 0)
        {
            return r.Fail("expects exactly 2 arguments");
        }

        string name = r.Take();
        if (r.Format(r.Take()) is not { } format)
        {
            return null;
        }

        return new HeaderAction(name, format, replace);
    }

    private static RuleAction? DeleteHeader(ActionReader r)
    {
        if (r[0].Length == 0)
        {
            return r.Fail("expects at least 1 argument");
        }

        string name = r.Take();
        var method = MatchMethod.Str;
        ByteRegex? regex = null;
        if (r[0] == "-m")
        {
            if (r[1].Length == 0)
            {
                return r.Fail("-m flag expects exactly 1 argument");
            }

            r.At++;
            string text = r.Take();
            if (MatchMethods.Find(text) is not (MatchMethod.Str or MatchMethod.Beg or MatchMethod.End or MatchMethod.Sub
                or MatchMethod.Reg) || MatchMethods.Find(text) is not { } found)
            {
                return r.Fail($"-m with unsupported matching method '{text}'");
            }

            method = found;
        }

        if (method == MatchMethod.Reg)
        {
            regex = r.Regex(name, capture: false);
            if (regex is null)
            {
                return null;
            }
        }

        return new DeleteHeaderAction(name, method, regex);
    }

    private static RuleAction? ReplaceHeader(ActionReader r, bool values)
    {
        if (r[0].Length == 0 || r[1].Length == 0 || r.At + 2 >= r.Words.Count)
        {
            return r.Fail("expects exactly 3 arguments");
        }

        string name = r.Take();
        if (r.Regex(r.Take()) is { } regex && r.Format(r.Take()) is { } format)
        {
            return new ReplaceHeaderAction(name, regex, format, values);
        }

        return null;
    }

    private static RuleAction? Line(ActionReader r, LinePart part)
    {
        if (r[0].Length == 0 || (r[1].Length > 0 && r[1] is not ("if" or "unless")))
        {
            return r.Fail("expects exactly 1 argument <format>");
        }

        if (r.Format(r.Take()) is not { } format)
        {
            return null;
        }

        return new RequestLineAction(part, null, format);
    }

    private static RuleAction? ReplaceLine(ActionReader r, LinePart part)
    {
        if (r[0].Length == 0 || r.At + 1 >= r.Words.Count || (r[2].Length > 0 && r[2] is not ("if" or "unless")))
        {
            return r.Fail("expects a regular expression, and then its replacement");
        }

        if (r.Regex(r.Take()) is { } regex && r.Format(r.Take()) is { } format)
        {
            return new RequestLineAction(part, regex, format);
        }

        return null;
    }

    private static RuleAction? Status(ActionReader r)
    {
        if (r[0].Length == 0)
        {
            return r.Fail("expects a status code, and then perhaps reason TEXT");
        }

        string text = r.Take();
        long status = Units.Atol(text, out string rest);
        if (rest.Length > 0 || status is < 100 or > 999)
        {
            return r.Fail("the status must be a number from 100 to 999");
        }

        IFormatString? reason = null;
        if (r[0] == "reason" && r[1].Length > 0 && r[1] is not ("if" or "unless"))
        {
            r.At++;
            reason = r.Format(r.Take());
            if (reason is null)
            {
                return null;
            }
        }

        return new StatusAction((int)status, reason);
    }

    /// <summary>
    /// Parses the variable name in the action's parentheses, and the conditions after it (manual 7.3.1, "set-var").
    /// </summary>
    private static VariableName? Variable(ActionReader r, out string[]? conditions)
    {
        string[] parts = r.Inside.Split(',');
        conditions = null;
        if (parts[0].Length == 0)
        {
            r.Fail("the name of the variable is missing");
            return null;
        }

        var variable = VariableName.Parse(parts[0], out string error, following: ")");
        if (variable is null)
        {
            r.Fail(error.TrimEnd('.'));
        }

        if (parts.Length > 1)
        {
            conditions = [.. parts[1..].Where(p => p.Length > 0)];
            if (conditions.FirstOrDefault(c => !VariableConverters.IsCondition(c)) is { } unknown)
            {
                r.Fail($"unknown condition \"{unknown}\"");
                return null;
            }
        }

        return variable;
    }

    private static RuleAction? SetVariable(ActionReader r)
    {
        if (Variable(r, out var conditions) is { } name && r.PlacedExpression() is { } expression)
        {
            return new SetVariableAction(name, expression, conditions);
        }

        return null;
    }

    private static RuleAction? SetVariableFormat(ActionReader r)
    {
        if (Variable(r, out var conditions) is { } name && r.Format(r.Take(), raw: true) is { } format)
        {
            return new SetVariableFormatAction(name, format, conditions);
        }

        return null;
    }

    private static RuleAction? UnsetVariable(ActionReader r)
    {
        if (Variable(r, out var conditions) is not { } name)
        {
            return null;
        }

        if (conditions is null)
        {
            return new UnsetVariableAction(name);
        }

        return r.Fail("unset-var takes only the name of a variable, and no conditions");
    }

    private static RuleAction? Map(ActionReader r, MapChange change)
    {
        bool two = change == MapChange.SetMap;
        if (r[0].Length == 0 || (two && r[1].Length == 0))
        {
            return r.Fail(two ? "expects exactly 2 arguments" : "expects exactly 1 arguments");
        }

        var key = r.Format(r.Take());
        var value = key is not null && two ? r.Format(r.Take()) : null;
        if (key is null || (two && value is null))
        {
            return null;
        }

        var patterns = r.Section.Context.Patterns;
        string file = r.Inside;
        r.Section.State.Later.Add(_ =>
        {
            patterns.FindFile(file)?.ExpectChanges();
            return null;
        });
        return new MapAction(patterns, file, change, key, value);
    }

    private static RuleAction? Capture(ActionReader r)
    {
        const string Usage = "expects a sample expression, and then len LENGTH or id SLOT";
        if (r.Ended)
        {
            return r.Fail(Usage);
        }

        if (r.Expression() is not { } expression)
        {
            return null;
        }

        if (SampleParser.CheckPlace(expression, r.Places, r.Name) is { } wrong)
        {
            return r.Fail(wrong);
        }

        string kind = r[0];
        if (r.Response && kind.Length > 0 && kind != "id")
        {
            return r.Fail($"expects 'id', found '{kind}'");
        }

        if (kind is not ("len" or "id") || r[1].Length == 0)
        {
            return r.Fail(Usage);
        }

        string number = r[1];
        r.At += 2;
        int value = r.Section.Context.Number(number);
        var rules = r.Section.Rules;
        if (kind == "len")
        {
            if (!r.Section.HasFrontend)
            {
                return r.Fail($"proxy '{r.Section.Name}' has no frontend capability");
            }

            if (value <= 0)
            {
                return r.Fail("length must be > 0");
            }

            rules.RequestCaptures.Add(new CaptureSlot(null, value));
            return new CaptureAction(expression, rules.RequestCaptures.Count - 1, rules.RequestCaptures[^1], false);
        }

        bool response = r.Response;
        var section = r.Section;
        string what = r.Ruleset;
        if (section.Proxy is { HasFrontend: true } proxy)
        {
            section.State.Later.Add(_ =>
            {
                var slots = response ? proxy.Settings.Rules.ResponseCaptures : proxy.Settings.Rules.RequestCaptures;
                if (slots.Count > value)
                {
                    return null;
                }

                return $"config : Proxy '{proxy.Name}': a {what} capture rule uses the slot {value}, which no line "
                    + "declares.";
            });
        }

        return new CaptureAction(expression, value, null, response);
    }

    private static RuleAction? Address(ActionReader r, bool source, bool port)
    {
        if (r.PlacedExpression() is not { } expression)
        {
            return null;
        }

        return new AddressAction(expression, source, port);
    }

    private static RuleAction? LogLevel(ActionReader r)
    {
        int level = Array.IndexOf(Levels, r[0]);
        if (level < 0)
        {
            return r.Fail("expects one log level, such as info, or silent");
        }

        r.At++;
        return new LogLevelAction(level == Levels.Length - 1 ? StreamRules.Silent : level);
    }

    private static RuleAction? Nice(ActionReader r)
    {
        if (r[0].Length == 0)
        {
            return r.Fail("expects exactly 1 argument (integer value)");
        }

        r.At++;
        return new NoAction();
    }

    private static RuleAction? Packet(ActionReader r, bool mark)
    {
        string text = r[0];
        if (text.Length == 0)
        {
            return r.Fail("expects one number, in decimal or with 0x");
        }

        r.At++;
        bool hex = text.StartsWith("0x", StringComparison.OrdinalIgnoreCase);
        int end = hex ? 2 : 0;
        long value = 0;
        while (end < text.Length && (hex ? char.IsAsciiHexDigit(text[end]) : char.IsAsciiDigit(text[end])))
        {
            value = Math.Min(uint.MaxValue, (value * (hex ? 16 : 10)) + Convert.ToInt32(text[end].ToString(), 16));
            end++;
        }

        if (end < text.Length)
        {
            return r.Fail($"expected a number in decimal or with 0x, but it goes on with '{text[end..]}'");
        }

        return new PacketAction((uint)value, mark) { MarksPackets = true };
    }

    private static RuleAction? Timeout(ActionReader r)
    {
        string which = r[0];
        if (which.Length == 0 || r[1].Length == 0)
        {
            return r.Fail("expects exactly 2 arguments");
        }

        if (which == "client")
        {
            r.At++;
            return NumberActionParser.ClientTimeout(r);
        }

        if (!r.Section.HasBackend && which != "tarpit")
        {
            return r.Fail($"proxy '{r.Section.Name}' has no backend capability");
        }

        if (TimeoutAction.SetterOf(which) is not { } set)
        {
            return r.Fail(
                $"'set-timeout' rule supports 'client'/'connect'/'queue'/'server'/'tarpit'/'tunnel' (got '{which}')");
        }

        r.At++;
        if (r.Section.Context.Duration(r[0], out _) is { } ms)
        {
            r.At++;
            if (ms > 0)
            {
                return new TimeoutAction(set, ms, null);
            }

            return r.Fail("the timeout must be longer than 0");
        }

        if (r.PlacedExpression() is not { } expression)
        {
            return null;
        }

        return new TimeoutAction(set, null, expression);
    }

    private static RuleAction? StrictMode(ActionReader r)
    {
        if (r[0].Length == 0)
        {
            return r.Fail("expects exactly 1 arguments");
        }

        string mode = r.Take();
        if (mode is "on" or "off")
        {
            return new StrictModeAction(mode == "on");
        }

        return r.Fail($"expected on or off, but got '{mode}'");
    }

    private static RuleAction? Service(ActionReader r)
    {
        if (r[0].Length == 0)
        {
            return r.Fail("'use-service' expects a service name.");
        }

        string name = r.Take();
        bool http = r.Ruleset == Request;
        if (!http && r.Section.Settings.Mode == ProxyMode.Http)
        {
            return r.Fail("a TCP service needs 'mode tcp'");
        }

        if (r.Section.Context.FromExtensions(e => e.FindService(name, http)) is { } service)
        {
            return new LocalServerAction(name, service);
        }

        return r.Fail($"'{name}' unknown service name.");
    }

    private static RuleAction? WaitForBody(ActionReader r)
    {
        int? time = null;
        long min = 0;
        while (!r.Ended)
        {
            string word = r.Take();
            if (word is not ("time" or "at-least"))
            {
                return r.Fail($"'{word}': expects 'time' or 'at-least'");
            }

            if (r[0].Length == 0)
            {
                return r.Fail($"missing argument for '{word}'");
            }

            string value = r.Take();
            if (word == "time")
            {
                if (r.Section.Context.Duration(value, out string bad) is not { } ms)
                {
                    return r.Fail($"unexpected character '{bad}' in 'time'");
                }

                time = ms;
            }
            else
            {
                min = r.Section.Context.Size(value);
            }
        }

        if (time is null)
        {
            return r.Fail("expects time <time> [ at-least <bytes> ]");
        }

        return new WaitForBodyAction(time.Value, min);
    }
}
