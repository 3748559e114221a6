namespace Buoy.Agents.Tests;

/// <summary>What the built-in balancer inherits from the daemon: docs/reference/settings.md.</summary>
public sealed class BalancerEnvironmentTests
{
    /// <summary>The value is one that changes nothing for the balancers of other tests.</summary>
    [Theory]
    [InlineData("BUOY_COUNTERS", "node", true)]
    [InlineData("BUOY_HEDGE", "on", true)]
    [InlineData("BUOY_SAMPLE", "any", true)]
    [InlineData("BUOY_STATS_CLUSTER", "on", true)]
    [InlineData("BUOY_CONSOLE_PASSWORD", "secret", false)]
    public void Variable_OfTheDaemon_ReachesTheBalancer_IfItIsItsSetting(string name, string value, bool reaches)
    {
        string? before = Environment.GetEnvironmentVariable(name);
        Environment.SetEnvironmentVariable(name, value);
        try
        {
            Assert.Equal(reaches, BalancerSetup.Variables.Contains($"{name}={value}"));
        }
        finally
        {
            Environment.SetEnvironmentVariable(name, before);
        }
    }
}
