using System.Diagnostics;

namespace Buoy.Features.Migrate;

/// <summary>
/// What the same haproxy.cfg does differently under Buoy, which has 3.2's defaults, than under 3.3 or later.
/// </summary>
internal static class NewerDefaults
{
    private const string Program = "/usr/sbin/haproxy";

    public static IEnumerable<string> OfInstalledHaproxy()
    {
        if (!File.Exists(Program) || !File.GetUnixFileMode(Program).HasFlag(UnixFileMode.OtherExecute))
        {
            return [];
        }

        using var haproxy = Process.Start(new ProcessStartInfo(Program, "-v") { RedirectStandardOutput = true })!;
        if (haproxy.StandardOutput.ReadToEnd().Split(' ', '-') is [_, "version", var number, ..]
            && Version.TryParse(number, out var version) && version >= new Version(3, 3))
        {
            return Changes.Select(change => $"HAProxy {number} {change}");
        }

        return [];
    }

    private static readonly string[] Changes =
    [
        "defaults to 'balance random', and Buoy to 'roundrobin'",
        "has 'option abortonclose' by default in HTTP mode; add it to keep that",
        "sends the Host header as SNI to servers; add 'sni req.hdr(host),host_only' and 'check-sni' to keep that",
    ];
}
