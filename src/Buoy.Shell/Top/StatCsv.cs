using System.Text;
using Buoy.Service.Verdicts;

namespace Buoy.Shell.Top;

/// <summary>Reads the CSV of the runtime API's <c>show stat</c>.</summary>
public static class StatCsv
{
    /// <summary>Returns the rows of frontends, servers and backends.</summary>
    public static IReadOnlyList<ServerRow> Rows(string csv)
    {
        string[] lines = csv.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        if (lines.Length == 0)
        {
            return [];
        }

        var columns = lines[0].TrimStart('#', ' ').Split(',').Index().DistinctBy(static c => c.Item)
            .ToDictionary(static c => c.Item, static c => c.Index);
        return [.. lines.Skip(1).Select(line => Row(Fields(line), columns)).Where(static row => row.Name != "")];
    }

    private static ServerRow Row(List<string> fields, Dictionary<string, int> columns)
    {
        string[] check = [Text("check_desc"), Text("last_chk")];
        return new(Text("pxname"), Text("svname"), Text("status"), (int)(Number("scur") ?? 0), Text("check_status"))
        {
            Rate = (int)(Number("rate") ?? 0),
            Weight = (int)(Number("weight") ?? 0),
            Address = Text("addr"),
            Tracked = Text("tracked"),
            IsServer = Text("svname") is not ("FRONTEND" or "BACKEND") && Text("type") != "3",
            CheckText = string.Join(": ", check.Where(static part => part != "")),
            Requests = Number(Number("hrsp_5xx") is null ? "stot" : "req_tot") ?? 0,
            Http5xx = Number("hrsp_5xx"),
            Http4xx = Number("hrsp_4xx") ?? 0,
            IsBackup = Number("bck") > 0,
            ServerErrors = (Number("econ") ?? 0) + (Number("eresp") ?? 0),
        };

        string Text(string name)
        {
            if (columns.TryGetValue(name, out int i) && i < fields.Count)
            {
                return fields[i];
            }

            return "";
        }

        long? Number(string name) => long.TryParse(Text(name), out long number) ? number : null;
    }

    /// <summary>Splits a CSV line into fields. The text of a check's result is quoted if it contains a comma.</summary>
    private static List<string> Fields(string line)
    {
        if (!line.Contains('"'))
        {
            return [.. line.Split(',')];
        }

        var fields = new List<string>();
        var field = new StringBuilder();
        bool isQuoted = false;
        for (int i = 0; i < line.Length; i++)
        {
            if (isQuoted && line.AsSpan(i).StartsWith("\"\""))
            {
                field.Append(line[i++]);
            }
            else if (line[i] == '"')
            {
                isQuoted = !isQuoted;
            }
            else if (line[i] == ',' && !isQuoted)
            {
                fields.Add(field.ToString());
                field.Clear();
            }
            else
            {
                field.Append(line[i]);
            }
        }

        return [.. fields, field.ToString()];
    }
}
