using Buoy.Balancer.Loading;
using Buoy.Balancer.Tests.Control;

namespace Buoy.Balancer.Tests.Configuration;

public sealed class SharedPortTests
{
    [Theory]
    [InlineData("bind :80", "bind *:80", 1)]
    [InlineData("bind 127.0.0.1:80", "bind 127.0.0.1:81,127.0.0.1:80", 1)]
    [InlineData("bind :80-90", "bind :80-90", 1)]
    [InlineData("bind :80", "bind :81", 0)]
    [InlineData("bind :80", "bind 127.0.0.1:80", 0)]
    [InlineData("bind :80", "bind :80\ndisabled", 0)]
    [InlineData("bind :80 interface a", "bind :80 interface b", 0)]
    [InlineData("bind :80\nbind :80", "bind :81", 0)]
    public void Frontends_OnOnePort_GetAWarningAndLoad(string first, string second, int count)
    {
        using var scratch = new Scratch();
        File.WriteAllText(scratch["cfg"], $"frontend one\n{first}\nfrontend two\n{second}\n");
        var result = ConfigurationLoader.Load([scratch["cfg"]]);
        var warnings = result.Diagnostics.Where(static d => d.Text.Contains("'two' binds port 80")).ToList();
        Assert.NotNull(result.Config);
        Assert.Equal(count, result.Diagnostics.Count(static d => d.Text.Contains("binds port")));
        Assert.Equal(count, warnings.Count(static warning => warning.Advisory));
    }
}
