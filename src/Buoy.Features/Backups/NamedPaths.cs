using System.Text.RegularExpressions;
using System.Xml.Linq;
using Buoy.Balancer.Loading;
using Buoy.Cib;
using Buoy.Features.Floor;
using Buoy.Features.Machine;
using Buoy.Features.Setup;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Service;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Backups;

/// <summary>
/// Finds the paths that appear in the configuration. Many of them are not files, for example the paths of URLs.
/// </summary>
internal static partial class NamedPaths
{
    private static readonly string[] ProgramDirectories =
        ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];

    /// <summary>Returns the <c>-f</c> arguments of each balancer, including an HAProxy that systemd runs.</summary>
    public static IEnumerable<List<string>> Balancers(XElement cib) => new CibResources(cib).Primitives
        .Where(static r => r.IsBalancer).Select(ServiceModel.FilesOf)
        .DefaultIfEmpty(InstalledBalancer.Files());

    /// <returns>
    /// The files that the loader read, the paths of Lua modules and those among the configuration's arguments, and
    /// whether the configuration is valid.
    /// </returns>
    public static (FileList Read, List<string> Words, bool IsValid) OfBalancer(List<string> files)
    {
        var read = new FileList();
        List<string> paths = [], programs = [], roots = [];
        var options = Balancer.Loading.LoadOptions.OfThisNode() with { OnLine = Note, OnLuaModule = NoteModule };
        var loaded = ReferencedFiles.Record(read, null, () => ConfigurationLoader.Load(files, options));
        paths.AddRange(from root in roots.Distinct() from program in programs select Path.Join(root, program));
        paths.AddRange(InLines(files.SelectMany(static f => FilePaths.Matching(f, "*.cfg").Prepend(f))
            .Where(FileIdentity.IsRegular).SelectMany(ConditionalLines)));
        return (read, [.. paths.Distinct()], loaded.Config is not null);

        void NoteModule(string path) => paths.Add(Path.GetFullPath(path));

        void Note(IReadOnlyList<string> words, Func<string, string> pathOf)
        {
            switch (words)
            {
                // ACL patterns are not files, and files that the balancer writes would be stale after a restore.
                case ["acl", ..]:
                    return;
                case [var keyword, ..] when IsWritten(keyword):
                    paths.AddRange(words.Skip(1).SelectMany(DirectoriesOf));
                    return;
                case ["stats", "socket", var socket, ..]:
                    paths.AddRange(DirectoriesOf(socket));
                    break;
                case ["bind", var addresses, ..]:
                    paths.AddRange(DirectoriesOf(addresses));
                    break;
                case ["chroot", _] or ["external-check", "path", _]:
                    roots.AddRange(words[^1].Split(':'));
                    break;
                case ["external-check", "command", var program]:
                    programs.Add(program);
                    break;
            }

            paths.AddRange(words.Skip(1).TakeWhile(static w => w is not ("if" or "unless")).Select(pathOf)
                .Where(Path.IsPathRooted));
        }
    }

    /// <summary>
    /// Returns the paths in the lines of a file such as corosync.conf or a script. Comment lines and the daemon's log
    /// file are skipped.
    /// </summary>
    public static IEnumerable<string> InLines(IEnumerable<string> lines) => lines.Select(static line => line.Trim())
        .Where(static line => !line.StartsWith('#') && !line.StartsWith("logfile:", StringComparison.Ordinal))
        .SelectMany(InText);

    public static IEnumerable<string> OfCib(XElement cib) => cib.Elements("configuration").Descendants().Attributes()
        .Where(static a => a.Name.LocalName is "value" or "path").SelectMany(static a => InText(a.Value))
        .Concat(new CibResources(cib).Primitives.SelectMany(Implied));

    /// <summary>The files that a check or a notify script names.</summary>
    public static IEnumerable<string> OfCommands(CibPrimitive resource)
    {
        if (resource.Provider != "buoy")
        {
            return [];
        }

        return resource.Parameters.SelectMany(static values => values).SelectMany(static pair => InText(pair.Value));
    }

    /// <summary>Lua's own library, if a configuration has made this process load it.</summary>
    public static IEnumerable<string> LuaLibraries() =>
        from line in File.ReadLines("/proc/self/maps")
        let path = line[Math.Max(0, line.IndexOf('/'))..]
        where Path.GetFileName(path).StartsWith("liblua", StringComparison.Ordinal)
        select path;

    /// <summary>The units that resources run or that a check watches.</summary>
    public static IEnumerable<string> Units(XElement cib) => new CibResources(cib).Primitives
        .Where(static resource => resource.Class is "systemd" or "service" or "lsb")
        .Select(static resource => resource.Type).Union(ExternalService.Units);

    /// <summary>
    /// Returns a unit's program, which is often in another package than the unit, and its environment files.
    /// </summary>
    public static IEnumerable<string> UsedByUnit(string unit)
    {
        if (!MachineSetup.HasSystemd)
        {
            return [];
        }

        return InUnit(ShortCommand.Run(["systemctl", "show", "-p", "ExecStart,EnvironmentFiles", "--", unit]).Output);
    }

    /// <param name="properties">The unit's properties, as <c>systemctl show</c> prints them.</param>
    public static IEnumerable<string> InUnit(string properties) =>
        UnitPaths().Matches(properties).Select(static match => match.Groups[1].Value);

    /// <summary>Finds the programs that a shell command line runs by name only, and returns their full paths.</summary>
    public static IEnumerable<string> ProgramsWithoutPath(string line) =>
        CommandNames().Matches(line).SelectMany(static match => Program(match.Groups[1].Value));

    /// <summary>The lines of a script and of the scripts that it runs, each with its file.</summary>
    public static IEnumerable<(string File, string Text)> ScriptLines(string path) =>
        from line in ScriptFiles.Lines($"sh {path}", "", null, [])
            .Concat(IsExecutable(path) ? ScriptFiles.Lines(path, "", null, []) : [])
        where line.Place is { Length: > 0 }
        select (line.Place![..line.Place!.LastIndexOf(':')], line.Text);

    public static string[] OfUnit(string unit)
    {
        if (!MachineSetup.HasSystemd)
        {
            return [];
        }

        return ShortCommand.Run(["systemctl", "show", "--value", "-p", "FragmentPath,DropInPaths", "--", unit])
            .Output.Split();
    }

    /// <summary>
    /// Returns the lines inside <c>.if</c> blocks. This node's loader skips a block that is meant for another node, but
    /// one backup must restore all nodes.
    /// </summary>
    private static IEnumerable<string> ConditionalLines(string file)
    {
        int depth = 0;
        foreach (string line in File.ReadLines(file))
        {
            switch (line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries))
            {
                case [".if", ..]:
                    depth++;
                    break;
                case [".endif", ..]:
                    depth--;
                    break;
                case [var keyword, ..] when depth > 0 && !IsWritten(keyword):
                    yield return line;
                    break;
            }
        }
    }

    private static bool IsWritten(string keyword) =>
        keyword is "pidfile" or "server-state-file" or "server-state-file-name" or "backing-file";

    /// <summary>The balancer makes a socket or a pid file itself, but not its directory.</summary>
    private static IEnumerable<string> DirectoriesOf(string addresses) => addresses.Split(',')
        .Select(static address => address[(address.StartsWith('/') ? 0 : address.IndexOf('@') + 1)..])
        .Where(Path.IsPathRooted).Select(Path.GetDirectoryName).OfType<string>();

    private static bool IsExecutable(string path) => File.GetUnixFileMode(path).HasFlag(UnixFileMode.UserExecute);

    /// <summary>Returns the paths in a value, which may be a single path with spaces or a command line.</summary>
    private static IEnumerable<string> InText(string text) =>
        text.Split('"', '\'').Concat(Paths().Matches(text).Select(static m => m.Value)).Where(Path.IsPathRooted);

    /// <summary>Returns the files that a resource needs although its definition does not give their paths.</summary>
    private static IEnumerable<string> Implied(CibPrimitive resource) => resource switch
    {
        { IsBuiltInFloatingIp: true } => resource.Value("announce") == "route" ? [BirdFile.Path, BirdFile.Program] : [],
        { IsBalancer: true } => [],
        { Provider: "buoy" } => resource.Values("script").SelectMany(static s => Programs(s.Value)),
        { Class: "ocf" } => [$"/usr/lib/ocf/resource.d/{resource.Provider}/{resource.Type}"],
        { Class: "stonith" } => Program(resource.Type),
        { Class: "systemd" } => OfUnit(resource.Type),
        _ => [$"/etc/init.d/{resource.Type}", .. OfUnit(resource.Type)],
    };

    /// <summary>
    /// Returns the programs that a command may run. A word after the first may be a mere argument, as in "pidof nginx",
    /// so it counts only if no package owns that program.
    /// </summary>
    private static IEnumerable<string> Programs(string command)
    {
        string[] words = command.Split(" \t;&|()\"'".ToCharArray(), StringSplitOptions.RemoveEmptyEntries);
        var later = words.Skip(1).Where(static word => !word.Contains('/')).SelectMany(Program)
            .Where(static path => PackageDatabase.Find([LinkPath.Resolve(path)]).Count == 0);
        return words.Take(1).SelectMany(Program).Concat(later);
    }

    private static IEnumerable<string> Program(string name) =>
        ProgramDirectories.Select(directory => Path.Combine(directory, name)).Where(File.Exists).Take(1);

    [GeneratedRegex("""(?<![\w.$}/])(/[^\s/"'`;:,|&<>(){}]+)+""")]
    private static partial Regex Paths();

    [GeneratedRegex(@"^(?:ExecStart=\{ path|EnvironmentFiles)=(/\S+)", RegexOptions.Multiline)]
    private static partial Regex UnitPaths();

    [GeneratedRegex(@"(?:^|[;&|(`])\s*(?:(?:if|then|else|elif|do|while|until|exec|!)\s+)*([\w.+-]+)(?=[\s;&|)`]|$)")]
    private static partial Regex CommandNames();
}
