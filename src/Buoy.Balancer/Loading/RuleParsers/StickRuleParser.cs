using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary><c>stick on|match|store-request|store-response</c> (manual 4.2).</summary>
internal static class StickRuleParser
{
    public static void Parse(RuleSection section)
    {
        var context = section.Context;
        if (section.Proxy is null)
        {
            context.Alert("'stick' not allowed in 'defaults' section.");
            return;
        }

        if (!section.HasBackend)
        {
            context.Warning($"'stick' is ignored in {section.Title}, because it applies only to backends.");
            return;
        }

        string kind = context[1];
        if (kind is not ("on" or "match" or "store-request" or "store-response"))
        {
            context.Alert("'stick' expects 'on', 'match', or 'store'.");
            return;
        }

        if (context[2].Length == 0)
        {
            context.Alert("'stick' expects a fetch method.");
            return;
        }

        bool response = kind == "store-response";
        var places = response ? SamplePlaces.StickStore : SamplePlaces.SetServer;
        int at = 2;
        var key = SampleParser.Parse(context.Words, ref at, section.Samples(places, "stick rule"), out string error);
        if (key is null)
        {
            context.Alert($"'stick': {error}");
            return;
        }

        if (SampleParser.CheckPlace(key, places, key.Fetch.Name) is { } wrong)
        {
            string here = response ? "for 'store-response'" : "during request";
            context.Alert($"'stick': {wrong[..^"here".Length]}{here}.");
            return;
        }

        string? table = null;
        if (context[at] == "table")
        {
            table = context[at + 1];
            at += 2;
        }

        Condition? condition = null;
        if (context[at] is "if" or "unless")
        {
            condition = AclParser.Condition(section, context.Words, at, places, "stick rule", out error);
            if (condition is null)
            {
                context.Alert($"the condition of this 'stick' rule is invalid: {error}.");
                return;
            }
        }
        else if (context[at].Length > 0)
        {
            context.Alert($"'stick': unknown keyword '{context[at]}'.");
            return;
        }

        section.Rules.Sticks.Add(
            new StickRule(kind is "on" or "match", kind != "match", response, key, condition, table));
    }
}
