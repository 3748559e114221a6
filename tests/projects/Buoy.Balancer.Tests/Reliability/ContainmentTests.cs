using Buoy.Balancer.Control;
using Buoy.Balancer.Host;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Tests.Control;
using Buoy.Balancer.Tests.Engine;

namespace Buoy.Balancer.Tests.Reliability;

/// <summary>Exceptions that belong to no connection.</summary>
public sealed class ContainmentTests
{
    [Fact]
    public void Logs_ThatThrowInEachTurn_EndNoConnection()
    {
        using var server = Backend.Echo();
        using var h = new Harness([server.Port]);
        using var client = h.Connect();
        h.Logs.FailsToFlush = true;
        for (int i = 0; i < 200; i++)
        {
            client.Send([(byte)i]);
            Assert.Equal([(byte)i], Harness.ReadExactly(client, 1));
        }
    }

    [Fact]
    public void ControlThread_ThatThrows_CountsAndLogsIt()
    {
        using var d = new Scratch();
        using var log = new LogListener(d["log"]);
        File.WriteAllText(d["cfg"], $"global\n log {d["log"]} local0\n");
        var config = ConfigurationLoader.Load([d["cfg"]]).Config!;
        var state = BalancerStates.Create(config, InitialAddresses.Resolve(config));
        using var control = new ControlPlane(state, [], new ControlOptions());
        using var plane = new BalancerParts().CreateDataPlane(state, control.Logs, null);
        Assert.Empty(control.Prepare());
        control.Start(plane);
        control.Post(static () => throw new InvalidOperationException("on purpose"));
        Assert.Contains("on purpose", log.WaitFor("Internal error"));
        Assert.Equal(1, state.InternalErrors.Count);
    }
}
