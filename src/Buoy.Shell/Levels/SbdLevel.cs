using System.Globalization;
using Buoy.Cib;
using Buoy.Shell.Agents;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Levels;

/// <summary>crm sbd: fencing by watchdog. The daemon feeds the watchdog itself; it reads no shared disk.</summary>
internal sealed class SbdLevel(Crm crm) : Level(crm)
{
    private const string Device = "SBD_WATCHDOG_DEV", Timeout = "SBD_WATCHDOG_TIMEOUT",
        Wait = "stonith-watchdog-timeout";
    private const string DefaultSeconds = "5";

    public override string Name => "sbd";

    public override IReadOnlyList<string> Commands { get; } = ["status", "configure", "purge", "device"];

    private string Path => Crm.Services.SbdFile;

    public override bool Run(string command, IReadOnlyList<string> a) => (command, a) switch
    {
        ("status", []) => Status(),
        ("configure", ["show"]) => ShowFile() && ShowProperties(),
        ("configure", ["show", "sysconfig"]) => ShowFile(),
        ("configure", ["show", "property"]) => ShowProperties(),
        ("configure", [] or ["show", ..]) =>
            Refuse(command, "expected show [sysconfig|property], watchdog-device=PATH or watchdog-timeout=SECONDS"),
        ("configure", _) => Configure(a),
        ("purge", []) => Purge(),
        ("device", _) => Refuse(command, "not supported: Buoy reads no shared disk; two nodes take a fence device, or "
            + "a witness (crm help cluster witness)"),
        _ => Refuse(command, $"expected no arguments, found '{a[0]}'"),
    };

    /// <summary>
    /// Prints a warning for each problem that prevents fencing by watchdog. Returns true if there is none.
    /// </summary>
    public bool Check()
    {
        List<string> problems = [.. Problems(Crm.Source.Query(), Read())];
        problems.ForEach(Crm.Messages.Warning);
        if (problems.Count == 0)
        {
            Crm.Messages.Info("this node and the cluster's options are ready for fencing by watchdog");
        }

        return problems.Count == 0;
    }

    private IEnumerable<string> Problems(CibDocument cib, List<string> file)
    {
        if (Value(file, "SBD_DEVICE") is { } disk)
        {
            yield return $"SBD_DEVICE={disk} has no effect: Buoy reads no shared disk";
        }

        foreach (string problem in SbdDisks.Problems(cib.Root))
        {
            yield return problem;
        }

        if (Value(file, Device) is not { } device)
        {
            yield return $"{Path} names no watchdog: crm sbd configure watchdog-device=/dev/watchdog";
        }
        else if (!File.Exists(device))
        {
            yield return $"{device} does not exist: the cluster will not start on this node once {Wait} is set";
        }
        else if (!CibBoolean.IsTrue(cib.Property("have-watchdog") ?? ""))
        {
            yield return "the cluster runs without watchdogs: restart it on each node after crm sbd configure";
        }

        if (TimeoutProblem(cib, file) is { } slow)
        {
            yield return slow;
        }

        if (cib.Property(Wait) is not { } wait || CibTime.Milliseconds(wait) == 0)
        {
            yield return $"{Wait} is not set, so the cluster does not rely on a watchdog: set it once every node has "
                + $"one";
        }

        if (!ClusterProperties.Fences(cib.Root))
        {
            yield return "fencing is off (stonith-enabled)";
        }

        if (cib.Nodes().Count() < 3 || cib.Property("no-quorum-policy") == "ignore")
        {
            yield return "a watchdog resets only a node without quorum: that takes three nodes, and a no-quorum-policy "
                + "other than ignore";
        }
    }

    private static string? TimeoutProblem(CibDocument cib, List<string> file)
    {
        if (Seconds(Value(file, Timeout) ?? DefaultSeconds) is not { } own)
        {
            return $"{Timeout} is '{Value(file, Timeout)}', expected seconds";
        }

        var waitMs = CibTime.Milliseconds(cib.Property(Wait));
        if (waitMs > 0 && waitMs <= own * 1000L)
        {
            return $"a watchdog of {own} s keeps this node from starting: set {Wait} above that first";
        }

        return null;
    }

    private bool Status()
    {
        List<string> file = Read();
        if (Value(file, Device) is { } device)
        {
            Crm.Output.Write($"Diskless SBD: {device}, {Value(file, Timeout) ?? DefaultSeconds} s\n");
        }
        else
        {
            Crm.Output.Write("SBD is not configured\n");
        }

        ShowProperties();
        Check();
        return true;
    }

    private bool ShowFile()
    {
        Crm.Output.Write(string.Concat(
            Read().Where(l => l.StartsWith("SBD_", StringComparison.Ordinal)).Select(l => l + "\n")));
        return true;
    }

    private bool ShowProperties()
    {
        CibDocument cib = Crm.Source.Query();
        foreach (ClusterOption o in ClusterOptions.All.Where(
            o => o.Name is "have-watchdog" or "stonith-enabled" or Wait))
        {
            Crm.Output.Write($"{o.Name}={cib.Property(o.Name) ?? o.Default}\n");
        }

        return true;
    }

    private bool Configure(IReadOnlyList<string> words)
    {
        List<string> file = Read();
        foreach (string word in words)
        {
            switch (word.Split('='))
            {
                case ["watchdog-device", ['/', ..] device] when File.Exists(device):
                    Set(file, Device, device);
                    break;
                case ["watchdog-timeout", var seconds] when Seconds(seconds) is not null:
                    Set(file, Timeout, seconds);
                    break;
                default:
                    return Refuse("configure", $"found '{word}', expected watchdog-device=PATH of a device that "
                        + "exists, or watchdog-timeout=SECONDS");
            }
        }

        if (TimeoutProblem(Crm.Source.Query(), file) is { } slow)
        {
            return Refuse("configure", slow);
        }

        return Write(file);
    }

    private bool Purge()
    {
        // The cluster must stop relying on the watchdog before the watchdog is removed.
        var edits = new CibEdits(Crm.Source, "crm_attribute");
        foreach (string name in ClusterProperties.Names(Wait))
        {
            edits.SetProperty(name, null);
        }

        Crm.Messages.Warning(
            "the cluster counts on no watchdog from now on: only a fence device can fence a lost node");
        List<string> file = Read();
        return file.RemoveAll(l => Sets(l, Device)) == 0 || Write(file);
    }

    private List<string> Read()
    {
        if (!File.Exists(Path))
        {
            return [];
        }

        return [.. SettingsFile.Read(Path).TrimEnd('\n').Split('\n')];
    }

    private bool Write(List<string> file)
    {
        SettingsFile.Write(Path, string.Concat(file.Select(l => l + "\n")));
        Crm.Messages.Info($"{Path} counts after crm cluster restart; do the same on the other nodes");
        return true;
    }

    private static int? Seconds(string text)
    {
        if (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int n) && n > 0)
        {
            return n;
        }

        return null;
    }

    private static bool Sets(string line, string name) => line.Split('=') is [var key, _, ..] && key.Trim() == name;

    private static string? Value(List<string> file, string name)
    {
        if (file.FindLast(l => Sets(l, name))?.Split('=', 2)[1].Trim().Trim('"', '\'') is not { Length: > 0 } v)
        {
            return null;
        }

        return v;
    }

    private static void Set(List<string> file, string name, string value)
    {
        int at = file.FindIndex(l => Sets(l, name));
        file.RemoveAll(l => Sets(l, name));
        file.Insert(at < 0 ? file.Count : at, $"{name}={value}");
    }
}
