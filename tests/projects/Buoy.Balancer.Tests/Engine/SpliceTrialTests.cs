using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Engine.Splicing;
using Buoy.Balancer.Loading;
using Buoy.Balancer.State;
using Buoy.Linux;
using Buoy.Splice;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>How a balancer learns, before a connect, that a server responds to a floating IP.</summary>
public sealed class SpliceTrialTests : IDisposable
{
    private static readonly IPAddress s_vip = IPAddress.Parse("192.0.2.1"), s_other = IPAddress.Parse("192.0.2.2");
    private readonly Socket _server = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly EventLoop _loop = new();
    private readonly ServerTable _table = new(1);
    private readonly Counters _counters = new(1, 1, 1, 0);
    private readonly List<IPAddress> _begun = [];
    private readonly SpliceProbes _trials;
    private bool _isWanted = true;

    public SpliceTrialTests()
    {
        _server.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        string file = Path.GetTempFileName();
        File.WriteAllText(file, $"backend api\n  mode tcp\n  server s {_server.LocalEndPoint}\n");
        var config = ConfigurationLoader.Load([file]).Config!;
        File.Delete(file);
        Publish();
        _trials = new SpliceProbes(new BalancerState(config, _counters, _table, 1), _loop, (from, _) =>
        {
            _begun.Add(from);
            return 0;
        }, (_, _, _) => _isWanted);
    }

    [Fact]
    public void Trial_ThatAStreamWaitsFor_GoesBeforeHundredsOfOthers()
    {
        _server.Listen(1024);
        var fronts = Enumerable.Range(1, 250).Select(Front).ToList();
        fronts.ForEach(_trials.TryAll);
        Assert.True(_trials.Await(Of(fronts[^1]), 1));
        _loop.RunOnce(0);
        Assert.Equal(fronts[^1].Address, _begun[0]);
        Assert.InRange(_begun.Count, 1, 20);
        Until(() => fronts.TrueForAll(f => Of(f).Responds));
        Assert.Equal(fronts.Count, _begun.Distinct().Count());
        Assert.False(_trials.Await(Of(fronts[^1]), 1));
    }

    [Fact]
    public void Server_ThatIsBack_IsTriedAtOnce_AndOneThatRespondsIsNotTriedAgain()
    {
        var front = Front(1);
        Until(() => !Of(front).IsWorthWaiting);
        Assert.False(Of(front).Responds);
        _server.Listen();
        Publish();
        Assert.True(_trials.Await(Of(front), 1));
        Until(() => Of(front).Responds);
        Publish();
        Assert.True(Of(front).Responds);
        _table.SetAddress(0, IPAddress.Loopback, 1);
        Assert.False(Of(front).Responds);
    }

    [Fact]
    public void Trial_ThatWasNotWantedForAWhile_RunsWhenItIsWantedAgain()
    {
        _server.Listen();
        var front = Front(1);
        _trials.TryAll(front);
        _isWanted = false;
        _loop.RunOnce(0);
        Assert.Empty(_begun);
        _isWanted = true;
        Until(() => Of(front).Responds);
    }

    [Fact]
    public void Stream_WaitsOnlyBriefly_IfTheLoopStalls()
    {
        var trial = Of(Front(1));
        Assert.Equal([true, true, false], ((long[])[1000, 1249, 1250]).Select(now => _trials.Await(trial, now)));
    }

    [Fact]
    public void Clients_OfAFloatingIPThatIsNotAnnouncedHere_WaitOnlyAfterAPause()
    {
        var known = Known([], [s_vip], null, 0);
        Assert.False(known.IsArriving(WireAddress.Of(s_other), 5000));
        Assert.Equal([true, true, false, false, true],
            ((long[])[5000, 5049, 5050, 6000, 7000]).Select(now => known.IsArriving(WireAddress.Of(s_vip), now)));
    }

    [Fact]
    public void FloatingIP_KeepsItsTrialsUntilItLeaves_AndItsLastClientsDoNotWait()
    {
        var first = Known([s_vip], [s_other], null, 0);
        var both = Known([s_vip, s_other], [], first, 10);
        Assert.Same(first.Own[0], both.Own[0]);
        var none = Known([], [s_vip, s_other], Known([s_other], [s_vip], both, 5000), 5010);
        Assert.False(none.IsArriving(WireAddress.Of(s_vip), 5020));
        Assert.True(none.IsArriving(WireAddress.Of(s_vip), 9000));
        Assert.NotSame(first.Own[0], Known([s_vip], [], none, 9001).Own[0]);
    }

    public void Dispose()
    {
        _loop.Dispose();
        _server.Dispose();
        _table.Dispose();
        _counters.Dispose();
    }

    private static KnownFloatingIps Known(
        IPAddress[] here, IPAddress[] elsewhere, KnownFloatingIps? former, long now) =>
        new(new ProtectionScope(here, 1, 2) { Elsewhere = elsewhere }, 1, former, now);

    private static SpliceProbes.ProbedIp Front(int number) => new(IPAddress.Parse($"127.0.1.{number}"), 1);

    private SpliceProbes.SourceProbe Of(SpliceProbes.ProbedIp front) => _trials.Of(front, _trials.TargetOf(0))!;

    private void Publish() => _table.SetAddress(0, IPAddress.Loopback, ((IPEndPoint)_server.LocalEndPoint!).Port);

    private void Until(Func<bool> holds)
    {
        for (long end = EventLoop.Now + 30_000; !holds(); _loop.RunOnce(10))
        {
            Assert.True(EventLoop.Now < end, "it did not happen within 30 s");
        }
    }
}
