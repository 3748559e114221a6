using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary>
/// Parses the rule lines of a section, such as acl, http-request, http-response, redirect, use_backend and use-server.
/// </summary>
internal sealed partial class RuleParser(RuleSection section)
{
    private readonly LoadingContext _context = section.Context;

    /// <summary>Returns true for the keywords that this class parses.</summary>
    public static bool Knows(string keyword) =>
        keyword is "acl" or "http-request" or "http-response" or "http-after-response"
        or "redirect" or "use_backend" or "use-server" or "monitor" or "monitor-uri" or "capture" or "declare"
            or "tcp-request"
        or "tcp-response" or "stick" or "errorfiles" or "errorloc" or "errorloc302" or "errorloc303" or "http-error"
        or "force-persist" or "ignore-persist";

    /// <summary>
    /// Returns HAProxy's error message for a keyword that it has removed, or null for any other keyword.
    /// </summary>
    public static string? Removed(string keyword)
    {
        string? instead = keyword switch
        {
            "block" => "http-request deny, with the same condition",
            "reqadd" => "'http-request add-header' instead",
            "rspadd" => "'http-response add-header' instead",
            "reqrep" or "reqirep" => "'http-request replace-header' instead",
            "rsprep" or "rspirep" => "'http-response replace-header' instead",
            "reqdel" or "reqidel" => "'http-request del-header' instead",
            "rspdel" or "rspidel" => "'http-response del-header' instead",
            "reqdeny" or "reqideny" => "'http-request deny' instead",
            "rspdeny" or "rspideny" => "'http-response deny' instead",
            "reqallow" or "reqiallow" or "reqpass" or "reqipass" => "'http-request allow' instead",
            "reqtarpit" or "reqitarpit" => "'http-request tarpit' instead",
            _ => null,
        };
        if (instead is null)
        {
            return null;
        }

        return $"HAProxy 2.1 has removed '{keyword}'. Write {instead}.";
    }

    public void Parse()
    {
        string k = _context.Keyword;
        switch (k)
        {
            case "acl":
                Acl();
                break;
            case "http-request" or "http-response" or "http-after-response":
                Http(k);
                break;
            case "redirect":
                Redirect();
                break;
            case "use_backend":
                UseBackend();
                break;
            case "use-server":
                UseServer();
                break;
            case "force-persist" or "ignore-persist":
                Persist(k);
                break;
            case "tcp-request" or "tcp-response":
                Tcp(k);
                break;
            case "stick":
                StickRuleParser.Parse(section);
                break;
            case "errorfiles" or "errorloc" or "errorloc302" or "errorloc303" or "http-error":
                new ErrorParser(section).Parse();
                break;
            default:
                Other(k);
                break;
        }
    }

    /// <summary>Parses a <c>stats http-request</c> rule, which applies to requests for the statistics page.</summary>
    public void ParseStats()
    {
        section.OfStatistics = true;
        _stats = true;
        Http("http-request");
        section.OfStatistics = false;
        _stats = false;
    }

    private bool _stats;

    private bool InDefaults(string keyword)
    {
        if (section.Proxy is null)
        {
            _context.Alert($"'{keyword}' not allowed in 'defaults' section.");
        }

        return section.Proxy is null;
    }

    private bool InAnonymousDefaults(string keyword)
    {
        bool wrong = section.Proxy is null && !section.NamedDefaults;
        if (wrong)
        {
            _context.Alert($"'{keyword}' rules need a proxy, or a defaults section with a name.");
        }

        return wrong;
    }

    /// <summary>
    /// Warns if the section lacks the frontend or backend capability that the keyword needs. The line is still parsed.
    /// </summary>
    private void WarnOfSide(string keyword, bool frontend)
    {
        if (section.Proxy is { } p && !(frontend ? p.HasFrontend : p.HasBackend))
        {
            _context.Warning(
                $"'{keyword}' ignored because {section.Title} has no "
                + $"{(frontend ? "frontend" : "backend")} capability.");
        }
    }

    private void Acl()
    {
        if (InAnonymousDefaults("acl"))
        {
            return;
        }

        string name = _context[1];
        if (name.Length == 0)
        {
            _context.Alert("'acl' expects a name, a fetch and perhaps patterns.");
            return;
        }

        if (Language.Units.BadNameCharacter(name) is { } bad)
        {
            _context.Alert($"the name of an ACL cannot have '{bad}', but '{name}' does.");
            return;
        }

        if (string.Equals(name, "or", StringComparison.OrdinalIgnoreCase))
        {
            _context.Alert(
                $"no condition can use the ACL '{name}', because that word means || there. Rename it.");
            return;
        }

        if (AclParser.Line(section, _context.Words, 2, out string error, out string? warning) is not { } line)
        {
            _context.Alert($"the ACL '{name}' is invalid: {error}.");
            return;
        }

        if (warning is not null)
        {
            section.Warn(warning);
        }

        var acls = section.Rules.Acls;
        if (!acls.TryGetValue(name, out var acl))
        {
            acl = new Acl(name);
            acls.Add(name, acl);
        }

        acl.Add(line);
    }

    private void Http(string ruleset)
    {
        if (InAnonymousDefaults(ruleset))
        {
            return;
        }

        string name = _context[1];
        if (FindAction(ruleset, name) is not { } parse)
        {
            if (ActionNames.Knows(ruleset, name))
            {
                NotYet(ruleset, name);
            }
            else
            {
                _context.AbortTight($"'{ruleset}' expects {ActionNames.List(ruleset)}, but got '{name}'"
                    + $"{(name.Length == 0 ? " (missing argument)" : "")}.");
            }

            return;
        }

        var list = ruleset switch
        {
            "http-request" when _stats => section.Rules.StatsRequest,
            "http-request" => section.Rules.Request,
            "http-response" => section.Rules.Response,
            _ => section.Rules.AfterResponse,
        };
        if (list.Count > 0 && list[^1] is { Final: true, Condition: null })
        {
            _context.WarningTight(
                $"this rule never runs, because an earlier '{ruleset}' rule without a condition ends the list.");
        }

        var places = ruleset == "http-request"
            ? section.Sides(SamplePlaces.FrontendHttpRequest, SamplePlaces.BackendHttpRequest)
            : section.Sides(SamplePlaces.FrontendHttpResponse, SamplePlaces.BackendHttpResponse);
        var reader = new ActionReader(section, _context.Words, 1, ruleset) { Places = places };
        if (parse(reader) is not { } action)
        {
            if (reader.Reported)
            {
                return;
            }

            _context.Abort(
                $"invalid '{ruleset} {name}' rule in {section.Title}: {reader.Error}.");
            return;
        }

        if (!Condition(reader, $"{ruleset} {name}", out var condition))
        {
            return;
        }

        if (ruleset == "http-request" && !_stats)
        {
            WarnOfOrder(RuleKind.HttpRequest);
        }

        section.Settings.HasOwnPage |= name == "use-service";
        bool final = name is "allow" or "deny" or "tarpit" or "return" or "redirect" or "auth"
            && action is not Rules.Actions.RedirectAction { IgnoresEmpty: true };
        list.Add(new Rule(action, condition, _context.Place) { Final = final, Recorded = true });
    }

    private Func<ActionReader, RuleAction?>? FindAction(string ruleset, string name) =>
        ActionTable.Find(ruleset, name) ?? _context.FromExtensions(e => e.FindAction(ruleset, name));

    private void NotYet(string ruleset, string name) => _context.NotSupported($"{ruleset} {name}");

    /// <summary>
    /// Parses the optional condition after an action. Returns false after an alert if anything but a valid condition
    /// follows.
    /// </summary>
    private bool Condition(ActionReader reader, string what, out Condition? condition)
    {
        condition = null;
        if (reader.At >= reader.Words.Count)
        {
            return true;
        }

        if (!reader.Ended)
        {
            _context.AbortTight(
                $"'{what}' expects if, unless or nothing at its end, but got '{reader[0]}'.");
            return false;
        }

        condition = AclParser.Condition(
            section, reader.Words, reader.At, reader.Places, "http-request", out string error);
        if (condition is null)
        {
            _context.Abort($"the condition of this '{what}' rule is invalid: {error}.");
        }

        return condition is not null;
    }

    private void Redirect()
    {
        if (InDefaults("redirect"))
        {
            return;
        }

        var places = section.Sides(SamplePlaces.FrontendHttpRequest, SamplePlaces.BackendHttpRequest);
        var reader = new ActionReader(section, _context.Words, 0, "redirect") { Places = places };
        var action = RedirectParser.Parse(reader);
        string error = reader.Error;
        Condition? condition = null;
        if (action is not null && reader.At < reader.Words.Count)
        {
            condition = AclParser.Condition(section, reader.Words, reader.At, places, "redirect", out error);
            error = $"error in condition: {error}";
            if (condition is null)
            {
                action = null;
            }
        }

        if (action is null)
        {
            _context.Alert($"invalid redirect in {section.Title}: {error}.");
            return;
        }

        WarnOfOrder(RuleKind.Redirect);
        section.Rules.Redirect.Add(new Rule(action, condition, _context.Place));
    }

    private void UseBackend()
    {
        if (InDefaults("use_backend"))
        {
            return;
        }

        WarnOfSide("use_backend", frontend: true);
        string name = _context[1];
        if (name.Length == 0)
        {
            _context.Alert("'use_backend' expects a backend name.");
            return;
        }

        if (!Switching("switching", SamplePlaces.UseBackend, out var condition))
        {
            return;
        }

        WarnOfOrder(RuleKind.UseBackend);
        IFormatString? format = null;
        if (name.Contains('%')
            && !Dynamic(name, SamplePlaces.FrontendHttpRequest, "use_backend expression", out format))
        {
            return;
        }

        section.Rules.Backends.Add(new BackendRule(name, format, condition, _context.Place));
    }

    private void UseServer()
    {
        if (InDefaults("use-server"))
        {
            return;
        }

        WarnOfSide("use-server", frontend: false);
        string name = _context[1];
        if (name.Length == 0)
        {
            _context.Alert("'use-server' expects a server name.");
            return;
        }

        if (_context[2].Length == 0)
        {
            _context.Alert("'use-server' expects a condition that begins with if or unless.");
            return;
        }

        if (!Switching("use-server", SamplePlaces.SetServer, out var condition))
        {
            return;
        }

        WarnOfOrder(RuleKind.UseServer);
        IFormatString? format = null;
        if (name.Contains('%') && !Dynamic(name, SamplePlaces.BackendHttpRequest, "use-server rule", out format))
        {
            return;
        }

        section.Rules.Servers.Add(new ServerRule(name, format, condition, _context.Place));
    }

    private void Persist(string k)
    {
        if (InDefaults(k))
        {
            return;
        }

        WarnOfSide(k, frontend: false);
        if (_context[1] is not ("if" or "unless"))
        {
            _context.Alert($"'{k}' expects a condition that begins with if or unless.");
            return;
        }

        if (AclParser.Condition(section, _context.Words, 1, SamplePlaces.SetServer, k,
            out string error) is not { } condition)
        {
            _context.Alert($"the condition of this '{k}' rule is invalid: {error}.");
            return;
        }

        section.Rules.Persists.Add(new PersistRule(k[0] == 'f', condition));
    }

    private bool Dynamic(string name, SamplePlaces places, string what, out IFormatString? format)
    {
        format = Logging.LogFormat.Parse(name, section.Samples(places, what), out string error);
        if (format is null)
        {
            _context.Alert($"Parsing [{_context.Place}]: {error}.");
        }

        return format is not null;
    }

    private bool Switching(string what, SamplePlaces places, out Condition? condition)
    {
        condition = null;
        string word = _context[2];
        if (word is "if" or "unless")
        {
            condition = AclParser.Condition(section, _context.Words, 2, places, $"{what} rule", out string error);
            if (condition is null)
            {
                _context.Alert($"the condition of this rule is invalid: {error}.");
                return false;
            }
        }
        else if (word.Length > 0)
        {
            _context.Alert(
                $"this {what} rule may go on only with if or unless, but has '{word}'.");
            return false;
        }

        return true;
    }
}
