using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <content>tcp-request and tcp-response (manual 4.2).</content>
internal sealed partial class RuleParser
{
    private void Tcp(string keyword)
    {
        bool request = keyword == "tcp-request";
        string kind = _context[1];
        if (kind.Length == 0)
        {
            _context.Alert($"missing argument for '{keyword}' in {section.Title}");
            return;
        }

        bool known = kind is "inspect-delay" or "content" || (request && kind is "connection" or "session");
        if (!known)
        {
            _context.Alert(request
                ? $"'tcp-request' expects connection, session, content or inspect-delay, but {section.Title} has "
                    + $"'{kind}'"
                : $"'tcp-response' expects content or inspect-delay, but {section.Title} has '{kind}'");
            return;
        }

        if (section.Proxy is null && !section.NamedDefaults && request)
        {
            _context.Alert($"'{keyword} {kind}' rules need a proxy, or a defaults section with a name");
            return;
        }

        if (!request && !(section.Proxy?.HasBackend ?? section.NamedDefaults))
        {
            _context.Alert(
                $"'tcp-response {kind}' rules need a backend, or a defaults section with a name");
            return;
        }

        if (request && kind is "connection" or "session" && !section.HasFrontend)
        {
            _context.Alert(
                $"'tcp-request {kind}' rules need a frontend, but this is {section.Title}");
            return;
        }

        if (kind == "inspect-delay")
        {
            Delay(keyword, request);
            return;
        }

        TcpRule($"{keyword} {kind}", request);
    }

    private void Delay(string keyword, bool request)
    {
        string value = _context[2];
        string bad = "";
        if (value.Length == 0 || _context.Duration(value, out bad) is not { } ms)
        {
            _context.Alert($"'{keyword} inspect-delay' expects a time such as 5s in {section.Title}"
                + (bad.Length > 0 ? $" (unexpected character '{bad}')" : ""));
            return;
        }

        if (request)
        {
            section.Rules.InspectDelay = ms;
        }
        else
        {
            section.Rules.ResponseInspectDelay = ms;
        }
    }

    private void TcpRule(string ruleset, bool request)
    {
        string name = _context[2];
        if (name is "capture" && ruleset is "tcp-request connection" or "tcp-request session")
        {
            _context.Alert($"the '{ruleset}' rules of {section.Title} run too early for '{name} {_context[3]}'");
            return;
        }

        if (FindAction(ruleset, name) is not { } parse)
        {
            if (ActionNames.Knows(ruleset, name))
            {
                NotYet(ruleset, name);
            }
            else
            {
                _context.Alert($"'{ruleset}' expects {ActionNames.List(ruleset)} in {section.Title} (got '{name}').");
            }

            return;
        }

        var (places, list, kind) = ruleset switch
        {
            "tcp-request connection" =>
                (SamplePlaces.FrontendConnection, section.Rules.Connection, RuleKind.Connection),
            "tcp-request session" => (SamplePlaces.FrontendSession, section.Rules.Session, RuleKind.Session),
            "tcp-request content" => (
                section.Sides(SamplePlaces.FrontendTcpContent, SamplePlaces.BackendTcpContent), section.Rules.Content,
                RuleKind.Content),
            _ => (
                section.Sides(SamplePlaces.FrontendTcpResponse, SamplePlaces.BackendTcpResponse),
                section.Rules.ResponseContent, RuleKind.UseServer),
        };
        var reader = new ActionReader(section, _context.Words, 2, ruleset) { Places = places };
        if (parse(reader) is not { } action)
        {
            bool tracks = name.StartsWith("track-sc", StringComparison.Ordinal);
            _context.Alert(tracks ? $"'{ruleset} {name}' : {reader.Error}" : reader.Error);
            return;
        }

        Condition? condition = null;
        if (reader.At < reader.Words.Count)
        {
            if (!reader.Ended)
            {
                _context.Alert(
                    $"'{ruleset} {name}' expects if, unless or nothing at its end, but {section.Title} has "
                    + $"'{reader[0]}'");
                return;
            }

            condition = AclParser.Condition(section, reader.Words, reader.At, places, ruleset, out string error);
            if (condition is null)
            {
                _context.Alert(
                    $"the condition after '{reader[0]}' of this '{ruleset} {name}' rule in {section.Title} is invalid: "
                    + error);
                return;
            }
        }

        if (request)
        {
            WarnOfOrder(kind);
        }

        list.Add(new Rule(action, condition, _context.Place)
        {
            Recorded = ruleset is "tcp-request content" or "tcp-response content",
        });
    }
}
