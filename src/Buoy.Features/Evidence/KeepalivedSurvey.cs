using System.Net;
using Buoy.Control;
using Buoy.Features.Machine;
using Buoy.Features.Migrate;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;

namespace Buoy.Features.Evidence;

/// <summary>
/// Finds the virtual addresses of a keepalived that runs on this node or is enabled at boot. After a migration to Buoy,
/// a site's old automation may start keepalived again.
/// </summary>
internal static class KeepalivedSurvey
{
    private const string DefaultFile = "/etc/keepalived/keepalived.conf";

    public static KeepalivedDiagnostics? Find()
    {
        List<string> files =
            HasVrrpSocket() ? [.. Directory.EnumerateDirectories("/proc").Select(FileOf).OfType<string>()] : [];
        if (files.Count > 0)
        {
            return new(Runs: true, [.. files.SelectMany(AddressesIn).Distinct()]);
        }

        if (AddressesIn(DefaultFile) is [_, ..] addresses && BootUnits.IsEnabled("keepalived.service"))
        {
            return new(Runs: false, addresses);
        }

        return null;
    }

    /// <summary>
    /// Looks for a raw socket of VRRP (protocol 112) or AH (51). This saves a node without keepalived from reading
    /// every process.
    /// </summary>
    private static bool HasVrrpSocket() => ((string[])["/proc/self/net/raw", "/proc/self/net/raw6"]).Where(File.Exists)
        .SelectMany(File.ReadLines).Any(static line => line.Contains(":0070 ") || line.Contains(":0033 "));

    /// <summary>
    /// Returns the configuration file of a keepalived with these arguments, or null if it runs no VRRP.
    /// </summary>
    private static string? FileIn(string[] arguments)
    {
        if (arguments is [] || arguments.Intersect(["-C", "--check", "-t", "--config-test"]).Any())
        {
            return null;
        }

        string[] words = [.. arguments.SelectMany(static a => a.Split('=', 2))];
        // The file follows --use-file, -f, or a bundle of short options that ends in f.
        return words.SkipWhile(static w => w is not ("--use-file" or ['-', 'f'] or ['-', not '-', .., 'f']))
            .Skip(1).FirstOrDefault(DefaultFile);
    }

    /// <summary>
    /// Returns the configuration file of a process, or null if it is not a keepalived in this network namespace.
    /// </summary>
    private static string? FileOf(string process)
    {
        try
        {
            bool isOurs = int.TryParse(Path.GetFileName(process), out int pid)
                && File.ReadAllText($"{process}/comm") == "keepalived\n"
                && new FileInfo($"{process}/ns/net").LinkTarget == new FileInfo("/proc/self/ns/net").LinkTarget;

            // Only root's processes count. Any user can give a process that name, and must not be able to choose which
            // file the daemon reads.
            isOurs = isOurs && File.ReadLines($"{process}/status").Contains("Uid:\t0\t0\t0\t0");
            if (isOurs && FileIn(ProcessArguments.Of(pid)) is { } file)
            {
                return Path.Join(process, Path.IsPathRooted(file) ? "root" : "cwd", file);
            }

            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static List<string> AddressesIn(string path)
    {
        try
        {
            if (!File.Exists(path))
            {
                return [];
            }

            var file = KeepalivedFile.Parse(InputFile.ReadText(path));
            KeepalivedIncludes.Expand(file, path, path);
            return [.. file.All().Where(static s => s.Name is "virtual_ipaddress" or "virtual_ipaddress_excluded")
                .SelectMany(static s => s.Inner).Select(static a => a.Name.Split('/')[0])
                .Where(static a => IPAddress.IsValid(a))];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            return [];
        }
    }
}
