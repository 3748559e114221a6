namespace Buoy.Agents.Tests;

public sealed class BalancerProcessTests
{
    [Theory]
    [InlineData("haproxy -Ws -f a -p pid", "-f a", true)]
    [InlineData("haproxy -Ws -f a -p pid -f b -x socket -sf 186", "-f a -f b", true)]
    [InlineData("haproxy -Ws -f a -p pid -S master -f b", "-f a -f b", true)]
    [InlineData("haproxy -f a -S master -db -p pid", "-f a -S master", true)]
    [InlineData("haproxy -Ws -f a -p pid", "-f a -f b", false)]
    [InlineData("haproxy -Ws -f c -p a", "-f a", false)]
    public void Process_IsTheResources_IfItReadsItsFiles(string line, string files, bool isAdopted) =>
        Assert.Equal(isAdopted, BalancerProcess.HasArguments(line.Split(' '), files.Split(' ')));
}
