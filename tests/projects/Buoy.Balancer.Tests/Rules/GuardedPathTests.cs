using System.Text;
using Buoy.Balancer.Loading;
using Buoy.Http;

namespace Buoy.Balancer.Tests.Rules;

/// <summary>tests/cluster/e2e/serving/test_spellings.py draws further spellings, and asks nginx and Apache.</summary>
public sealed class GuardedPathTests
{
    [Theory]
    [InlineData("/admin", "/admin /admin/ /admin/a //admin /%61dmin /ADMIN /./admin /x/../admin /%2fadmin /admin/%zz")]
    [InlineData("/admin", "/x/%2e%2e/admin /x%2F..%2Fadmin /admin/.. /admin;a /;a%2Fb/admin /x/..;/admin")]
    [InlineData("/admin", "/x\\..\\admin /admin. /admin%00 //x/admin /\\x/admin")]
    [InlineData("/app/admin/", "/app/admin /app//admin/a /app/x/../admin /x/../app/./admin")]
    [InlineData("/caf%C3%A9", "/caf%c3%a9/a")]
    [InlineData("/", "/ /a")]
    public void Spellings_ReachThePath(string guarded, string paths) =>
        Assert.All(paths.Split(' '), path => Assert.True(Reaches(guarded, path)));

    [Theory]
    [InlineData("/admin", "/ /administrator /blog/admin /a//b%2Fadmin /admin.css /%2561dmin /x/../y /a%")]
    [InlineData("/app/admin", "/app /admin /app/x/admin /admin/../app")]
    public void OtherPaths_StayOpen(string guarded, string paths) =>
        Assert.All(paths.Split(' '), path => Assert.False(Reaches(guarded, path)));

    [Fact]
    public void LongPath_IsReadWhole() => Assert.True(Reaches("/admin", new string('/', 60_000) + "admin"));

    [Theory]
    [InlineData("acl guarded path_reaches(/admin)", false)]
    [InlineData("acl guarded path_reaches(/admin) /private", true)]
    [InlineData("http-request deny if { path_reaches(/admin) /private }", true)]
    public void SecondPath_ThatWouldStayOpen_IsRefused(string line, bool isRefused)
    {
        string file = Path.GetTempFileName();
        File.WriteAllText(file, $"backend web\n  mode http\n  {line}\n");
        var loaded = ConfigurationLoader.Load([file], new());
        File.Delete(file);
        Assert.Equal(isRefused, loaded.Diagnostics.Any(static said => said.Text.Contains("takes no further path")));
    }

    private static bool Reaches(string guarded, string path) =>
        new GuardedPath(Encoding.ASCII.GetBytes(guarded)).IsReachedBy(Encoding.ASCII.GetBytes(path));
}
