using Buoy.Balancer.Loading;
using Buoy.Features.Check;

namespace Buoy.Features.Tests;

/// <summary>What buoy check says on frontends that pass their clients to another one.</summary>
public sealed class ChainCheckTests
{
    [Theory]
    [InlineData("127.0.0.1:81", "127.0.0.1:81", "", 1)]
    [InlineData("localhost:81", ":81", "", 1)]
    [InlineData("abns@inner", "abns@inner", "maxconn 100", 1)]
    [InlineData("abns@inner", "abns@inner", "maxconn 50", 0)]
    [InlineData("abns@inner", "abns@inner", "maxconn 50\nfrontend c\nbind :82\nmaxconn 50\ndefault_backend via", 2)]
    [InlineData("192.0.2.1:81", ":81", "", 0)]
    [InlineData("127.0.0.1:82", ":81", "", 0)]
    public void Chain_ThatCanFillTheGlobalLimit_IsNamed(string server, string bind, string more, int warnings)
    {
        string path = Path.GetTempFileName();
        File.WriteAllText(path, $"global\nmaxconn 100\nfrontend a\nbind :80\nuse_backend via if TRUE\n{more}\n"
            + $"backend via\nserver s {server}\nfrontend b\nbind {bind}\n");
        var config = ConfigurationLoader.Load([path]).Config;
        File.Delete(path);
        Assert.NotNull(config);
        Assert.Equal(warnings,
            ConfigWarnings.Of(new CheckedFiles(config, null, null))
                .Count(t => t.Text.Contains("passes its clients to b")));
    }
}
