using System.Xml.Linq;
using Buoy.Scheduler.Explaining;
using Buoy.Scheduler.Tests.Rules;

namespace Buoy.Scheduler.Tests;

public sealed class ExplainTests
{
    private static readonly DateTimeOffset Now = new(2026, 11, 22, 14, 0, 0, TimeSpan.Zero);

    private static XElement Live() => SmallCluster.Read(
    [
        "nodes hapx-node01 hapx-node02",
        "primitive virtual-ip-resource ocf:heartbeat:IPaddr2 migration-threshold=2 op monitor/20s",
        "primitive haproxy-resource ocf:heartbeat:haproxy op monitor/20s",
        "colocation virtual-ip-resource haproxy-resource INFINITY",
        "order virtual-ip-resource haproxy-resource",
        "on hapx-node01 virtual-ip-resource running",
        "on hapx-node01 haproxy-resource running",
    ]);

    [Fact]
    public void Of_LiveCib_SaysWhereAndWhy()
    {
        Explanation ip = Assert.Single(Explain.Of(Live(), Now, PosixRegex.Match, "virtual-ip-resource")!);

        Assert.Equal("virtual-ip-resource runs on hapx-node01 and stays there.", ip.Headline);
        Assert.Contains("it must be where haproxy-resource is, and that is hapx-node01", ip.Why);
        Assert.Equal("to see why haproxy-resource is there: buoy explain haproxy-resource", ip.Why[^1]);
        Assert.Equal("impossible", ip.Nodes.Single(n => n.Node == "hapx-node02").Verdict);
        Assert.Empty(ip.Blocks);
    }

    [Fact]
    public void Of_NodeInStandby_NamesTheMoveAndItsCause()
    {
        XElement cib = Live();
        cib.Descendants("node").First(n => (string?)n.Attribute("uname") == "hapx-node01").Add(
            XElement.Parse(
                "<instance_attributes id='a'><nvpair id='b' name='standby' value='on'/></instance_attributes>"));

        Explanation haproxy = Assert.Single(Explain.Of(cib, Now, PosixRegex.Match, "haproxy-resource")!);

        Assert.Equal("haproxy-resource runs on hapx-node01 and is about to move to hapx-node02.", haproxy.Headline);
        Assert.Contains(haproxy.Nodes.Single(n => n.Node == "hapx-node01").Reasons, r => r.Contains("standby"));
    }

    [Theory]
    [InlineData("target-role", "Stopped", "switched off", "about to stop")]
    [InlineData("is-managed", "false", "not managed", "stays there")]
    public void Of_WhatAnOperatorDid_IsNamedWithTheCommandThatUndoesIt(
        string option, string value, string words, string headline)
    {
        XElement cib = Live();
        cib.Descendants("primitive").First(p => (string?)p.Attribute("id") == "haproxy-resource").Add(XElement.Parse(
            $"<meta_attributes id='a'><nvpair id='b' name='{option}' value='{value}'/></meta_attributes>"));

        Explanation haproxy = Assert.Single(Explain.Of(cib, Now, PosixRegex.Match, "haproxy-resource")!);

        Assert.Contains(headline, haproxy.Headline);
        Assert.Contains(haproxy.Blocks, b => b.Contains(words) && b.Contains("crm resource"));
    }

    [Fact]
    public void Of_NodeWithoutRoom_SaysWhatItLacks()
    {
        XElement cib = Live();
        cib.Descendants("cluster_property_set").First().Add(
            XElement.Parse("<nvpair id='s' name='placement-strategy' value='utilization'/>"));
        cib.Descendants("primitive").First(p => (string?)p.Attribute("id") == "haproxy-resource").Add(
            XElement.Parse("<utilization id='a'><nvpair id='b' name='cpu' value='2'/></utilization>"));
        cib.Descendants("node").First(n => (string?)n.Attribute("uname") == "hapx-node01").Add(
            XElement.Parse("<utilization id='c'><nvpair id='d' name='cpu' value='2'/></utilization>"));

        Explanation haproxy = Assert.Single(Explain.Of(cib, Now, PosixRegex.Match, "haproxy-resource")!);

        Assert.Contains(
            "the node has no room: 2 cpu needed, 0 free", haproxy.Nodes.Single(n => n.Node == "hapx-node02").Reasons);
    }

    [Fact]
    public void Run_NodeAndJson_TellOfThatNodeOnly()
    {
        string text = "";
        int code = ExplainCommand.Run(
            new("haproxy-resource", "hapx-node02", IsJson: true), Of,
                _ => new StringReader(Live().ToString()),
            t => text += t);

        Assert.Equal(0, code);
        using var json = System.Text.Json.JsonDocument.Parse(text);
        Assert.Equal("hapx-node02", json.RootElement[0].GetProperty("nodes")[0].GetProperty("node").GetString());
        Assert.Equal(1, json.RootElement[0].GetProperty("nodes").GetArrayLength());
    }

    [Theory]
    [InlineData("nobody", null, "there is no resource 'nobody'")]
    [InlineData("haproxy-resource", "nowhere", "there is no node 'nowhere'")]
    public void Run_WhatIsNotThere_IsNamed(string resource, string? node, string message)
    {
        string text = "";
        var args = new ExplainRequest(resource, node);

        Assert.Equal(105,
            ExplainCommand.Run(args, Of, _ => new StringReader(Live().ToString()), t => text += t));
        Assert.Contains(message, text);
    }

    [Fact]
    public void Resource_UnknownId_IsNull() => Assert.Null(Explain.Text(Of(Live(), "nobody")));

    private static IReadOnlyList<Explanation>? Of(XElement cib, string id) =>
        Explain.Of(cib, Now, PosixRegex.Match, id);
}
