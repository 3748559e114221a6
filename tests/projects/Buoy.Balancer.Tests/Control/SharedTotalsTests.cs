using Buoy.Balancer.Control.Replication;
using Buoy.Balancer.Loading;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Tests.Control;

public sealed class SharedTotalsTests
{
    [Fact]
    public async Task Changes_OfOneServer_FormatOnlyItsRowAndKeepTheOthers()
    {
        using var scratch = new Scratch();
        File.WriteAllText(scratch["cfg"], "backend b\n server one 127.0.0.1:1\n server two 127.0.0.1:1\n");
        var config = ConfigurationLoader.Load([scratch["cfg"]]).Config!;
        using var active = new ControlRig(config, maxConn: 100).Start();
        using var standby = new ControlRig(config, maxConn: 100).Start();
        SharedTotals sender = new(active.Plane), receiver = new(standby.Plane);
        _ = await On(active, () => Count(0, Counter.BytesIn, 5));
        string[] before = await On(active, () => Count(1, Counter.BytesIn, 7));
        string[] after = await On(active, () => Count(1, Counter.ConnectErrors, 3));
        Assert.Same(before[Array.IndexOf(before, "Server b/one") + 1], after[Array.IndexOf(after, "Server b/one") + 1]);

        Assert.Equal(["one 5 0", "two 7 3"], await On(standby, () =>
        {
            _ = receiver.Take(after, isLate: false);
            receiver.Continue();
            return [.. standby.Plane.Statistics.Rows(details: false).Take(2).Select(receiver.Complete)
                .Select(static row => $"{row["svname"]} {row["bin"]} {row["econ"]}")];
        }));

        unsafe string[] Count(int server, Counter counter, long value)
        {
            var counters = active.Plane.State.Counters;
            counters.Block(0, counters.Server(server))[(int)counter] += value;
            counters.Block(0, counters.Backend(0))[(int)Counter.SessionsTotal]++;
            return sender.Changes().Single().Words;
        }
    }

    private static Task<string[]> On(ControlRig rig, Func<string[]> work)
    {
        var task = new Task<string[]>(work, TaskCreationOptions.RunContinuationsAsynchronously);
        rig.Plane.Post(task.RunSynchronously);
        return task;
    }
}
