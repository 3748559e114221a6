using System.Diagnostics;
using System.Reflection;
using System.Xml.Linq;

namespace Buoy.Cluster.Tests;

/// <summary>
/// Runs the tests of whole clusters again, and shows Pacemaker's scheduler each CIB at which they came to rest. By
/// themselves those tests need no Pacemaker.
/// </summary>
[Long(Tier.Compare)]
public sealed class PacemakerAgreesTests
{
    /// <summary>CIBs that the test on this thread has shown to Pacemaker; null: it shows none.</summary>
    [ThreadStatic]
    private static int? t_asked;

    [Theory]
    [InlineData(typeof(SeedTests))]
    [InlineData(typeof(FaultTests))]
    [InlineData(typeof(FencingTests))]
    [InlineData(typeof(ShutdownLockTests))]
    [InlineData(typeof(UnfencingTests))]
    public void Clusters_AtRest_LeaveNothingForPacemaker(Type tests)
    {
        t_asked = 0;
        try
        {
            foreach (var test in tests.GetMethods()
                .Where(static m => m.IsDefined(typeof(FactAttribute)) && !m.IsDefined(typeof(LongAttribute))))
            {
                foreach (object?[] row in test.GetCustomAttributes<InlineDataAttribute>().Select(static d => d.Data)
                    .DefaultIfEmpty([]))
                {
                    object?[] arguments = [.. row.Zip(
                        test.GetParameters(), static (value, p) => Convert.ChangeType(value, p.ParameterType, null))];
                    test.Invoke(
                        Activator.CreateInstance(tests), BindingFlags.DoNotWrapExceptions, null, arguments, null);
                }
            }

            Assert.True(t_asked > 0, $"no test of {tests.Name} asks Pacemaker");
        }
        finally
        {
            t_asked = null;
        }
    }

    /// <summary>Within the test above, fails where Pacemaker would act on this CIB. Elsewhere does nothing.</summary>
    internal static void NothingLeft(XElement cib, List<string> log)
    {
        if (t_asked is null)
        {
            return;
        }

        t_asked++;
        string program = SharedData.RequireProgram("crm_simulate");
        string file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, cib.ToString());
            using var p = Process.Start(new ProcessStartInfo(program, ["-S", "-x", file])
            {
                RedirectStandardOutput = true, RedirectStandardError = true,
            })!;
            var errors = p.StandardError.ReadToEndAsync();
            string output = p.StandardOutput.ReadToEnd();
            p.WaitForExit();
            Assert.True(p.ExitCode == 0, errors.Result);
            int at = output.IndexOf("Executing Cluster Transition:", StringComparison.Ordinal);
            int end = output.IndexOf("Revised Cluster Status:", StringComparison.Ordinal);
            Assert.True(at >= 0 && end > at, output);
            Assert.True(!output[at..end].Contains("  * "),
                $"Pacemaker would act:\n{output}\n{cib}\n{string.Join("\n", log)}");
        }
        finally
        {
            File.Delete(file);
        }
    }
}
