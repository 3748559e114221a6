using System.Diagnostics;
using System.Globalization;
using Buoy.Linux.Processes;

namespace Buoy.Balancer.Tests.RealProcess;

/// <summary>
/// killall, pgrep, ps, ss and checks of processes find the balancer under the name it was started with.
/// </summary>
public sealed class ProcessNameTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Theory]
    [InlineData("-D")]
    [InlineData("-W -D")]
    [InlineData("-W -db")]
    [InlineData("-db")]
    public void Processes_StartedAsHaproxy_AreCalledHaproxy(string mode)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "chroot needs root");
        using var s = Stage.Ours();
        string pidFile = Path.Combine(s.Folder, "pid");
        var info = s.AsHaproxy([.. mode.Split(' '), "-f", s.Config, "-p", pidFile]);
        using var p = Process.Start(info)!;
        int main = p.Id;
        if (mode.Contains("-D"))
        {
            Assert.EndsWith("exit 0\n", s.End(p));
            main = int.Parse(File.ReadAllText(pidFile), CultureInfo.InvariantCulture);
        }

        using (new Cleanup(main))
        {
            Assert.True(SpinWait.SpinUntil(() => File.Exists($"{s.Folder}/admin.sock"), Patience), "it does not start");
            int[] all = [main, .. Children(main)];
            Assert.Equal(mode.Contains("-W") ? 2 : 1, all.Length);
            foreach (int pid in all)
            {
                Assert.Equal("haproxy", File.ReadAllText($"/proc/{pid}/comm").Trim());
                Assert.StartsWith(
                    $"{info.FileName} {mode} -f ", File.ReadAllText($"/proc/{pid}/cmdline").Replace('\0', ' '));
            }
        }
    }

    private static IEnumerable<int> Children(int pid)
    {
        using var p = Process.Start(new ProcessStartInfo(
            "ps", ["-o", "pid=", "--ppid", $"{pid}"]) { RedirectStandardOutput = true })!;
        return p.StandardOutput.ReadToEnd().Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(c => int.Parse(c, CultureInfo.InvariantCulture));
    }

    private sealed class Cleanup(int pid) : IDisposable
    {
        public void Dispose()
        {
            ProcessControl.Kill(pid, ProcessControl.SigTerm);
            Assert.True(Stage.Gone(pid) || File.ReadAllText($"/proc/{pid}/stat").Contains(") Z "),
                "it outlives SIGTERM");
        }
    }
}
