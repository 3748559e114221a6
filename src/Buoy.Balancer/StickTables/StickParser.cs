using Buoy.Balancer.Language;

namespace Buoy.Balancer.StickTables;

/// <summary>Parses <c>stick-table …</c> (configuration manual 4.2).</summary>
internal static class StickParser
{
    private const int DefaultLength = 32;

    /// <summary>
    /// Parses the arguments from index <paramref name="first"/> on. <paramref name="line"/> is the name of the line in
    /// error messages.
    /// </summary>
    public static StickTableConfig? Parse(ParseContext context, int first, string line)
    {
        string? peers = null, copy = null;
        int keySize = DefaultLength, factor = 1;
        StickKeyType? type = null;
        int length = 0, size = 0, expire = 0;
        bool noPurge = false, address = false, onlyReceives = false;
        var stores = new List<StickStore>();
        for (int i = first; i < context.Words.Count; i++)
        {
            string word = context[i];
            string value = context[i + 1];
            switch (word)
            {
                case "type":
                    type = value switch
                    {
                        "ip" or "ipv4" => StickKeyType.Ip,
                        "ipv6" => StickKeyType.Ipv6, "integer" => StickKeyType.Integer,
                        "string" => StickKeyType.String, "binary" => StickKeyType.Binary, _ => null,
                    };
                    bool sized = type is StickKeyType.String or StickKeyType.Binary;
                    length = sized ? DefaultLength : 0;
                    if (sized && context[i + 2] == "len")
                    {
                        length = context.StrictNumber(context[i + 3]);
                        keySize = length + 1;
                        if (length <= 0)
                        {
                            value = context[i + 3];
                            type = null;
                        }

                        i += 2;
                    }

                    if (type is null)
                    {
                        return Fail(context, $"unknown type '{value}'.");
                    }

                    i++;
                    break;
                case "size" or "expire" or "peers" or "write-to" or "brates-factor" when value.Length == 0:
                    return Fail(context, $"missing argument after '{word}'.");
                case "size":
                    if (!Size(value, out size, out char wrong))
                    {
                        return Fail(context, $"unexpected character '{wrong}' in argument of 'size'.");
                    }

                    i++;
                    break;
                case "expire":
                    switch (context.Time(value, out expire, out string bad))
                    {
                        case Units.TimeError.None:
                            break;
                        case Units.TimeError.Overflow:
                            context.AlertTight($"{line}: timer overflow in argument <{value}> to <expire>, "
                                + "maximum value is 2147483647 ms (~24.8 days).");
                            return null;
                        case Units.TimeError.Underflow:
                            context.AlertTight($"{line}: timer underflow in argument <{value}> to <expire>, "
                                + "minimum non-null value is 1 ms.");
                            return null;
                        case Units.TimeError.Unexpected:
                        default:
                            return Fail(context, $"unexpected character '{bad}' in argument of 'expire'.");
                    }

                    i++;
                    break;
                case "nopurge":
                    noPurge = true;
                    break;
                case "store":
                    if (StickStoreParser.Parse(context, value, stores) is { } error)
                    {
                        return Fail(context, error);
                    }

                    i++;
                    break;
                case "srvkey":
                    if (value is not ("name" or "addr"))
                    {
                        context.Alert($"{line} : unknown server key type '{value}'.");
                        return null;
                    }

                    address = value == "addr";
                    i++;
                    break;
                case "peers":
                    peers = value;
                    i++;
                    break;
                case "brates-factor":
                    if (!Size(context[++i], out factor, out _) || factor is < 1 or > 1024)
                    {
                        return Fail(context, $"'brates-factor' expects 1 to 1024 but got '{value}'.");
                    }

                    break;
                case "recv-only":
                    onlyReceives = true;
                    break;
                case "write-to":
                    copy = context[++i];
                    break;
                default:
                    return Fail(context, $"unknown argument '{word}'.");
            }
        }

        if (size == 0)
        {
            return Fail(context, "missing size.");
        }

        if (type is null)
        {
            return Fail(context, "missing type.");
        }

        return new StickTableConfig(
                type.Value, length, size, expire, noPurge, [.. stores.OrderBy(s => s.Type)], address)
            {
                Peers = peers, KeySize = keySize, ByteRateFactor = factor, OnlyReceives = onlyReceives,
                CopyName = copy, Place = context.Place,
            };

        StickTableConfig? Fail(ParseContext at, string text)
        {
            at.Alert($"{line}: {text}");
            return null;
        }
    }

    /// <summary>Checks the targets of <c>write-to</c>, once all tables are known.</summary>
    public static void Finish(
        ParseContext context, IEnumerable<StickTableConfig> tables, Func<string, StickTableConfig?> find)
    {
        foreach (var table in tables.Where(static t => t.CopyName is not null))
        {
            if (CopyError(table, find(table.CopyName!)) is { } error)
            {
                context.AlertAt(table.Place, $"'write-to' : the table '{table.CopyName}' {error}.");
            }
        }
    }

    private static string? CopyError(StickTableConfig table, StickTableConfig? target)
    {
        if (target is null)
        {
            return "does not exist";
        }

        if (target.CopyName is not null && !ReferenceEquals(target, table))
        {
            return "has a 'write-to' itself";
        }

        return (target.Type, target.Length) != (table.Type, table.Length) ? "has another type or length" : null;
    }

    /// <summary>Parses a number with an optional k, m or g for powers of 1024. It must fit into 32 bits.</summary>
    private static bool Size(string text, out int size, out char wrong)
    {
        long number = Units.Size(text, out string rest);
        _ = Units.Atol(text, out string unit);
        wrong = unit.Length > 0 ? unit[0] : '\0';
        bool fits = rest.Length == 0 && number <= uint.MaxValue;
        size = fits ? (int)Math.Min(int.MaxValue, number) : 0;
        return fits;
    }
}
