using System.Diagnostics;
using System.Formats.Tar;
using System.Globalization;
using System.IO.Compression;
using System.Reflection;
using System.Text.RegularExpressions;
using Buoy.Cib;
using Buoy.Linux;
using Buoy.Shell.Terminal;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>
/// crm_report(8): collects this node's configuration, state and logs in one archive for a support request. Secrets are
/// masked.
/// </summary>
/// <param name="more">Additional texts to include, each with its file name.</param>
public sealed partial class CrmReport(ShellServices services, IEnumerable<(string File, string Text)>? more = null)
{
    /// <summary>The maximum number of bytes that are read from the end of one log file.</summary>
    private const int MaxLog = 32 << 20;

    private static readonly OptionText Options = new(
        """
        Usage: crm_report -f TIME [OPTION …] [DEST]
        Gathers configuration, state and logs of this node for a support request.

          -f, --from=TIME          from this time on (YYYY-M-D H:M:S)
          -t, --to=TIME            until this time; without it until now
          -l, --logfile=FILE       also this log; may be repeated
          -p, --mask=PATTERN       parameters whose values are masked, besides known secrets
          -M, --no-search          no logs but those of -l
          -S, --single-node        accepted: a report is of one node, call it on each
          -d, --as-directory       a folder instead of an archive
              --dest=DEST          where to put it; also as the last word
          -V, --verbose            accepted
          -v, --version            the version
          -h, --help               this text

        Example:
          crm_report -f '2026-01-05 13:05:00' unexplained-failover

        """);

    private static readonly (string File, string Tool, string Arguments)[] ToolOutputs =
    [
        ("cib.xml", "cibadmin", "-Q"), ("crm_mon.txt", "crm_mon", "-1 -r -A -f -o -t"), ("crm_verify.txt", "crm_verify",
            "-L -V"), ("configuration.txt", "crm", "configure show"), ("members.txt", "crm_node", "-l"),
        ("quorum.txt", "corosync-quorumtool", "-s"), ("links.txt", "corosync-cfgtool", "-s"),
        ("cmap.txt", "corosync-cmapctl", ""), ("failovers.txt", "crm", "history"),
    ];

    private static readonly string[] Files =
        ["/etc/corosync/corosync.conf", "/etc/haproxy/haproxy.cfg", "/etc/os-release", "/proc/loadavg", "/proc/meminfo",
            "/proc/net/dev", "/proc/mounts"];

    /// <summary>Runs a tool and returns its output. If it is null, the tools run in this process.</summary>
    public Func<string[], string>? RunTool { get; init; }

    public int Run(string[] args, TextReader input, TextWriter output, TextWriter error) =>
        ToolCall.Run("crm_report", Options, services, args, (input, output, error), c =>
        {
            DateTimeOffset now = services.Now();
            if (c.Options.Value("from") is not { } text || IsoDateTime.Parse(text, now) is not { } from)
            {
                return c.Misused(c.Options.Has("from")
                    ? $"Invalid date specified: '{c.Options.Value("from")}'"
                    : "Please specify a starting time with -f");
            }

            if (Masks(c).Select(PosixRegex.Problem).FirstOrDefault(static p => p is not null) is { } problem)
            {
                return c.Misused(problem);
            }

            DateTimeOffset to = c.Options.Value("to") is { } end && IsoDateTime.Parse(end, now) is { } t ? t : now;
            string name = c.Options.Value("dest") ?? c.Options.Rest.FirstOrDefault()
                ?? "pcmk-" + now.ToString("ddd-dd-MMM-yyyy", CultureInfo.InvariantCulture);
            string directory = Directory.CreateTempSubdirectory("crm_report").FullName;
            try
            {
                string node = Path.Combine(directory, Path.GetFileName(name), HostName.Full);
                Directory.CreateDirectory(node);
                Gather(c, node, from, to);
                string result = Finish(Path.GetDirectoryName(node)!, name, c.Options.Has("as-directory"));
                c.Out.Line($"Collected results are available in {result}");
                return ExitCode.Ok;
            }
            finally
            {
                Directory.Delete(directory, recursive: true);
            }
        });

    private static string Finish(string directory, string name, bool plain)
    {
        string full = Path.GetFullPath(name);
        if (plain)
        {
            Directory.CreateDirectory(full);
            foreach (string file in Directory.EnumerateFiles(directory, "*", SearchOption.AllDirectories))
            {
                string to = Path.Combine(full, Path.GetRelativePath(directory, file));
                Directory.CreateDirectory(Path.GetDirectoryName(to)!);
                using FileStream copy = CreatePrivate(to);
                copy.Write(File.ReadAllBytes(file));
            }

            return full;
        }

        using FileStream archive = CreatePrivate(full + ".tar.gz");
        using var zip = new GZipStream(archive, CompressionLevel.Optimal);
        TarFile.CreateFromDirectory(directory, zip, includeBaseDirectory: true);
        return full + ".tar.gz";
    }

    /// <summary>
    /// Creates a file that only its owner can access. An existing file is deleted first, because it would keep its mode
    /// and its owner.
    /// </summary>
    private static FileStream CreatePrivate(string path)
    {
        File.Delete(path);
        return new(path, new FileStreamOptions
        {
            Mode = FileMode.CreateNew, Access = FileAccess.Write,
            UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
        });
    }

    private static IEnumerable<string> Masks(ToolCall c) =>
        c.Options.All.Where(static o => o.Name == "mask").Select(static o => ReportSecrets.PatternOf(o.Value!));

    private void Gather(ToolCall c, string directory, DateTimeOffset from, DateTimeOffset to)
    {
        IReadOnlyDictionary<string, ToolMain> tools = ToolTable.Create(services);
        void Write(string file, string text)
        {
            // The daemon has taken the words out of its own messages, and these formats need their quotes.
            bool isStructured = Path.GetExtension(file) is ".xml" or ".json";
            string shown = isStructured ? text : Catalog.BalancerMessages.WithoutQuotedWords(text);
            File.WriteAllText(Path.Combine(directory, Path.GetFileName(file)), ReportSecrets.Mask(shown, Masks(c)));
        }

        foreach ((string file, string tool, string arguments) in ToolOutputs)
        {
            var toolOutput = new StringWriter();
            try
            {
                string[] words = arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries);
                if (RunTool is null)
                {
                    tools[tool](words, TextReader.Null, toolOutput, toolOutput);
                }
                else
                {
                    toolOutput.Write(RunTool([tool, .. words]));
                }
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                // The bug that is being reported may affect this tool too.
                toolOutput.Write(e is CibException ? e.Message : e.ToString());
            }

            Write(file, toolOutput.ToString());
        }

        foreach (string file in Files.Where(File.Exists))
        {
            Write(file, OrReason(() => File.ReadAllText(file)));
        }

        foreach ((string file, string text) in more ?? [])
        {
            Write(file, text);
        }

        string[] logs = [.. c.Options.Has("no-search") ? [] : Logs(),
            .. c.Options.All.Where(o => o.Name == "logfile").Select(o => o.Value!)];
        foreach (string log in logs.Where(File.Exists))
        {
            Write(log, OrReason(() => string.Concat(Within(log, from, to).Select(static line => line + "\n"))));
        }

        // The informational version has the commit after a plus sign.
        string? version = typeof(CrmReport).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()
            ?.InformationalVersion;
        File.WriteAllText(Path.Combine(directory, "report.txt"), $"node {HostName.Full}\nfrom {from:u}\nto {to:u}\n"
            + $"buoy {version}\nsystem {Environment.OSVersion}\nprocesses\n{Processes()}");
    }

    /// <summary>
    /// Returns the text that <paramref name="read"/> produces, or the reason why it failed. An incomplete report is
    /// better than none.
    /// </summary>
    public static string OrReason(Func<string> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return $"not available: {e.Message}\n";
        }
    }

    private static IEnumerable<string> Logs() => new[] { "/var/log/corosync", "/var/log/cluster", "/var/log/pacemaker",
        "/var/log/buoy" }.Where(Directory.Exists).SelectMany(d => Directory.EnumerateFiles(d, "*.log"));

    private static string Processes() => string.Join('\n', Process.GetProcesses().Where(p =>
        p.ProcessName is "buoy" or "corosync" or "haproxy"
            || p.ProcessName.StartsWith("pacemaker", StringComparison.Ordinal))
        .Select(p => $"  {p.Id} {p.ProcessName} {p.WorkingSet64 >> 20} MB"));

    /// <summary>
    /// Returns the log lines between two times. A line without a timestamp belongs to the line before it.
    /// </summary>
    private static IEnumerable<string> Within(string file, DateTimeOffset from, DateTimeOffset to)
    {
        using var stream = new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        stream.Seek(-Math.Min(stream.Length, MaxLog), SeekOrigin.End);
        using var reader = new StreamReader(stream);
        bool inside = true;
        while (reader.ReadLine() is { } line)
        {
            if (Stamp().Match(line) is { Success: true } m && DateTimeOffset.TryParse(
                m.Value.Replace(',', '.'), CultureInfo.InvariantCulture, DateTimeStyles.AssumeLocal,
                    out DateTimeOffset at))
            {
                inside = at >= from && at <= to;
            }

            if (inside)
            {
                yield return line;
            }
        }
    }

    [GeneratedRegex(@"^(\d{4}-\d\d-\d\d[T ])?([A-Z][a-z]{2} +\d+ )?\d\d:\d\d:\d\d([.,]\d+)?")]
    private static partial Regex Stamp();
}
