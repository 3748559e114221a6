using Buoy.Lab;

namespace Buoy.LabTests;

/// <summary>
/// Buoy beside Pacemaker and keepalived: the scripts of <c>tests/switch</c>. Later seeds of the agent's calls have
/// differences that nothing explains yet (docs/figures.md).
/// </summary>
[Long(Tier.Compare)]
public sealed class SwitchTests
{
    [Theory]
    [InlineData("pacemakerd", "agent_calls.py 1 20 --pairs 2")]
    [InlineData("keepalived", "from_keepalived.py")]
    [InlineData("pacemakerd", "lone_node.py")]
    [InlineData("keepalived", "keepalived_owners.py all")]
    [InlineData("redis-server", "switchovers.py redis 20")]
    [InlineData("pg_lsclusters", "switchovers.py postgresql 20")]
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
