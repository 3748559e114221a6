using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Linux.Processes;
using Buoy.Shell.Cluster;
using Buoy.Shell.Status;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>
/// stonith_admin(8): manual fencing, the fencing history, and queries of fence devices. The devices themselves are
/// configured in the CIB.
/// </summary>
internal sealed class StonithAdmin(ShellServices services)
{
    private const string Name = "stonith_admin";
    private const int DefaultTimeoutSeconds = 120;

    private static readonly Dictionary<char, string> Short = new()
    {
        ['R'] = "register", ['D'] = "deregister", ['r'] = "register-level", ['d'] = "deregister-level", ['l'] = "list",
        ['L'] = "list-registered", ['I'] = "list-installed", ['s'] = "list-targets", ['M'] = "metadata",
            ['Q'] = "query",
        ['H'] = "history", ['h'] = "last", ['K'] = "validate", ['F'] = "fence", ['U'] = "unfence", ['B'] = "reboot",
        ['C'] = "confirm", ['c'] = "cleanup", ['b'] = "broadcast", ['a'] = "agent", ['o'] = "option",
            ['e'] = "env-option",
        ['T'] = "tag", ['v'] = "device", ['i'] = "index", ['t'] = "timeout", ['y'] = "delay", ['n'] = "as-node-id",
        ['$'] = "version", ['V'] = "verbose", ['q'] = "quiet", ['?'] = "help",
    };

    private static readonly string[] Valued =
    [
        "register", "deregister", "register-level", "deregister-level", "list", "list-targets", "query", "history",
            "last",
        "fence", "unfence", "reboot", "confirm", "agent", "option", "env-option", "tag", "device", "index", "timeout",
            "delay",
        "tolerance", "output-as", "output-to",
    ];

    private static readonly IReadOnlyList<string> Directories =
    [
        .. (Environment.GetEnvironmentVariable("BUOY_FENCE_AGENTS") ?? "").Split(':',
            StringSplitOptions.RemoveEmptyEntries),
        "/usr/sbin",
    ];

    public int Run(string[] args, TextReader input, TextWriter output, TextWriter error)
    {
        var o = new OptionReader(args, Short, "RDrdlsQHhFUBCaoeTvity", Valued, ["help-all"]);
        if (o.Problem is { } problem)
        {
            return ToolFrame.ReportUsageError(Name, problem, error);
        }

        if (o.Has("help") || o.Has("help-all"))
        {
            output.Write(Help);
            return 0;
        }

        foreach (string refused in (string[])["register", "deregister", "register-level", "deregister-level"])
        {
            if (o.Has(refused))
            {
                return ToolFrame.ReportUsageError(Name,
                    $"--{refused} is not supported: devices and levels are configured in the CIB (crm configure "
                    + "primitive NAME stonith:AGENT, crm configure fencing_topology)", error);
            }
        }

        bool xml = o.Value("output-as") == "xml";
        if (o.Value("output-as") is { } format && format is not "xml" and not "text")
        {
            return ToolFrame.ReportUsageError(
                Name, $"--output-as={format} is not supported, expected text or xml", error);
        }

        var reply = new StonithOutput(xml, $"{Name} {string.Join(' ', args)}");
        int status = Agents(o, reply) ?? Cluster(o, reply);
        reply.Write(status, output, error);
        return status;
    }

    /// <summary>
    /// Runs the commands that need no cluster and returns the exit status. Returns null for any other command.
    /// </summary>
    private static int? Agents(OptionReader o, StonithOutput reply)
    {
        if (o.Has("list-installed"))
        {
            reply.Items("installed fence devices", [.. Directories.Where(Directory.Exists)
                .SelectMany(f => Directory.EnumerateFiles(f, "fence_*")).Select(f => Path.GetFileName(f)!).Distinct()
                .Order(StringComparer.Ordinal)]);
            return 0;
        }

        if (!o.Has("metadata") && !o.Has("validate"))
        {
            return null;
        }

        if (o.Value("agent") is not { } agent)
        {
            string what = o.Has("metadata") ? "query" : "validate";
            reply.Error($"Please specify an agent to {what} using -a,--agent [value]");
            return ControlStatus.Usage;
        }

        if (o.Has("metadata"))
        {
            if (Call(agent, [("action", "metadata")]) is not { Status: 0 } meta)
            {
                reply.Error("Can't get fence agent meta-data: No such device");
                return ControlStatus.NoSuchObject;
            }

            reply.Text(meta.Output);
            return 0;
        }

        var options = o.Values("option").Select(p => p.Split('=', 2)).Where(p => p.Length == 2).Select(p =>
            (p[0], p[1]))
            .Concat(o.Values("env-option").Select(n => (n, Environment.GetEnvironmentVariable("OCF_RESKEY_"
                + n) ?? "")));
        var run = Call(agent, [("action", "validate-all"), .. options]);
        if (!o.Has("quiet"))
        {
            string how = run is { Status: 0 } ? "succeeded" : "failed";
            reply.Text($"Validation of {agent} {how}\n{run?.Output}{run?.Errors}");
        }

        if (run is null)
        {
            return ControlStatus.NoSuchObject;
        }

        return run.Status == 0 ? 0 : 1;
    }

    private int Cluster(OptionReader o, StonithOutput reply)
    {
        using ControlConnection connection = services.Connect();
        ControlResponse Ask(string command, params (string Name, string Value)[] arguments) =>
            connection.Request(command, null, arguments);

        try
        {
            if (o.Value("fence") is { } off)
            {
                return Fence(o, reply, off, "off", "fence", Ask);
            }

            if (o.Value("reboot") is { } reboot)
            {
                return Fence(o, reply, reboot, "reboot", "fence", Ask);
            }

            if (o.Value("unfence") is { } on)
            {
                return Fence(o, reply, on, "on", "unfence", Ask);
            }

            if (o.Value("confirm") is { } down)
            {
                Require(Ask(FencingCommand.Confirm, ("node", down), ("client", Client(o))));
                return 0;
            }

            if (o.Has("list-registered") || o.Has("list"))
            {
                string text = Require(o.Value("list") is { } target ? Ask(FencingCommand.Devices, ("node", target))
                    : Ask(FencingCommand.Devices)).Output;
                reply.Items("registered fence devices", text.Split('\n', StringSplitOptions.RemoveEmptyEntries));
                return 0;
            }

            if (o.Value("history") is { } node)
            {
                return History(o, reply, node, Ask);
            }

            if (o.Value("last") is { } last)
            {
                var newest = Reports(Ask).Where(r => r.Target == last && r.State == "success" && r.Action != "on")
                    .MaxBy(r => r.At);
                reply.Text(newest is null
                    ? $"Node {last} has never been fenced\n"
                    : $"Node {last} last fenced at: {Cib.CibDocument.CTime(Local(newest.At))}\n");
                return 0;
            }

            if (o.Value("query") is { } device)
            {
                if (Device(device, "status", connection) is not { } state)
                {
                    return ControlStatus.NoSuchObject;
                }

                if (state.Status is 0 or 2)
                {
                    return 0;
                }

                return 1;
            }

            if (o.Value("list-targets") is { } lister)
            {
                if (Device(lister, "list", connection) is not { Status: 0 } targets)
                {
                    reply.Error("Couldn't list targets: No data available");
                    return 1;
                }

                reply.Items("fence targets", targets.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries));
                return 0;
            }
        }
        catch (CibException e)
        {
            reply.Error(e.Status == ControlStatus.NotConnected
                ? "Could not connect to fencer: Transport endpoint is not connected"
                : e.Message);
            return e.Status;
        }

        reply.Error(Help);
        return ControlStatus.Usage;
    }

    private static string Client(OptionReader o)
    {
        if (o.Value("tag") is { } tag)
        {
            return $"{Name}.{tag}.{Environment.ProcessId}";
        }

        return $"{Name}.{Environment.ProcessId}";
    }

    private static ControlResponse Require(ControlResponse r)
    {
        if (r.Status != 0)
        {
            throw new CibException(r.Status, r.Error ?? "");
        }

        return r;
    }

    private static int Fence(
        OptionReader o, StonithOutput reply, string node, string action, string verb,
        Func<string, (string, string)[], ControlResponse> ask)
    {
        // Bare numbers are seconds.
        string Ms(string option, int otherwise) => (CibTime.Milliseconds(o.Value(option)) ?? otherwise * 1000L)
            .ToString(CultureInfo.InvariantCulture);
        string delay = o.Value("delay") == "-1" ? "-1" : Ms("delay", 0);
        var r = ask(FencingCommand.Fence, [("node", node), ("action", action), ("timeout", Ms("timeout",
            DefaultTimeoutSeconds)),
            ("delay", delay), ("tolerance", Ms("tolerance", 0)), ("client", Client(o))]);
        if (r.Status == 0)
        {
            return 0;
        }

        string why = r.Error ?? "";
        var (status, text) = ClassifyFailure(r);
        reply.Error($"{Name}: Couldn't {verb} {node}: {text}"
            + (why.Length > 0 && r.Status != ControlStatus.NotConnected ? $" ({why})" : ""));
        return status;
    }

    /// <summary>Returns the exit status and the error text for a failed fencing request.</summary>
    private static (int Status, string Text) ClassifyFailure(ControlResponse response)
    {
        if (response.Status == ControlStatus.NotConnected)
        {
            return (response.Status, "Transport endpoint is not connected");
        }

        return response.FenceFailure switch
        {
            FenceFailure.NoDevice => (ControlStatus.NoSuchObject, "No such device"),
            FenceFailure.Timeout => (ControlStatus.Timeout, "Timer expired"),
            _ => (1, "No data available"),
        };
    }

    private static List<FencingReport> Reports(Func<string, (string, string)[], ControlResponse> ask) =>
        JsonSerializer.Deserialize(Require(ask(FencingCommand.History, [])).Output,
            FencingJson.Default.ListFencingReport) ?? [];

    private static int History(
        OptionReader o, StonithOutput reply, string node, Func<string, (string, string)[], ControlResponse> ask)
    {
        bool all = node is "*" or "";
        if (o.Has("cleanup"))
        {
            reply.Text($"cleaning up fencing-history for node {(all ? "*" : node)}\n");
            Require(all ? ask(FencingCommand.Forget, []) : ask(FencingCommand.Forget, [("node", node)]));
            return 0;
        }

        var reports = Reports(ask).Where(r => all || r.Target == node).ToList();
        bool verbose = o.Has("verbose");
        if (!verbose)
        {
            reports = [.. reports.Where(r => r.State == "success").Take(1)];
        }

        if (o.Has("quiet"))
        {
            reports.ForEach(r => reply.Text($"{r.At}\n"));
            reply.Text("0 events found\n");
            return 0;
        }

        reply.Events(reports, verbose);
        return 0;
    }

    /// <summary>
    /// Runs a fence device's agent with the parameters from the CIB. Returns null if the device or its agent does not
    /// exist.
    /// </summary>
    private CommandResult? Device(string id, string action, ControlConnection connection)
    {
        var device = services.Source(connection).Query().Root.Descendants("primitive").FirstOrDefault(p =>
            p.Id == id && p.AgentClass == "stonith");
        if (device is null)
        {
            return null;
        }

        return Call(device.TypeAttribute!, [("action", action), .. device
            .Elements("instance_attributes").Elements("nvpair")
            .Select(p => (p.NameAttribute ?? "", p.ValueAttribute ?? ""))
            .Where(p => !p.Item1.StartsWith("pcmk_", StringComparison.Ordinal))]);
    }

    private static CommandResult? Call(string agent, (string Name, string Value)[] parameters)
    {
        string? path = agent.Contains('/') ? null : Directories.Select(f =>
            Path.Combine(f, agent)).FirstOrDefault(File.Exists);
        if (path is null)
        {
            return null;
        }

        string input = string.Concat(parameters.Select(a => $"{a.Name}={a.Value}\n"));
        return ShortCommand.Run(new ProcessStartInfo(path), Timeout.InfiniteTimeSpan, input);
    }

    private static DateTimeOffset Local(long seconds) => DateTimeOffset.FromUnixTimeSeconds(seconds).ToLocalTime();

    /// <summary>Collects the tool's output and writes it as text or as XML.</summary>
    private sealed class StonithOutput(bool xml, string request)
    {
        private readonly StringBuilder _text = new();
        private readonly List<XElement> _elements = [];
        private readonly List<string> _errors = [];

        public void Text(string text) => _text.Append(text);

        public void Error(string text) => _errors.Add(text);

        public void Items(string list, IReadOnlyCollection<string> names)
        {
            foreach (string name in names)
            {
                _text.Append(name).Append('\n');
            }

            _text.Append(CultureInfo.InvariantCulture,
                $"{names.Count} fence {(list == "fence targets" ? "target" : "device")}{Plural(names.Count)} found\n");
            _elements.Add(new XElement("list", new XAttribute("name", list), new XAttribute("count", names.Count),
                names.Select(n => new XElement("item", new XAttribute("name", "device"), n))));
        }

        public void Events(List<FencingReport> reports, bool verbose)
        {
            foreach (var r in reports)
            {
                string what = FencingText.Action(r);
                string state = r.State == "success" ? "successful" : r.State;
                string why = r.State == "failed" && r.Reason is { Length: > 0 } reason ? $" ({reason})" : "";
                string by = r.Delegate is null ? "" : $"delegate={r.Delegate}, ";
                string timeLabel = verbose ? "completed" : "last-successful";
                string at = r.State == "pending" ? "" : $", {timeLabel}='{FencingText.Stamp(r.At)}'";
                _text.Append($"{what} of {r.Target} {state}{why}: {by}client={r.Client}, origin={r.Origin}{at}\n");
            }

            _text.Append(CultureInfo.InvariantCulture,
                $"{reports.Count} event{Plural(reports.Count)} found\n");
            _elements.Add(new XElement("list", new XAttribute("name", "fencing history"), new XAttribute("count",
                reports.Count),
                reports.Select(FencingText.Event)));
        }

        public void Write(int status, TextWriter output, TextWriter error)
        {
            if (!xml)
            {
                output.Write(_text);
                _errors.ForEach(e => error.Write(e.TrimEnd('\n') + "\n"));
                return;
            }

            string message = status switch
            {
                0 => "OK",
                ControlStatus.NotConnected => "Not connected",
                ControlStatus.NoSuchObject => "No such object",
                ControlStatus.Timeout => "Timeout occurred",
                ControlStatus.Usage => "Incorrect usage",
                _ => "Error occurred",
            };
            var root = new XElement("pacemaker-result", new XAttribute("api-version", "2.25"),
                new XAttribute("request", request),
                _elements, new XElement("status", new XAttribute("code", status), new XAttribute("message", message),
                    _errors.Count == 0 ? null : new XElement("errors", _errors.Select(e => new XElement("error", e)))));
            output.Write(CibText.Format(root));
        }

        private static string Plural(int n) => n == 1 ? "" : "s";
    }

    private const string Help = """
        Usage: stonith_admin COMMAND [OPTION…]

        Fencing:
          -F, --fence=HOST         turn a node off        -B, --reboot=HOST    reboot it
          -U, --unfence=HOST       turn it on             -C, --confirm=HOST   it is down for certain: say so to the cluster
             with -t, --timeout=SECONDS (120)   -y, --delay=SECONDS   --tolerance=SECONDS   -T, --tag=TAG
        Queries:
          -L, --list-registered    devices of the cluster -l, --list=HOST      those that can fence a node
          -H, --history=NODE|'*'   last fencing; all of them with -V; -q only its time
             with -c, --cleanup    forgets them           -b, --broadcast      asks all nodes, as it always does
          -h, --last=NODE          when it was fenced last
          -Q, --query=DEVICE       does the device answer -s, --list-targets=DEVICE
          -I, --list-installed     agents of this machine -M, --metadata -a AGENT
          -K, --validate -a AGENT [-o NAME=VALUE …]
        Output: --output-as=text|xml

        Devices and levels are configured in the CIB: crm configure primitive NAME stonith:AGENT params …

        """;
}
