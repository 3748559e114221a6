using Buoy.Features.Demo.Lab;

namespace Buoy.Integration.Tests;

/// <summary>
/// Records first-session.txt: a newcomer at a real terminal (tmux is it) with help, a resource with completed
/// names, a mistake, the state, and why it is so. It runs only where BUOY_RECORD names the file to write.
/// </summary>
[Long(Tier.RealTime)]
public sealed class NewcomerTests
{
    [Fact]
    public void Shell_OnATerminal_LeadsToARunningResource()
    {
        string? file = Environment.GetEnvironmentVariable("BUOY_RECORD");
        Assert.SkipUnless(file is { Length: > 0 }, "BUOY_RECORD=FILE records the session");
        string tmux = Buoy.Tests.SharedData.RequireProgram("tmux");
        Buoy.Tests.SharedData.Require("/usr/lib/ocf/resource.d/heartbeat/IPaddr2");
        using var c = LabCluster.Bare();
        c.StartDaemons();
        c.AwaitAllOnline();
        string socket = $"buoy-{Environment.ProcessId}";
        Tmux("-f", "/dev/null", "new-session", "-d", "-x", "110", "-y", "60",
            string.Join(' ', c.World.NodePrefix(c.First)
            .Concat(["env", "HOME=/tmp", c.Program, "crm"]).Select(w => $"'{w}'")) + "; sleep 60");
        try
        {
            c.WaitFor(() => Screen().Contains("# ", StringComparison.Ordinal), "a prompt");
            Type("help", "help COMMAND shows details");
            Type("configure", "configure# ");
            Type("property stonith-enabled=false", "false\n");
            Complete("prim", "primitive ");
            Complete("vip IPad", "IPaddr");
            Complete("2 par", "params ");
            Complete("cidr", "cidr_netmask=");
            Type($"24 ip={c.World.Network.Vip} op monitor interval=10s timeout=20s", "timeout=20s\n");
            Type("locaiton near vip 100: " + c.First, "did you mean location?");
            Type("location near vip 100: " + c.First, "location near");
            Type("verify", "verify\n");
            Type("commit", "commit\n");
            Type("up", "up\n");
            c.WaitIdle();
            Type("status", "Started ");
            Type("explain vip", "vip", after: "explain vip\n");
            Type("quit", "quit\n");
        }
        finally
        {
            File.WriteAllText(file!, string.Join('\n', Screen().Split('\n').Select(l => l.TrimEnd())).Trim() + "\n");
            Tmux("kill-server");
        }

        void Type(string line, string expected, string after = "")
        {
            Tmux("send-keys", "-l", line);
            Tmux("send-keys", "Enter");
            c.WaitFor(() => Has(expected, after.Length > 0 ? after : line), $"{line}: {expected}\n{Screen()}");
        }

        // What Tab makes of the beginning of a word.
        void Complete(string begun, string expected)
        {
            Tmux("send-keys", "-l", begun);
            Tmux("send-keys", "Tab");
            c.WaitFor(() => (Screen().TrimEnd() + " ").EndsWith(expected, StringComparison.Ordinal)
                || Screen().TrimEnd().EndsWith(expected, StringComparison.Ordinal), $"{begun} and Tab: {expected}");
        }

        // The text stands after the last place where the line was typed, and a prompt is there again.
        bool Has(string expected, string line)
        {
            string screen = Screen();
            int at = screen.LastIndexOf(line, StringComparison.Ordinal);
            return at >= 0 && screen.IndexOf(expected, at, StringComparison.Ordinal) is var found and >= 0
                && (line == "quit" || screen[found..].Contains("# ", StringComparison.Ordinal)
                    || screen.TrimEnd().EndsWith('#'));
        }

        string Screen() => Tmux("capture-pane", "-p", "-J", "-S", "-").Output;

        LabResult Tmux(params string[] words) => LabProcess.Run([tmux, "-L", socket, .. words], null, 10_000);
    }
}
