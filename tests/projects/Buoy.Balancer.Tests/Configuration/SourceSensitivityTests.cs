using Buoy.Balancer.Configuration;

namespace Buoy.Balancer.Tests.Configuration;

/// <summary>Which backends protection=auto leaves out.</summary>
public sealed class SourceSensitivityTests
{
    [Theory]
    [InlineData("server s 192.0.2.1:6443 check", null)]
    [InlineData("option redis-check\nserver s 192.0.2.1:6379 check", null)]
    [InlineData("server s 192.0.2.1:80 send-proxy", "it sends the PROXY protocol")]
    [InlineData("server s 192.0.2.1:80\nserver t 192.0.2.2:80 send-proxy-v2-ssl-cn", "it sends the PROXY protocol")]
    [InlineData("default-server send-proxy-v2\nserver s 192.0.2.1:80", "it sends the PROXY protocol")]
    [InlineData("option pgsql-check user u\nserver s 192.0.2.1:80", "its checks speak PostgreSQL")]
    [InlineData("option mysql-check\nserver s 192.0.2.1:80", "its checks speak MySQL")]
    [InlineData("option smtpchk\nserver s 192.0.2.1:80", "its checks speak SMTP")]
    [InlineData("option ldap-check\nserver s 192.0.2.1:80", "its checks speak LDAP")]
    [InlineData("server s 192.0.2.1:80 healthcheck h\nhealthcheck h\ntype smtpchk", "its checks speak SMTP")]
    [InlineData("option httpchk\nserver s 192.0.2.1:5432 check port 8008", "it uses PostgreSQL's port 5432")]
    [InlineData("server s 192.0.2.1:3306", "it uses MySQL's port 3306")]
    [InlineData("server s 192.0.2.1:587", "it uses SMTP's port 587")]
    [InlineData("server s 192.0.2.1:636", "it uses LDAP's port 636")]
    public void Backend_IsJudgedByItsServersAndChecks(string lines, string? why) =>
        Assert.Equal(why, Of($"backend b\n{lines}\n"));

    [Theory]
    [InlineData("default_backend b", ":13306", "it uses MySQL's port 3306")]
    [InlineData("use_backend b if { dst_port 3306 }", "", "it uses MySQL's port 3306")]
    [InlineData("use_backend b if { dst_port 443 }", ":443", null)]
    [InlineData("", "", null)]
    public void Backend_IsJudgedByThePortThatLeadsToIt(string route, string port, string? why) =>
        Assert.Equal(why, Of($"frontend f\nbind :3306,:443\n{route}\nbackend b\nserver s 192.0.2.1{port}\n"));

    private static string? Of(string text)
    {
        var loaded = ConfigurationCase.Load(text);
        Assert.True(loaded.Config is not null, string.Join('\n', loaded.Diagnostics));
        return SourceSensitivity.Of(loaded.Config, loaded.Config.Proxies.Single(static p => p.Name == "b").Index);
    }
}
