using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Rules;
using Buoy.Balancer.Rules.Actions;
using Buoy.Balancer.Rules.Fetches;
using Buoy.Balancer.StickTables;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary>Reads track-scN, sc-inc-gpc… and sc-set-gpt… (manual 4.2).</summary>
internal static class StickActionParser
{
    private static readonly StickKeyword Gpc0 = new("gpc0", StickData.Gpc0, StickQuery.Increment);
    private static readonly StickKeyword Gpc1 = new("gpc1", StickData.Gpc1, StickQuery.Increment);
    private static readonly StickKeyword Gpc = new("gpc", StickData.Gpc, StickQuery.Increment, Indexed: true);

    private static int MaxNumber(ActionReader r) => r.Section.Context.StickCounters - 1;

    /// <summary><c>track-scN KEY [table TABLE]</c>.</summary>
    public static RuleAction? Track(ActionReader r)
    {
        string digits = r.Name["track-sc".Length..];
        long number = Units.Atol(digits, out string rest);
        if (rest.Length > 0)
        {
            return r.Fail($"Wrong track-sc number '{rest}'");
        }

        if (number < 0 || number > MaxNumber(r))
        {
            return r.Fail(
                $"there is no counter {number}; the last is {MaxNumber(r)}, unless tune.stick-counters is raised");
        }

        if (r.PlacedExpression(r[0]) is not { } key)
        {
            return null;
        }

        string? name = null;
        if (r[0] == "table")
        {
            if (r[1].Length == 0)
            {
                return r.Fail("missing table name");
            }

            name = r[1];
            r.At += 2;
        }

        // As in HAProxy, a rule in a defaults section refers to the table with that section's name. Only another
        // section can define such a table.
        if (name is null && r.Section.Proxy is null)
        {
            name = r.Section.Context.Section;
        }

        bool session = r.Ruleset is "tcp-request connection" or "tcp-request session";
        return new TrackAction(r.Name, (int)number, key, name, session, r.Response);
    }

    /// <summary><c>sc-inc-gpc0(N)</c> and <c>sc-inc-gpc1(N)</c>.</summary>
    public static RuleAction? Increment(ActionReader r)
    {
        long number = Units.Atol(r.Inside, out string rest);
        if (rest.Length > 0)
        {
            return r.Fail($"expected the number of a counter in parentheses, as in {r.Name}(0)");
        }

        bool first = r.Name.StartsWith("sc-inc-gpc0", StringComparison.Ordinal);
        if (number >= 0 && number <= MaxNumber(r))
        {
            return new IncrementCounterAction((int)number, first ? Gpc0 : Gpc1, 0);
        }

        return r.Fail($"there is no such counter; the last is {MaxNumber(r)}, unless tune.stick-counters is raised");
    }

    /// <summary><c>sc-inc-gpc(I,N)</c>.</summary>
    public static RuleAction? IncrementElement(ActionReader r)
    {
        if (!Element(r, "gpc", "sc-inc-gpc", out int index, out int number))
        {
            return null;
        }

        return new IncrementCounterAction(number, Gpc, index);
    }

    /// <summary><c>sc-add-gpc(I,N) { INT | EXPRESSION }</c>.</summary>
    public static RuleAction? Add(ActionReader r)
    {
        if (Element(r, "gpc", "sc-add-gpc", out int index, out int number)
            && NumberActionParser.Number(r, uint.MaxValue) is { } more)
        {
            return new AddCounterAction(number, index, more);
        }

        return null;
    }

    /// <summary><c>sc-set-gpt0(N) { INT | EXPRESSION }</c>.</summary>
    public static RuleAction? SetTag(ActionReader r)
    {
        if (!Number(r, r.Inside, "sc-set-gpt0(<Track ID>)", out int number))
        {
            return null;
        }

        if (!Value(r, out long value, out var expression))
        {
            return null;
        }

        return new SetTagAction(number, StickData.Gpt0, 0, value, expression);
    }

    /// <summary><c>sc-set-gpt(I,N) { INT | EXPRESSION }</c>.</summary>
    public static RuleAction? SetElement(ActionReader r)
    {
        if (Element(r, "gpt", "sc-set-gpt", out int index, out int number)
            && Value(r, out long value, out var expression))
        {
            return new SetTagAction(number, StickData.Gpt, index, value, expression);
        }

        return null;
    }

    private static bool Element(ActionReader r, string kind, string name, out int index, out int number)
    {
        string expects = $"{name}(<{kind.ToUpperInvariant()} ID>,<Track ID>)";
        index = 0;
        number = 0;
        if (!r.Name.Contains('('))
        {
            r.Fail($"invalid {kind} ID '{r.Name}'. Expects {expects}");
            return false;
        }

        int comma = r.Inside.IndexOf(',');
        long at = Units.Atol(comma < 0 ? "" : r.Inside[..comma], out string rest);
        if (comma <= 0 || rest.Length > 0 || at < 0)
        {
            r.Fail($"Missing {kind} ID '{r.Name}'. Expects {expects}");
            return false;
        }

        index = (int)Math.Min(int.MaxValue, at);
        return Number(r, r.Inside[(comma + 1)..], expects, out number);
    }

    private static bool Number(ActionReader r, string text, string expects, out int number)
    {
        long value = Units.Atol(text, out string rest);
        number = (int)Math.Clamp(value, 0, MaxNumber(r));
        if (rest.Length > 0)
        {
            r.Fail($"expected {expects}, but got '{r.Name}'");
            return false;
        }

        if (value < 0 || value > MaxNumber(r))
        {
            r.Fail($"'{r.Name}' names no counter; the last is {MaxNumber(r)}, unless tune.stick-counters is raised");
            return false;
        }

        return true;
    }

    /// <summary>Parses a number or an expression. A missing argument counts as the number 0.</summary>
    private static bool Value(ActionReader r, out long value, out SampleExpression? expression)
    {
        expression = null;
        value = Units.Atol(r[0], out string rest);
        if (r.Ended)
        {
            return true;
        }

        if (rest.Length == 0)
        {
            r.At++;
            return true;
        }

        expression = r.PlacedExpression(r[0]);
        return expression is not null;
    }
}
