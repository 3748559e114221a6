using Buoy.Features.Demo.Lab;
using Buoy.Integration.Tests.Bench;

namespace Buoy.Integration.Tests;

/// <summary>
/// <c>buoy-lab</c>: the benchmarks, load generators and fault injection that tests and <c>./buoy bench</c> start. It is
/// not shipped.
/// </summary>
internal static class LabTools
{
    /// <summary>This program: the one that BUOY_LAB names, or the one beside the running assembly.</summary>
    public static string Self =>
        Environment.GetEnvironmentVariable("BUOY_LAB") ?? Path.Combine(AppContext.BaseDirectory, "buoy-lab");

    /// <summary>The directory that a lab's hosts must see to start <see cref="Self"/>.</summary>
    public static string Home => Path.GetDirectoryName(Self)!;

    /// <summary>The program that a benchmark measures.</summary>
    public static string Measured => Environment.GetEnvironmentVariable("BUOY_PROGRAM")
        ?? throw new LabException("BUOY_PROGRAM is not set: start benchmarks with ./buoy bench");

    /// <summary>The script that runs a measured balancer in an empty chroot, and without privileges.</summary>
    public static string Deployed => Environment.GetEnvironmentVariable("BUOY_DEPLOYED")
        ?? throw new LabException("BUOY_DEPLOYED is not set: start benchmarks with ./buoy bench");

    private static int Main(string[] args) => args switch
    {
        ["engine", ..] => LabEngine.Run(args[1..]),
        ["managed", _, _] => LabManaged.Run(args[1..]),
        ["group", _] => LabGroup.Run(args[1..]),
        ["ringload", _, _, _, _, _] or ["ringload", _, _, _, _, _, _] => LabRingLoad.Run(args[1..]),
        ["ringbench", ..] => LabRingBench.Run(args[1..]),
        ["owners", _, _, _, ..] => LabOwners.Run(args[1..]),
        ["cut", _] or ["lose"] or ["mend"] => LabCut.Run(args),
        ["benchbackend", _] or ["benchbackend", _, "site"] => BenchBackend.Run(args[1..]),
        ["benchload", ..] => BenchLoad.Run(args[1..]),
        ["siteload", _, _, _] => SiteLoad.Run(args[1..]),
        ["bench", "site", ..] => SiteBench.Run(args[2..]),
        ["bench", ..] => BalancerBench.Run(args[1..]),
        ["splicebench", ..] => SpliceBench.Run(args[1..]),
        _ => Unknown(),
    };

    private static int Unknown()
    {
        Console.Error.WriteLine("buoy-lab: expected bench, splicebench, ringbench, benchload, benchbackend, "
            + "siteload, ringload, owners, engine, group, managed, cut, lose, mend or rules, with its arguments");
        return 64;
    }
}
