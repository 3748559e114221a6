using Buoy.Cib;
using Buoy.Linux.Processes;
using Buoy.Shell.Cluster;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Levels;

/// <summary>
/// This node's corosync.conf. A value is addressed by the path of its sections, such as <c>totem.token</c> or
/// <c>nodelist.node.ring0_addr</c>.
/// </summary>
internal sealed class CorosyncFile(Crm crm)
{
    private const int LogLines = 50;

    public string Path { get; } = crm.Services.Variable("COROSYNC_MAIN_CONFIG_FILE") ?? "/etc/corosync/corosync.conf";

    public string HowToSpread => $"copy {Path} to the other nodes, then run: crm corosync reload";

    public CorosyncText Read() => new(SettingsFile.Read(Path));

    /// <summary>Writes the file, or throws if the daemon would not start with this content.</summary>
    public void Write(CorosyncText text)
    {
        if (crm.Services.CheckCorosyncConf(text.ToString(), Path) is { } problem)
        {
            throw new CibException(ExitCode.Error, $"nothing is changed, because the result would be wrong: {problem}");
        }

        SettingsFile.Write(Path, text.ToString());
    }

    public bool Run(string command, IReadOnlyList<string> a)
    {
        if (!File.Exists(Path))
        {
            crm.Messages.Error($"corosync.{command}: {Path} not found");
            return false;
        }

        switch (command)
        {
            case "show":
                crm.Output.Write(SettingsFile.Read(Path));
                return true;
            case "get" when a.Count == 1:
                List<string> found = [.. Values(a[0])];
                found.ForEach(v => crm.Output.Write(v + "\n"));
                if (found.Count == 0)
                {
                    crm.Messages.Error($"corosync.get: {a[0]} is not set in {Path}");
                }

                return found.Count > 0;
            case "set" when a.Count == 2:
                return Set(a[0], a[1]);
            case "edit":
                return ExternalEditor.Edit(crm.Editor, Path) == 0;
            case "log":
                string log = Values("logging.logfile").FirstOrDefault() ?? "/var/log/corosync/corosync.log";
                if (!File.Exists(log))
                {
                    return false;
                }

                return PrintEnd(log);
            default:
                crm.Messages.Error($"corosync.{command}: expected {(command == "get" ? "path" : "path value")}");
                return false;
        }
    }

    private bool PrintEnd(string log)
    {
        try
        {
            foreach (string line in File.ReadLines(log).TakeLast(LogLines))
            {
                crm.Output.Write(line + "\n");
            }

            return true;
        }
        catch (UnauthorizedAccessException)
        {
            crm.Messages.Error($"corosync.log: {log}: permission denied");
            return false;
        }
    }

    private static (string Section, string Key) Split(string path) =>
        (path[..Math.Max(0, path.LastIndexOf('.'))], path[(path.LastIndexOf('.') + 1)..]);

    private IEnumerable<string> Values(string path) => Read().Sections(Split(path).Section).SelectMany(s => s.Values)
        .Where(v => v.Key == Split(path).Key).Select(v => v.Value);

    private bool Set(string path, string value)
    {
        (string name, string key) = Split(path);
        CorosyncText text = Read();
        List<CorosyncText.Section> sections = text.Sections(name);
        if (sections.Count == 0)
        {
            crm.Messages.Error($"corosync.set: {Path} has no section {name}");
            return false;
        }

        // The result is not validated, because values that depend on each other are set one at a time.
        text.Set(sections.Find(s => s[key] is not null) ?? sections[^1], key, value);
        SettingsFile.Write(Path, text.ToString());
        return true;
    }
}
