using Buoy.Lab;

namespace Buoy.LabTests;

/// <summary>
/// Buoy beside Pacemaker and keepalived: the scripts of <c>tests/switch</c>. Other seeds of the agent's calls still
/// differ: a promoted instance is restarted where Pacemaker reloads it, and a failed promotion is tried again.
/// </summary>
[Long(Tier.Compare)]
public sealed class SwitchTests
{
    [Theory]
    [InlineData("pacemakerd", "agent_calls.py 24 5")]
    [InlineData("keepalived", "from_keepalived.py")]
    [InlineData("pacemakerd", "lone_node.py")]
    [InlineData("redis-server", "redis_switchovers.py 3")]
    public void Script_OnTwoNodes_Succeeds(string other, string command)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "needs root");
        _ = SharedData.RequireProgram(other);
        string[] words = command.Split(' ');
        var r = LabProcess.Run(["env", $"BUOY={LabCluster.Binary()}", "python3", "-B",
            Path.Combine(SharedData.Repository, "tests", "switch", words[0]), .. words[1..]], null, 590_000);
        Assert.True(r.Status == 0, r.Output + r.Errors);
    }
}
