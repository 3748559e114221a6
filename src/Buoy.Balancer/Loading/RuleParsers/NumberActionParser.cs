using System.Globalization;
using Buoy.Balancer.Rules;
using Buoy.Balancer.Rules.Actions;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary>Actions whose argument is a number, a time, or an expression that gives one (manual of 3.2, 4.4).</summary>
internal static class NumberActionParser
{
    public static RuleAction? Pause(ActionReader r) => Time(r) is { } time ? new PauseAction(time) : null;

    public static RuleAction? ClientTimeout(ActionReader r)
    {
        if (!r.Section.HasFrontend)
        {
            return r.Fail($"proxy '{r.Section.Name}' has no frontend capability");
        }

        return Set(Time(r), static (run, ms) =>
        {
            if (ms > 0)
            {
                run.Stream.ClientTimeout = (int)ms;
            }
        });
    }

    public static RuleAction? Retries(ActionReader r)
    {
        if (r.Section.Proxy is not { HasBackend: true })
        {
            return r.Fail("is for a backend or listen section");
        }

        return Set(Number(r, 100), static (run, n) => run.Stream.Retries = (run.Scope.CurrentProxy, (int)n));
    }

    public static RuleAction? Mark(ActionReader r) =>
        Set(Number(r, uint.MaxValue), static (run, n) => run.Mark = n, marks: true);

    public static RuleAction? Tos(ActionReader r) =>
        Set(Number(r, byte.MaxValue), static (run, n) => run.Tos = n, marks: true);

    public static RuleAction? ServerMark(ActionReader r) =>
        Set(Number(r, uint.MaxValue), static (run, n) => run.Stream.ServerMark = (uint)n, marks: true);

    public static RuleAction? ServerTos(ActionReader r) =>
        Set(Number(r, byte.MaxValue), static (run, n) => run.Stream.ServerTos = (byte)n, marks: true);

    public static RuleAction? ShortReset(ActionReader r)
    {
        if (r.Arguments() is [_, var text] && byte.TryParse(text, out byte hops) && hops > 0)
        {
            return new ResetTtlAction(hops);
        }

        return r.Fail("'rst-ttl' expects a number from 1 to 255");
    }

    /// <summary>
    /// Parses a decimal number, a hexadecimal number with the prefix 0x, or an expression. Returns null on an error.
    /// </summary>
    public static RuleNumber? Number(ActionReader r, long max)
    {
        bool hex = r[0].StartsWith("0x", StringComparison.OrdinalIgnoreCase);
        var digits = r[0].AsSpan(hex ? 2 : 0);
        var style = hex ? NumberStyles.HexNumber : NumberStyles.None;
        bool good = ulong.TryParse(digits, style, CultureInfo.InvariantCulture, out ulong value) && value <= (ulong)max;
        return Take(r, good ? (long)value : null, max, $"a number from 0 to {max}");
    }

    private static RuleNumber? Time(ActionReader r) => Take(
        r, r.Ended ? null : r.Section.Context.Duration(r[0], out _), int.MaxValue, "a time");

    private static RuleNumber? Take(ActionReader r, long? value, long max, string what)
    {
        if (!r.Ended && r[0] is [>= 'a' and <= 'z', ..])
        {
            if (r.PlacedExpression() is not { } expression)
            {
                return null;
            }

            return new RuleNumber(0, expression, max);
        }

        if (value is null)
        {
            r.Fail($"expects {what} or an expression but got '{r[0]}'");
            return null;
        }

        r.At++;
        return new RuleNumber(value.Value, null, max);
    }

    private static SetNumberAction? Set(RuleNumber? number, Action<RuleRun, long> set, bool marks = false)
    {
        if (number is null)
        {
            return null;
        }

        return new SetNumberAction(number, set) { MarksPackets = marks };
    }
}
