using System.Globalization;
using System.Text.Json;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Shell.Cluster;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>
/// attrd_updater(8): reads and sets transient attributes through the attribute manager. It supports dampening,
/// increments and private attributes.
/// </summary>
internal sealed class AttrdUpdater(ShellServices services)
{
    private const string Updater = "attrd_updater";

    private static readonly Dictionary<char, string> UpdaterShort = new()
    {
        ['n'] = "name", ['v'] = "update", ['U'] = "update", ['B'] = "update-both", ['Y'] = "update-delay",
            ['Q'] = "query",
        ['D'] = "delete", ['A'] = "all", ['N'] = "node", ['d'] = "delay", ['p'] = "private", ['q'] = "quiet",
        ['S'] = "lifetime", ['l'] = "lifetime", ['s'] = "set", ['R'] = "refresh", ['V'] = "verbose",
        ['P'] = "pattern",
    };

    public int Run(string[] args, TextReader input, TextWriter output, TextWriter error)
    {
        var o = new OptionReader(args, UpdaterShort, "nvUBNdSlsP", ["name", "update", "update-both", "node", "delay",
            "lifetime",
            "set", "output-as", "pattern"]);
        if (o.Problem is { } problem)
        {
            return ToolFrame.ReportUsageError(Updater, problem, error);
        }

        if (o.Value("output-as") is { } format && format is not "text" and not "xml")
        {
            return ToolFrame.ReportUsageError(
                Updater, $"--output-as={format} is not supported, expected text or xml", error);
        }

        string? pattern = o.Value("pattern");
        bool changes = o.Has("update") || o.Has("update-both") || o.Has("update-delay") || o.Has("delete");
        if (pattern is not null)
        {
            string? misuse = changes && !o.Has("name")
                ? PosixRegex.Problem(pattern)
                : "--pattern takes the place of --name, and only with -B, -D, -U or -Y";
            if (misuse is not null)
            {
                return ToolFrame.ReportUsageError(Updater, misuse, error);
            }
        }

        if (o.Value("name") is not { } name)
        {
            if (!o.Has("refresh") && pattern is null)
            {
                return ToolFrame.ReportUsageError(Updater, "Command requires --name argument", error);
            }

            name = "";
        }

        bool delayed = o.Has("update-both") || o.Has("update-delay");
        if (delayed && !o.Has("delay"))
        {
            error.Write($"Warning: '{(o.Has("update-both") ? 'B' : 'Y')}' command given without required --delay\n");
        }

        long? delay = null;
        if (o.Value("delay") is { } text)
        {
            delay = CibTime.Milliseconds(text);
            if (delay is null)
            {
                // Some of Pacemaker's own agents pass "-d -d 0", and Pacemaker sets their attributes all the same.
                error.Write($"Warning: --delay is '{text}', expected a time such as 5 or 5s; 0 is used\n");
                delay = 0;
            }
        }

        return ToolFrame.Run(Updater, services, error, (source, connection) =>
        {
            string? update = o.Value("update") ?? o.Value("update-both");
            if (update is null && !o.Has("delete") && !o.Has("refresh") && !o.Has("update-delay"))
            {
                return Query(source, connection, o, name, output, error);
            }

            if (!source.IsLive)
            {
                (pattern is null ? [name] : NamesInFile(source, pattern))
                    .ForEach(each => UpdateFile(source, connection, o, each, update));
                return 0;
            }

            if (o.Has("refresh"))
            {
                connection.Call(AttributeCommand.Refresh);
                return 0;
            }

            List<(string, string)> arguments = [("name", name)];
            void Add(string key, string? value)
            {
                if (value is not null)
                {
                    arguments.Add((key, value));
                }
            }

            Add("value", o.Has("delete") ? null : update);
            Add("pattern", pattern);
            Add("node", o.Value("node"));
            Add("set", o.Value("set"));
            Add("private", o.Has("private") ? "1" : null);
            Add("keep", o.Has("update-delay") ? "1" : null);
            // With --update alone, the dampening delay applies only to a new attribute.
            Add(delayed ? "delay" : "first-delay", delay?.ToString(CultureInfo.InvariantCulture));
            connection.Call(AttributeCommand.Update, null, [.. arguments]);
            return 0;
        });
    }

    /// <summary>Prints the attribute's value on this node, on the named node, or on all nodes.</summary>
    private static int Query(
        ICibSource source, ControlConnection connection, OptionReader o, string name, TextWriter output,
            TextWriter error)
    {
        List<AttributeValue>? values;
        try
        {
            if (source.IsLive)
            {
                string json = connection.Call(AttributeCommand.Query, null, ("name", name));
                values = JsonSerializer.Deserialize(json, AttributeJson.Default.ListAttributeValue);
            }
            else
            {
                values = [];
                foreach (var n in source.Query().Nodes())
                {
                    if (CibEdits.NodeAttribute(source.Query(), n.Uname, name, transient: true) is { } value)
                    {
                        values.Add(new AttributeValue(n.Uname, value));
                    }
                }
            }
        }
        catch (CibException e) when (e.Status == ControlStatus.NoSuchObject)
        {
            values = null;
        }

        if (values is null || (values.Count == 0 && !source.IsLive))
        {
            error.Write($"{Updater}: the attribute {name} is not set\n");
            return ControlStatus.NoSuchObject;
        }

        if (!o.Has("all"))
        {
            string node = o.Value("node") ?? ToolFrame.ThisNode(source, connection);
            values = [values.Find(v => v.Host == node) ?? new AttributeValue(node, "")];
        }
        else if (values.Count == 0)
        {
            values = [new AttributeValue(ToolFrame.ThisNode(source, connection), "")];
        }

        if (o.Value("output-as") == "xml")
        {
            output.Write(CibText.Format(new XElement("pacemaker-result", new XAttribute("api-version", "2.25"),
                new XAttribute("request", $"{Updater} -n {name} -Q --output-as=xml"),
                values.Select(v => new XElement("attribute", new XAttribute("name", name), new XAttribute("value",
                    v.Value),
                    new XAttribute("host", v.Host))),
                new XElement("status", new XAttribute("code", 0), new XAttribute("message", "OK")))));
            return 0;
        }

        foreach (var v in values)
        {
            output.Write(o.Has("quiet") ? $"{v.Value}\n" : $"name=\"{name}\" host=\"{v.Host}\" value=\"{v.Value}\"\n");
        }

        return 0;
    }

    private static List<string> NamesInFile(ICibSource source, string pattern) =>
    [
        .. source.Query().Root.Descendants("transient_attributes").Descendants("nvpair").Attributes("name")
            .Select(static a => a.Value).Distinct().Where(name => PosixRegex.Match(pattern, [name]) is [not null]),
    ];

    /// <summary>Updates the attribute in a CIB file at once, because no daemon is there to apply dampening.</summary>
    private static void UpdateFile(ICibSource source, ControlConnection connection, OptionReader o, string name,
        string? update)
    {
        if (o.Has("private") || o.Has("refresh") || o.Has("update-delay"))
        {
            return;
        }

        string node = o.Value("node") ?? ToolFrame.ThisNode(source, connection);
        if (update is "value++" || (update?.StartsWith("value+=", StringComparison.Ordinal) ?? false))
        {
            _ = long.TryParse(CibEdits.NodeAttribute(source.Query(), node, name, transient: true), out long n);
            _ = long.TryParse(update.Length > 7 ? update[7..] : "1", out long more);
            update = (n + more).ToString(CultureInfo.InvariantCulture);
        }

        new CibEdits(source, Updater).SetTransient(node, name, o.Has("delete") ? null : update);
    }
}
