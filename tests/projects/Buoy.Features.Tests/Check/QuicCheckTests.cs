using Buoy.Balancer.Loading;
using Buoy.Features.Check;

namespace Buoy.Features.Tests;

/// <summary>What buoy check says on QUIC binds.</summary>
public sealed class QuicCheckTests
{
    [Theory]
    [InlineData("192.0.2.1:443", 0)]
    [InlineData(":443", 0)]
    [InlineData("192.0.2.2:443", 1)]
    [InlineData(":80", 1)]
    public void QuicBind_WithoutTcpAtItsAddress_IsNamed(string tcp, int warnings)
    {
        string path = Path.GetTempFileName();
        File.WriteAllText(path, $"frontend a\nbind {tcp}\nfrontend b\nmode http\n"
            + "bind quic4@192.0.2.1:443 ssl strict-sni\n");
        var config = ConfigurationLoader.Load([path], new LoadOptions { QuicProblem = static () => null }).Config;
        File.Delete(path);
        Assert.Equal(warnings, ConfigWarnings.Of(new CheckedFiles(config, null, null))
            .Count(t => t.Place == $"{path}:5" && t.Text.Contains("has no TCP bind")));
    }
}
