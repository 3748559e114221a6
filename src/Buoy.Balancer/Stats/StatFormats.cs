using System.Buffers;
using System.Text;

namespace Buoy.Balancer.Stats;

/// <summary>Prints rows as CSV, typed lines or JSON (management manual 9.1, 9.2; <c>show schema json</c>).</summary>
public static class StatFormats
{
    private static readonly SearchValues<char> NeedsQuotes = SearchValues.Create(",\"\n");

    private static string CsvHeader => field ??= "# " + string.Concat(
        StatFields.All.Select(static (f, i) => $"{(i == StatFields.FirstOfModules ? "-," : "")}{f.Name},")) + "\n";

    /// <summary>By column: the text that is the same in each row but a backend's, up to the value.</summary>
    private static string[] JsonHeads => field ??= Heads(static (f, i) => JsonHead(i, f.Name, f.Tags, f.Type));

    private static string[] BackendJsonHeads =>
        field ??= Heads(static (f, i) => JsonHead(i, f.Name, f.BackendTags, f.Type));

    private static string[] TypedHeads => field ??= Heads(static (f, i) => $"{i}.{f.Name}.1:{f.Tags}:{f.Type}:");

    private static string[] BackendTypedHeads =>
        field ??= Heads(static (f, i) => $"{i}.{f.Name}.1:{f.BackendTags}:{f.Type}:");

    internal static Listing Csv(IEnumerable<StatRow> rows) => Listing.Of(CsvHeader, rows, AppendCsv);

    /// <summary>One line for each column that has a value.</summary>
    internal static Listing Typed(IEnumerable<StatRow> rows, bool description = false) =>
        Listing.Of("", rows, (s, r) => AppendTyped(s, r, description));

    /// <summary>An array with one array of columns for each row.</summary>
    internal static Listing Json(IEnumerable<StatRow> rows, string lineEnd = "") =>
        Listing.Of("[", rows.Index(), static (s, r) => AppendJson(s.Append(r.Index == 0 ? "" : ","), r.Item),
            "]" + lineEnd);

    /// <summary>The part of a JSON object that statistics and process information share.</summary>
    public static void JsonField(StringBuilder s, int position, string name, string tags, string type, string value)
    {
        s.Append(JsonHead(position, name, tags, type));
        if (type == "str")
        {
            JsonString(s, value);
        }
        else
        {
            s.Append(value);
        }

        s.Append('}');
    }

    /// <summary>Most counters have one digit, for which the general formatter takes several times as long.</summary>
    internal static StringBuilder AppendCount(this StringBuilder s, long number) =>
        number is >= 0 and <= 9 ? s.Append((char)('0' + number)) : s.Append(number);

    private static string[] Heads(Func<StatField, int, string> head) => [.. StatFields.All.Select(head)];

    private static string JsonHead(int position, string name, string tags, string type) =>
        $"\"field\":{{\"pos\":{position},\"name\":\"{name}\"}},\"processNum\":1,"
        + $"\"tags\":{{\"origin\":\"{Origin(tags[0])}\",\"nature\":\"{Nature(tags[1])}\","
        + $"\"scope\":\"{Scope(tags[2])}\"}},\"value\":{{\"type\":\"{type}\",\"value\":";

    private static void AppendCsv(StringBuilder s, StatRow r)
    {
        for (int i = 0; i < StatFields.Count; i++)
        {
            if (i == StatFields.FirstOfModules)
            {
                s.Append("-,");
            }

            if (r.NumberAt(i) is { } number)
            {
                s.AppendCount(number);
            }
            else if (r[i] is { } text)
            {
                s.Append(text.ContainsAny(NeedsQuotes) ? $"\"{text.Replace("\"", "\"\"")}\"" : text);
            }

            s.Append(',');
        }

        s.Append('\n');
    }

    private static void AppendTyped(StringBuilder s, StatRow r, bool description)
    {
        char type = r.Type switch
        {
            StatObject.Frontend => 'F',
            StatObject.Backend => 'B',
            StatObject.Listener => 'L',
            _ => 'S',
        };
        string owner = $"{type}.{r.Proxy.Id}.{r.Id}.";
        string[] heads = r.Type == StatObject.Backend ? BackendTypedHeads : TypedHeads;
        for (int i = 0; i < heads.Length; i++)
        {
            if (!r.Has(i))
            {
                continue;
            }

            r.AppendTo(s.Append(owner).Append(heads[i]), i);
            if (description)
            {
                s.Append(":\"").Append(StatDescriptions.Stat(StatFields.All[i].Name)).Append('"');
            }

            s.Append('\n');
        }
    }

    private static void AppendJson(StringBuilder s, StatRow r)
    {
        string owner = $"{{\"objType\":\"{r.Type}\",\"proxyId\":{r.Proxy.Id},\"id\":{r.Id},";
        string[] heads = r.Type == StatObject.Backend ? BackendJsonHeads : JsonHeads;
        char separator = '[';
        for (int i = 0; i < heads.Length; i++)
        {
            if (!r.Has(i))
            {
                continue;
            }

            s.Append(separator).Append(owner).Append(heads[i]);
            separator = ',';
            if (r.NumberAt(i) is { } number)
            {
                s.Append(number);
            }
            else
            {
                JsonString(s, r[i]!);
            }

            s.Append("}}");
        }

        s.Append(']');
    }

    /// <summary>A JSON string with its quotes.</summary>
    public static void JsonString(StringBuilder s, string value)
    {
        s.Append('"');
        foreach (char c in value)
        {
            _ = c switch
            {
                '"' => s.Append("\\\""),
                '\\' => s.Append("\\\\"),
                < ' ' => s.Append(FormattableString.Invariant($"\\u{(int)c:x4}")),
                _ => s.Append(c),
            };
        }

        s.Append('"');
    }

    private static string Origin(char c) =>
        c switch { 'M' => "Metric", 'S' => "Status", 'K' => "Key", 'C' => "Config", _ => "Product" };

    private static string Nature(char c) => c switch
    {
        'A' => "Age",
        'a' => "Avg",
        'C' => "Counter",
        'D' => "Duration",
        'G' => "Gauge",
        'L' => "Limit",
        'M' => "Max",
        'm' => "Min",
        'N' => "Name",
        'R' => "Rate",
        'T' => "Time",
        _ => "Output",
    };

    private static string Scope(char c) =>
        c switch { 'P' => "Process", 'C' => "Cluster", 's' => "System", _ => "Service" };
}
