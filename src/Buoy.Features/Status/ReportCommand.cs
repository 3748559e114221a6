using System.CommandLine;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Features.Floor;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Service;
using Buoy.Shell;
using Buoy.Shell.Tools;

namespace Buoy.Features.Status;

/// <summary><c>buoy report</c>: the archive of crm_report, with what only Buoy has.</summary>
internal static class ReportCommand
{
    private const int TimeoutMs = 10_000;

    private static string StoredCib => Path.Combine(ThisProgram.StateDirectory, "cib", "cib.xml");

    public static Command Create()
    {
        var name = new Argument<string?>("NAME")
        {
            Description = "the archive is NAME.tar.gz (default: buoy-report-NODE-TIME)",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var hours = new Option<ushort>("--hours")
        {
            Description = "how far the logs reach back", HelpName = "N", DefaultValueFactory = static _ => 24,
        };
        var root = new Command("report", "Collects this node's version, status, logs and configuration for a bug "
            + "report, also if no daemon runs. Known kinds of secret are masked. Read the archive before you share it.")
        {
            name, hours,
        };
        root.SetAction(p => Run(p.GetValue(name), p.GetValue(hours), p.InvocationConfiguration));
        return root;
    }

    private static int Run(string? name, int hours, InvocationConfiguration io)
    {
        var now = DateTimeOffset.UtcNow;
        var from = now.AddHours(-hours);
        name ??= $"buoy-report-{HostName.Full}-{now:yyyyMMdd-HHmmss}";
        try
        {
            var report = new CrmReport(new ShellServices(), [.. Outputs(from), .. Files()])
            {
                RunTool = static words => Output([CurrentProgram.Path, .. words]),
            };
            return report.Run(["-f", $"{from:u}", $"--dest={name}"], TextReader.Null, io.Output, io.Error);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            io.Error.WriteLine($"buoy report: cannot write {name}.tar.gz: {e.Message}");
            return 1;
        }
    }

    private static IEnumerable<(string, string)> Outputs(DateTimeOffset from) =>
    [
        .. ((string[])["status", "check", "history", "revisions", "metrics", "drain"])
            .Select(static word => ($"{word}.txt", Output([CurrentProgram.Path, word]))),
        ("journal.txt", Output(
            ["journalctl", "-u", "buoy*", "-o", "short-iso-precise", "-n50000", $"-S@{from.ToUnixTimeSeconds()}"])),
        ("addresses.txt", Output(["ip", "address"])), ("nftables.txt", Output(["nft", "--terse", "list", "ruleset"])),
    ];

    /// <summary>
    /// Runs a command as a separate process with a time limit, because the bug being reported may crash it, or the
    /// daemon may hang.
    /// </summary>
    private static string Output(string[] command) => CrmReport.OrReason(() =>
    {
        var result = ShortCommand.Run(command, null, TimeoutMs);
        return result.Output + result.Errors;
    });

    private static IEnumerable<string> FilesIn(string path)
    {
        if (Directory.Exists(path))
        {
            return Directory.GetFiles(path, "*.cfg").Order(StringComparer.Ordinal);
        }

        return [path];
    }

    /// <summary>The stored CIB, and the configuration of each balancer in it.</summary>
    private static List<(string, string)> Files()
    {
        List<(string, string)> files = [];
        string stored = CrmReport.OrReason(() =>
        {
            // The status section is removed, because its history holds earlier values in a form that the masking of
            // secrets does not recognize.
            var cib = XElement.Parse(File.ReadAllText(StoredCib));
            cib.Elements("status").Remove();
            files.AddRange(
                from balancer in new CibResources(cib).Primitives
                where balancer.IsBalancer
                from file in ServiceModel.FilesOf(balancer).SelectMany(FilesIn).Index()

                // crm_report has the default file already.
                where file.Index > 0 || balancer.Value("conffile") is not null
                select ($"haproxy-{balancer.Id}{(file.Index > 0 ? $"-{file.Index}" : "")}.cfg",
                    CrmReport.OrReason(() => File.ReadAllText(file.Item))));
            return cib.ToString();
        });
        return [("stored-cib.xml", stored), .. files];
    }
}
