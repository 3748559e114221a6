using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using Buoy.Balancer.Loading;
using Buoy.Balancer.State;
using Buoy.Balancer.Tests.Control;

namespace Buoy.Balancer.Tests.Stats;

/// <summary>The page's own form names its backend, refuses as <c>buoy server</c> does, and tells the result.</summary>
public sealed partial class StatsFormTests : IDisposable
{
    private const string Servers = " server web1 127.0.0.1:1\n server web2 127.0.0.1:2\n";
    private const string Shop = "backend shop\n" + Servers;

    private const string Tracking = """
        backend shop
         server web1 127.0.0.1:1 check inter 1h rise 1 fall 9 init-state fully-up
         server web2 127.0.0.1:2 track web1

        """;

    private readonly Scratch _scratch = new();

    public void Dispose() => _scratch.Dispose();

    [Theory]
    [InlineData("backend api\n" + Servers + Shop, "DONE", "no check,no check,MAINT,no check")]
    [InlineData("backend api\n" + Servers, "ERRP", "no check,no check")]
    public void Form_FromBeforeACommit_ActsOnItsOwnBackendOrNone(string later, string result, string states)
    {
        string fields;
        using (var before = Start(Shop))
        {
            fields = HiddenFields(before);
        }

        using var rig = Start(later);
        Assert.Equal(result, Post(rig, $"s=web1&action=maint&{fields}"));
        Assert.Equal(states, States());
    }

    [Fact]
    public void Form_OfARemovedBackendWhoseNameIsANumber_IsNotTakenForAnId()
    {
        using var rig = Start("backend api\n id 7\n" + Servers);
        Assert.Equal("ERRP", Post(rig, "s=web1&action=maint&b=7&page=1"));
        Assert.Equal("DONE", Post(rig, "s=web1&action=maint&b=7"));
    }

    [Theory]
    [InlineData("drain")]
    [InlineData("maint")]
    [InlineData("hdown")]
    [InlineData("hnolb")]
    public void Form_ThatLeavesNoServer_IsRefusedUntilItIsForced(string action)
    {
        using var rig = Start(Shop);
        string form = $"action={action}&{HiddenFields(rig)}";
        Assert.Equal("LAST", Post(rig, $"s=web1&s=web2&{form}"));
        Assert.Equal("no check,no check", States());
        Assert.Equal("DONE", Post(rig, $"s=web1&{form}"));
        Assert.Equal("LAST", Post(rig, $"s=web2&{form}"));

        Assert.DoesNotContain("name=\"force\"", Ask(rig, "GET", "/st", ""));
        Assert.Contains("name=\"force\"", Ask(rig, "GET", "/st;st=LAST", ""));
        Assert.Equal("DONE", Post(rig, $"s=web2&force=on&{form}"));

        // Nobody is served already, so nothing is lost.
        Assert.Equal("DONE", Post(rig, $"s=web1&s=web2&action=maint&{HiddenFields(rig)}"));
    }

    [Theory]
    [InlineData(Tracking, "LAST")]
    [InlineData("backend shop\n server web1 127.0.0.1:1\n server web2 127.0.0.1:2 weight 0\n", "LAST")]
    [InlineData("backend shop\n server web1 127.0.0.1:1\n server web2 127.0.0.1:2 backup\n", "DONE")]
    public void Form_CountsOnlyServersThatWouldTakeClients(string backend, string result)
    {
        using var rig = Start(backend);
        Assert.Equal(result, Post(rig, $"s=web1&action=maint&{HiddenFields(rig)}"));
    }

    [Fact]
    public void Form_WithAnUnknownServer_ChangesNone()
    {
        using var rig = Start(Shop);
        Assert.Equal("ERRP", Post(rig, $"s=web1&s=gone&action=maint&{HiddenFields(rig)}"));
        Assert.Equal("no check,no check", States());
    }

    [Theory]
    [InlineData("s=web2&action=hdown&b=shop", "NONE")]
    [InlineData("s=web2&action=hdown&b=shop&page=1", "NONE")]
    [InlineData("s=web1&s=web2&action=hrunn&b=shop&page=1", "PART")]
    [InlineData("s=web1&s=web2&action=dhlth&b=shop&page=1", "PART")]
    [InlineData("s=web1&s=web2&action=dhlth&b=shop", "DONE")]
    public void Action_ThatAServerRefuses_IsNoSuccess(string form, string result)
    {
        using var rig = Start(Tracking);
        Assert.Equal(result, Post(rig, form));
    }

    [Theory]
    [InlineData("%237")]
    [InlineData("shop")]
    public void Script_WithTheFormOfHaproxy_TakesOutAllServers(string backend)
    {
        using var rig = Start("backend shop\n id 7\n" + Servers);
        Assert.Equal("DONE", Post(rig, $"s=web1&s=web2&action=maint&b={backend}"));
        Assert.Equal("MAINT,MAINT", States());
    }

    private static string HiddenFields(ControlRig rig) => string.Join('&', Hidden().Matches(Ask(rig, "GET", "/st", ""))
        .Select(static m => $"{m.Groups[1]}={Uri.EscapeDataString(m.Groups[2].Value)}"));

    private static string Post(ControlRig rig, string form) =>
        Result().Match(Ask(rig, "POST", "/st", form)).Groups[1].Value;

    private static string Ask(ControlRig rig, string method, string target, string body)
    {
        var said = new TaskCompletionSource<string>();
        var client = new IPEndPoint(IPAddress.Loopback, 1);
        rig.Plane.Local.Respond(new LocalRequest(0, method, target, [], Encoding.ASCII.GetBytes(body), client),
            reply => said.TrySetResult(Encoding.UTF8.GetString(reply.Bytes.Span)));
        return said.Task.WaitAsync(TimeSpan.FromSeconds(30)).GetAwaiter().GetResult();
    }

    [GeneratedRegex("<input type=\"hidden\" name=\"([^\"]*)\" value=\"([^\"]*)\">")]
    private static partial Regex Hidden();

    [GeneratedRegex(";st=([A-Z]+)")]
    private static partial Regex Result();

    private ControlRig Start(string backends)
    {
        File.WriteAllText(_scratch["haproxy.cfg"], $"""
            global
             stats socket {_scratch["api.sock"]} level admin
            defaults
             mode http
            frontend page
             bind 127.0.0.1:3
             stats uri /st
             stats admin if TRUE
            {backends}
            """);
        return new ControlRig(ConfigurationLoader.Load([_scratch["haproxy.cfg"]]).Config!, maxConn: 100).Start();
    }

    private string States() => string.Join(',', CliClient.Ask(_scratch["api.sock"], "show stat -1 4 -1").Split('\n')
        .Where(static line => line.Contains(",web")).Select(static line => line.Split(',')[17]));
}
