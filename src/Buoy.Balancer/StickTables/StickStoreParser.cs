using Buoy.Balancer.Language;

namespace Buoy.Balancer.StickTables;

/// <summary>
/// Parses the list of data types after <c>store</c>. Some of the names have arguments in parentheses.
/// </summary>
internal static class StickStoreParser
{
    private static readonly (StickData Array, StickData[] Single, string Text)[] Exclusive =
    [
        (StickData.Gpc, [StickData.Gpc0, StickData.Gpc1],
            "the array gpc already has gpc0 and gpc1. Store either the array or those"),
        (StickData.GpcRate, [StickData.Gpc0Rate, StickData.Gpc1Rate],
            "the array gpc_rate already has gpc0_rate and gpc1_rate. Store either the array or those"),
        (StickData.Gpt, [StickData.Gpt0],
            "the array gpt already has gpt0. Store only one of them"),
    ];

    /// <summary>
    /// Adds the list's data types to <paramref name="stores"/>. Returns the error message, or null if the list is
    /// valid.
    /// </summary>
    public static string? Parse(ParseContext context, string list, List<StickStore> stores)
    {
        for (int at = 0; at < list.Length;)
        {
            int end = at;
            while (end < list.Length && list[end] is not (',' or '('))
            {
                end++;
            }

            string name = list[at..end];
            string? arguments = null;
            if (end < list.Length && list[end] == '(')
            {
                int close = list.IndexOf(')', end);
                if (close < 0)
                {
                    return $"the argument of '{name}' has no ) at its end.";
                }

                arguments = list[(end + 1)..close];
                int comma = list.IndexOf(',', close);
                end = comma >= 0 ? comma : list.Length;
                if (end > close + 1)
                {
                    context.WarningTight(
                        $"stick-table: '{list[(close + 1)..end]}' after store option '{name}' is ignored.");
                }
            }

            at = end + 1;
            if (One(context, name, arguments, stores) is { } error)
            {
                return error;
            }
        }

        foreach (var (array, single, text) in Exclusive)
        {
            if (stores.Exists(s => s.Type == array) && stores.Exists(s => single.Contains(s.Type)))
            {
                return $"simultaneous usage of {text}.";
            }
        }

        return null;
    }

    private static string? One(ParseContext context, string name, string? arguments, List<StickStore> stores)
    {
        if (StickDataTypes.Find(name) is not { } type)
        {
            return $"unknown store option '{name}'.";
        }

        string[] given = arguments?.Split(',') ?? [];
        int sizeArguments = type.IsArray() ? 1 : 0;
        int periodArguments = type.IsRate() ? 1 : 0;
        int wanted = sizeArguments + periodArguments;
        if (wanted == 0 && arguments is not null)
        {
            return $"unexpected argument to store option '{name}'.";
        }

        if (given.Length < wanted)
        {
            return $"missing argument to store option '{name}'.";
        }

        if (given.Length > wanted)
        {
            context.WarningTight($"stick-table: '{given[wanted]}' in store option '{name}' is ignored.");
        }

        int count = type.IsArray() ? context.Number(given[0]) : 1;
        if (count is < 1 or > StickDataTypes.MaxArray)
        {
            return $"the array '{name}' must have 1 to {StickDataTypes.MaxArray} elements.";
        }

        int period = 0;
        if (type.IsRate() && context.Time(given[wanted - 1], out period, out _) != Units.TimeError.None)
        {
            return $"error when processing store option '{name}'.";
        }

        if (stores.Exists(s => s.Type == type))
        {
            context.WarningTight($"stick-table: store option '{name}' already enabled, ignored.");
            return null;
        }

        stores.Add(new StickStore(type, count, period));
        return null;
    }
}
