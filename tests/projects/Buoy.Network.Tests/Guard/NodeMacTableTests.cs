using System.Net;
using Buoy.Network.Guard;

namespace Buoy.Network.Tests.Guard;

public sealed class NodeMacTableTests
{
    private static readonly MacAddress Mac = new(0x020000000001);
    private static readonly string Text = NodeMacTable.Write("n1", new Dictionary<MacAddress, IPAddress[]>
    {
        [Mac] = [IPAddress.Parse("fe80::1"), IPAddress.Parse("192.0.2.9"), IPAddress.Parse("192.0.2.1")],
    });

    [Fact]
    public void Hear_OfTheSameTwice_IsNewsOnce()
    {
        var table = new NodeMacTable();
        Assert.Equal((true, false), (table.Receive(1, Text), table.Receive(1, Text)));
        Assert.Equal(new GuardMember("n1", true), table.Members([1])[Mac]);
        Assert.Equal(new GuardMember("n1", false), table.Members([2])[Mac]);
    }

    [Fact]
    public void Machine_WithANewId_ReplacesItsFormerEntry()
    {
        var table = new NodeMacTable();
        _ = table.Receive(1, Text);
        _ = table.Receive(4, $"n1\n{Mac} 192.0.2.4\n");
        Assert.Equal([(4u, IPAddress.Parse("192.0.2.4"))], table.AddressesOfNodes());
    }

    [Theory]
    [InlineData("")]
    [InlineData("n1\n02:00:00:00:00:01 192.0.2\n02:00 192.0.2.1")]
    [InlineData("n1\n \n")]
    public void Hear_OfWhatIsNoStation_SaysSoAndKeepsWhatItHad(string text)
    {
        var table = new NodeMacTable();
        _ = table.Receive(1, Text);
        Assert.Null(table.Receive(1, text));
        Assert.Single(table.Members([]));
    }

    [Fact]
    public void AddressOf_IsAnotherOneOfTheSameFamily()
    {
        var table = new NodeMacTable();
        _ = table.Receive(1, Text);
        Assert.Equal("192.0.2.1", table.AddressOf(Mac, IPAddress.Parse("192.0.2.9"))?.ToString());
        Assert.Null(table.AddressOf(Mac, IPAddress.Parse("2001:db8::1")));
    }

    [Fact]
    public void Load_TakesWhatWasSaved_AndNamesTheRest()
    {
        var table = new NodeMacTable();
        _ = table.Receive(1, Text);
        _ = table.Receive(7, "n7\n");
        var next = new NodeMacTable();
        Assert.Equal(["x"], next.Load(table.Save() + "\nx"));
        Assert.Equal(table.Save(), next.Save());
    }
}
