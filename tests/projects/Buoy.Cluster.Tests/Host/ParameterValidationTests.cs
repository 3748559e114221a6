using System.Xml.Linq;
using Buoy.Agents;
using Buoy.Catalog;
using Buoy.Cluster.Controller.Validation;
using Buoy.Linux;

namespace Buoy.Cluster.Tests;

/// <summary>Which changes of a built-in agent's parameters reach the CIB.</summary>
public sealed class ParameterValidationTests
{
    private const string Ip = "ip=192.0.2.1";

    [Theory]
    [InlineData("", "reset_delay=2.5s drain_limit=1d", null)]
    [InlineData("", "reset_delay=3000", "a number without a unit is seconds")]
    [InlineData("", "early_takeover=flase", "r: parameter early_takeover=\"flase\": expected true or false")]
    [InlineData("", "cidr_netmask=/27", "a prefix length")]
    [InlineData("", "ip=", "ip is mandatory")]
    [InlineData("", "announce=probe", "crm configure edit r")]
    [InlineData("", "announce=probe probe_port=61000", null)]
    [InlineData("nodad=x", "nodad=x reset_delay=2s", null)]
    [InlineData("nodad=x", "nodad=x reset_delay=2min", "reset_delay")]
    [InlineData("nodad=x", "nodad=z", "nodad")]
    [InlineData("ip=x cidr_netmask=x", "cidr_netmask=x", null)]
    public void Change_IsRefusedOnlyForANewMistake(string before, string after, string? expected) =>
        Assert.Contains(expected ?? "accepted", Refusal(Address(before), Address(after)) ?? "accepted");

    [Theory]
    [InlineData("4s,lb1:5min", false)]
    [InlineData("0", false)]
    [InlineData("5mn", true)]
    [InlineData("4s,lb1", true)]
    [InlineData("4s;lb1:5:0", true)]
    public void PreemptDelay_IsRefusedIfNewAndUnreadable(string delay, bool isRefused)
    {
        var delayed = Address("");
        delayed.Add(Set("meta_attributes", $"preempt-delay={delay}"));
        Assert.Equal(isRefused, Refusal(Address(""), delayed) is not null);
        var renamed = new XElement(delayed);
        renamed.SetAttributeValue("id", "other");
        Assert.Null(Refusal(delayed, renamed));
    }

    [Fact]
    public void Extraconf_WithADirectory_HasItsRelativeFilesThere() =>
        Assert.Equal(["/a.cfg", "/srv/b.cfg"], BalancerArguments.Files("/a.cfg", "-f b.cfg -C /srv"));

    [Fact]
    public void StoredMistake_BlocksNoRename()
    {
        var renamed = Address("nodad=x");
        renamed.SetAttributeValue("id", "other");
        Assert.Null(Refusal(Address("nodad=x"), renamed));
    }

    [Theory]
    [InlineData("announce=probe", false)]
    [InlineData("announce=prob", true)]
    [InlineData("announce=probe", false, "maintenance=true")]
    [InlineData("announce=prob", true, "maintenance=true")]
    public void StoppedResource_ChangesStepByStep(string change, bool isRefused, string meta = "target-role=Stopped")
    {
        var stopped = Address(change);
        stopped.Add(Set("meta_attributes", meta));
        Assert.Equal(isRefused, Refusal(Address(""), stopped) is not null);
    }

    [Theory]
    [InlineData("ip=2001:db8::1 cidr_netmask=64", false)]
    [InlineData("cidr_netmask=64", true)]
    public void ValuesUnderARule_AreReadToo(string values, bool isRefused)
    {
        var (ruled, set) = (Address("cidr_netmask=24"), Set("instance_attributes", values));
        set.Add(new XElement("rule"));
        ruled.Add(set);
        Assert.Equal(isRefused, Refusal(Address(""), ruled) is not null);
    }

    [Theory]
    [InlineData("2.5s", 2500L)]
    [InlineData(".5", 500L)]
    [InlineData("2 Minutes", 120_000L)]
    [InlineData("1h30m", 5_400_000L)]
    [InlineData("100us", 1L)]
    [InlineData("1m30", null)]
    [InlineData("2,5s", null)]
    [InlineData("1.2.3s", null)]
    [InlineData("1099511627776d", null)]
    [InlineData("", null)]
    public void Time_TakesFractionsAndUnits(string text, long? ms) => Assert.Equal(ms, Interval.Parse(text, 1000));

    /// <summary>The executor runs the agent itself, as for an operation of the cluster.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void AnyValue_OfAnyParameter_IsEitherRefusedOrReadable(int seed)
    {
        const int NotConfigured = 6, ValuesPerParameter = 15;
        string[] starts = ["", "0", "1", "2.5", "27", "3000", "-1", "99999999999999999999", "true", "flase", "off",
            "/", "192.0.2.7", "fe80::1", "route", "probe", "80:81", "http://127.0.0.1/", "ö"];
        string[] ends = ["", "", "", "", "s", "ms", "min", "d", "/27", "x"];
        var (random, directory) = (new Random(seed), Directory.CreateTempSubdirectory());
        using var loop = new EventLoop();
        using var executor = new AgentExecutor(
            loop, new AgentExecutorOptions { StateDirectory = directory.FullName, BalancerCommand = ["/bin/true"] });
        List<(string Change, bool IsRefused, bool IsReadable)> results = [];
        int total = BuiltInAgents.All.Sum(static a => a.Parameters.Count) * ValuesPerParameter;
        foreach (var agent in BuiltInAgents.All)
        {
            string valid = agent.Type switch { "IPaddr2" => Ip, "Check" => "script=true", _ => "" };
            foreach (var parameter in agent.Parameters.SelectMany(static p => Enumerable.Repeat(p, ValuesPerParameter)))
            {
                string change = $"{valid} {parameter.Name}={Any(starts)}{Any(ends)}";
                bool isRefused = Refusal(Primitive(agent, valid), Primitive(agent, change)) is not null;
                executor.Execute(Validation(agent, change), result =>
                {
                    results.Add(($"{agent.Type} {change}", isRefused, result.Rc != NotConfigured));
                    if (results.Count == total)
                    {
                        loop.Stop();
                    }
                });
            }
        }

        loop.Schedule(60_000, loop.Stop);
        loop.Run();
        directory.Delete(recursive: true);
        Assert.Equal(total, results.Count);
        Assert.DoesNotContain(results, static r => r.IsRefused == r.IsReadable);
        Assert.InRange(results.Count(static r => r.IsRefused), total / 5, total * 4 / 5);

        string Any(string[] texts) => texts[random.Next(texts.Length)];
    }

    private static AgentRequest Validation(AgentDeclaration agent, string pairs) =>
        new(new AgentName("ocf", agent.Provider, agent.Type), agent.Type, "validate-all", 0, 60_000, 0, Pairs(pairs));

    private static string? Refusal(XElement before, XElement after) =>
        ParameterValidation.Refusal(CibOf(before), CibOf(after));

    private static XElement CibOf(XElement primitive) =>
        new("cib", new XElement("configuration", new XElement("resources", primitive)));

    private static XElement Address(string pairs) => Primitive(BuiltInAgents.IpAddress, $"{Ip} {pairs}");

    private static XElement Primitive(AgentDeclaration agent, string pairs) => new("primitive",
        new XAttribute("id", "r"), new XAttribute("class", "ocf"), new XAttribute("provider", agent.Provider),
        new XAttribute("type", agent.Type), Set("instance_attributes", pairs));

    private static XElement Set(string kind, string pairs) => new(kind, Pairs(pairs).Select(static p =>
        new XElement("nvpair", new XAttribute("name", p.Key), new XAttribute("value", p.Value))));

    /// <summary>The last value of a name counts.</summary>
    private static Dictionary<string, string> Pairs(string text) =>
        text.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(static pair => pair.Split('='))
            .GroupBy(static pair => pair[0]).ToDictionary(static same => same.Key, static same => same.Last()[1]);
}
