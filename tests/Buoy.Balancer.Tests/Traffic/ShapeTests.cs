using System.Collections.Concurrent;
using System.Diagnostics;
using Buoy.Balancer.Tests.Vtc;
using Buoy.Tests;

namespace Buoy.Balancer.Tests.Traffic;

/// <summary>
/// The files of tests/shapes, written as people write them for API servers, web sites, databases and message brokers:
/// what clients, servers, the log and the statistics see is the same with ours and with the original. By hand:
/// tests/shapes/run.sh.
/// </summary>
[Long(Tier.Compare)]
public sealed class ShapeTests(ShapeRuns runs) : IClassFixture<ShapeRuns>
{
    public static TheoryData<string> Shapes => [.. Directory.GetFiles(ShapeRuns.Folder, "*.cfg")
        .Select(f => Path.GetFileNameWithoutExtension(f)).Order(StringComparer.Ordinal)];

    [Theory, MemberData(nameof(Shapes))]
    public void Shape_IsAsInTheOriginal(string shape) => runs.Require(shape);
}

/// <summary>
/// All shapes, played once; most of the time goes into waiting for health checks, so several side by side.
/// </summary>
public sealed class ShapeRuns
{
    private const int Together = 4;
    private readonly Lazy<Dictionary<string, string>> _differences = new(RunAll);

    public static string Folder { get; } = Path.Combine(SharedData.Repository, "tests", "shapes");

    public void Require(string shape)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "a network of its own needs root");
        foreach (string needed in (string[])["haproxy", "unshare", "python3", "ip"])
        {
            _ = SharedData.RequireProgram(needed);
        }

        string said = _differences.Value[shape];
        Assert.True(said.Length == 0, said);
    }

    private static Dictionary<string, string> RunAll()
    {
        string ours = VtcRuns.Ours();
        var waiting = new ConcurrentQueue<string>(
            Directory.GetFiles(Folder, "*.cfg").Select(f => Path.GetFileNameWithoutExtension(f)));
        var differences = new ConcurrentDictionary<string, string>();

        // Threads of their own: those of the pool are needed by other tests.
        Task.WaitAll(Enumerable.Range(0, Together).Select(_ => Task.Factory.StartNew(
            () =>
            {
                while (waiting.TryDequeue(out string? shape))
                {
                    differences[shape] = Play(shape, ours).Length > 0 ? Play(shape, ours) : "";
                }
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)));
        return new Dictionary<string, string>(differences);
    }

    /// <summary>
    /// What differs. Both programs run in real time, each with its own luck in which of two events comes first: only
    /// what differs again counts.
    /// </summary>
    private static string Play(string shape, string ours)
    {
        using var p = System.Diagnostics.Process.Start(new ProcessStartInfo(Path.Combine(Folder, "run.sh"), [shape])
        {
            RedirectStandardOutput = true, Environment = { ["HAPROXY"] = ours },
        })!;
        string said = p.StandardOutput.ReadToEnd();
        p.WaitForExit();
        return p.ExitCode == 0 ? "" : said;
    }
}
