using Buoy.Features.Demo.Lab;
using Buoy.Tests;

namespace Buoy.Integration.Tests;

/// <summary>crmsh 5, in the root with the newest originals, runs <c>crmsh-commands.txt</c> on our tools.</summary>
[Long(Tier.Soak)]
public sealed class NewestCrmshTests(ITestOutputHelper output)
{
    /// <summary>
    /// Within the node's own mounts our program covers each tool of Pacemaker and Corosync, so no original can answer.
    /// </summary>
    private const string Preparation = """
        root=$1 program=$2
        mkdir -p "$root/var/lib/pacemaker"
        for d in proc dev run etc/corosync; do mount --rbind "/$d" "$root/$d"; done
        for d in tmp root var/log var/cache var/lib/pacemaker; do mount -t tmpfs none "$root/$d"; done
        mkdir "$root/var/log/crmsh"
        cd "$root/usr"
        for tool in sbin/crm?* sbin/cibadmin sbin/attrd_updater sbin/stonith_admin sbin/corosync-* \
            lib*/pacemaker/pacemaker-*; do
          mount --bind "$program" "$tool"
        done
        "$program" cibadmin -Q >"$root/tmp/cib.xml"
        """;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Crmsh_OnAFileAndOnTwoNodes_RunsEachCommand(bool live)
    {
        Assert.SkipWhen(SharedData.NewestOriginals is null, "no root with the newest originals (tests/originals.sh)");
        SharedData.Require("/usr/lib/ocf/resource.d/pacemaker/Stateful");
        string root = SharedData.NewestOriginals;
        using var c = LabCluster.Bare();
        c.StartDaemons();
        c.AwaitAllOnline();
        c.World.InNode(c.First, ["sh", "-ec", Preparation, "sh", root, c.Program]).Require("our tools in the root");
        string[] lines = [.. File.ReadLines(
                Path.Combine(SharedData.Repository,
                    "tests/projects/Buoy.Integration.Tests/Compatibility/crmsh-commands.txt"))
            .Where(l => !l.StartsWith('#') && (live || !l.StartsWith("live: ", StringComparison.Ordinal)))
            .Select(l => l.Replace("live: ", "").Replace("ONE", c.First).Replace("TWO", c.Second))];
        string[] source = live ? [] : ["CIB_file=/tmp/cib.xml"];
        var wrong = new List<string>();
        foreach (string line in lines)
        {
            string[] parts = line.Split([" => ", " =! "], StringSplitOptions.None);
            LabResult r = c.World.InNode(c.First, ["chroot", root, "env", "-i", "HOME=/root", "PATH=/usr/sbin:/usr/bin",
                "PYTHONPYCACHEPREFIX=/var/cache", .. source, "crm", "-D", "plain", .. parts[0].Split(' ')], "");
            string said = r.Output + r.Errors;
            if (r.Status != 0 || said.Contains("ERROR")
                || (parts.Length > 1 && said.Contains(parts[1]) != line.Contains(" => ")))
            {
                wrong.Add($"{line}: {r.Status}\n{said}");
            }

            c.WaitIdle();
        }

        output.WriteLine($"{lines.Length - wrong.Count} of {lines.Length} commands");
        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }
}
