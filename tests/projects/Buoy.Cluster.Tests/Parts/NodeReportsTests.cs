using System.Text;
using System.Text.Json;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Membership;

namespace Buoy.Cluster.Tests.Parts;

public sealed class NodeReportsTests
{
    private const uint Self = 1;

    private static readonly ReportCodec<NodeProbes> Codec =
        new(RingMessageKind.ProbeResults, ControlJson.Default.NodeProbes);

    private readonly List<byte[]> _sent = [];
    private readonly NodeReports<NodeProbes> _reports;
    private bool _maySend = true;

    public NodeReportsTests() => _reports = new(Self, Codec, _sent.Add, () => _maySend);

    private IEnumerable<string> Sent => _sent.Select(static message => Codec.Read(message)!.Node);

    private IEnumerable<string> Kept => _reports.ByNode.Values.Select(static report => report.Node);

    [Fact]
    public void Report_IsSentAtFirst_AfterAChange_AndAfterEachView()
    {
        _reports.Publish(static () => Of("first"));
        _reports.Publish(static () => throw new InvalidOperationException("it is not due"));
        _reports.MarkChanged();
        _reports.Publish(static () => Of("changed"));
        _reports.OnView(View());
        _reports.Publish(static () => Of("view"));
        Assert.Equal(["first", "changed", "view"], Sent);
    }

    [Fact]
    public void Report_ThatMayNotBeSentYet_StaysDue()
    {
        _maySend = false;
        _reports.Publish(static () => Of("early"));
        Assert.False(_reports.TrySend(Of("early")));
        _maySend = true;
        _reports.Publish(static () => Of("late"));
        Assert.True(_reports.TrySend(Of("again")));
        Assert.Equal(["late", "again"], Sent);
    }

    [Fact]
    public void LastReport_OfEachOtherNode_IsKeptInTheOrderOfIds()
    {
        _reports.OnMessage(3, Codec.Write(Of("old")));
        _reports.OnMessage(3, Codec.Write(Of("lb3")));
        Assert.Equal("lb2", _reports.OnMessage(2, Codec.Write(Of("lb2")))?.Node);
        Assert.Null(_reports.OnMessage(Self, Codec.Write(Of("lb1"))));
        Assert.Equal(["lb2", "lb3"], Kept);
    }

    [Fact]
    public void OwnReport_IfItIsKept_CountsOnlyFromTheRing()
    {
        var reports = new NodeReports<NodeProbes>(Self, Codec, _sent.Add) { KeepsOwn = true };
        reports.Publish(static () => Of("lb1"));
        Assert.Empty(reports.ByNode);
        reports.OnMessage(Self, _sent[0]);
        Assert.Equal("lb1", reports.ByNode[Self].Node);
    }

    [Fact]
    public void Report_OfANodeThatIsBackWithANewDaemon_IsForgotten()
    {
        _reports.OnMessage(2, Codec.Write(Of("lb2")));
        _reports.OnMessage(3, Codec.Write(Of("lb3")));
        _reports.OnView(View() with { Left = [2], Came = [2] });
        Assert.Equal(["lb3"], Kept);
    }

    [Fact]
    public void Message_ThatIsDamaged_ThrowsAndLeavesTheLastReport()
    {
        _reports.OnMessage(2, Codec.Write(Of("lb2")));
        Assert.Throws<JsonException>(() => _reports.OnMessage(2, "!no JSON"u8));
        Assert.Equal(["lb2"], Kept);
    }

    [Fact]
    public void Message_IsItsHeaderAndThenJson()
    {
        const string Json = """{"Recipients":[]}""";
        var codec = new ReportCodec<NodeAlerts>([34, (byte)'r'], AlertJson.Default.NodeAlerts);
        Assert.Equal([34, (byte)'r', .. Encoding.UTF8.GetBytes(Json)], codec.Write(new([])));
        Assert.Empty(codec.Read([34, (byte)'r', .. Encoding.UTF8.GetBytes(Json)])!.Recipients);
        Assert.Equal([33, (byte)'{'], Codec.Write(Of("lb1"))[..2]);
    }

    private static NodeProbes Of(string node) => new(node, [], []);

    private static ClusterView View() =>
        new(new(4, 1), [new(1, "lb1", 1), new(2, "lb2", 1), new(3, "lb3", 1)], [], [], true, 0);
}
