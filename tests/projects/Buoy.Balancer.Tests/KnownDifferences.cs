using System.Collections.Concurrent;
using System.Text;
using Xunit.v3;

namespace Buoy.Balancer.Tests;

/// <summary>
/// Compares what programs read with HAProxy's: verdicts, logs, fields and values. <see cref="Wording"/> takes the rest
/// out first. <c>differences/CLASS.txt</c> has the lines that only HAProxy (-) or only Buoy (+) prints. Any other
/// difference fails, and so does a recorded one that is gone. <c>BUOY_REWRITE=differences</c> records them.
/// </summary>
internal static class KnownDifferences
{
    private static readonly Lock Files = new();
    private static readonly ConcurrentDictionary<string, int> Calls = new();

    /// <param name="name">Unique in the class; by default the test, its arguments and the call's number.</param>
    public static void Require(string haproxy, string buoy, string? name = null)
    {
        var test = TestContext.Current;
        name ??= NextName((IXunitTest)test.Test!);
        string found = haproxy == buoy ? "" : Diff(haproxy.Split('\n'), buoy.Split('\n'));
        string path = Path.Combine(SharedData.Repository, "tests/projects/Buoy.Balancer.Tests", "differences",
            $"{test.TestClass!.TestClassSimpleName}.txt");
        lock (Files)
        {
            var recorded = (File.Exists(path) ? "\n" + File.ReadAllText(path) : "").Split("\n== ").Skip(1)
                .Select(static block => block.Split('\n', 2)).ToDictionary(static b => b[0], static b => b[1]);
            string expected = recorded.GetValueOrDefault(name, "");
            if (found != expected)
            {
                Assert.True(Environment.GetEnvironmentVariable("BUOY_REWRITE") == "differences",
                    $"{name} differs from HAProxy in\n{found}but {path} has\n{expected}");
                recorded[name] = found;
                File.WriteAllText(path, string.Join('\n', recorded.Where(static r => r.Value.Length > 0)
                    .Select(static r => $"== {r.Key}\n{r.Value}").Order(StringComparer.Ordinal)));
            }
        }
    }

    public static void Require(IEnumerable<string> haproxy, IEnumerable<string> buoy, string? name = null) =>
        Require(string.Join('\n', haproxy), string.Join('\n', buoy), name);

    private static string NextName(IXunitTest test)
    {
        var arguments = test.TestMethodArguments.Select(static a => a is int[] list ? string.Join(' ', list) : $"{a}");
        return $"{test.TestMethod.MethodName}({string.Join(", ", arguments).ReplaceLineEndings("\\n")}) "
            + Calls.AddOrUpdate(test.UniqueID, 1, static (_, calls) => calls + 1);
    }

    private static string Diff(string[] haproxy, string[] buoy)
    {
        int[,] common = new int[haproxy.Length + 1, buoy.Length + 1];
        for (int i = haproxy.Length - 1; i >= 0; i--)
        {
            for (int k = buoy.Length - 1; k >= 0; k--)
            {
                common[i, k] = haproxy[i] == buoy[k]
                    ? common[i + 1, k + 1] + 1 : Math.Max(common[i + 1, k], common[i, k + 1]);
            }
        }

        var diff = new StringBuilder();
        for (int i = 0, k = 0; i < haproxy.Length || k < buoy.Length;)
        {
            if (i < haproxy.Length && k < buoy.Length && haproxy[i] == buoy[k])
            {
                (i, k) = (i + 1, k + 1);
                continue;
            }

            bool isHaproxys = k == buoy.Length || (i < haproxy.Length && common[i + 1, k] >= common[i, k + 1]);
            diff.Append(isHaproxys ? $"-{haproxy[i++]}\n" : $"+{buoy[k++]}\n");
        }

        return diff.Replace("\r", "\\r").ToString();
    }
}
