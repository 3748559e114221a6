using System.Diagnostics;

namespace Buoy.Tests;

/// <summary>Starts a balancer through tests/tools/deployed.sh: in an empty chroot, and without privileges.</summary>
internal static class Deployed
{
    public static string Script => Path.Combine(SharedData.Repository, "tests/tools/deployed.sh");

    public static ProcessStartInfo Command(IEnumerable<string> words) => new(Script, words)
    {
        RedirectStandardOutput = true, RedirectStandardError = true,
    };
}
