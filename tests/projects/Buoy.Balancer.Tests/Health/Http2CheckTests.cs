using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Control;
using Buoy.Balancer.Health;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Tests.Control;
using Buoy.Linux;

namespace Buoy.Balancer.Tests.Health;

/// <summary>The test turns the checker's loop itself, so the server is gone before the checker reads.</summary>
public sealed class Http2CheckTests
{
    private const string Settings = "000000040000000000", Status200 = "00000101050000000188";

    [Theory]
    [InlineData(Settings + Status200, true)]
    [InlineData(Settings, false)]
    public void ServerThatResetsAtOnce_IsJudgedByItsResponse(string frames, bool passes)
    {
        using var scratch = new Scratch();
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        File.WriteAllText(scratch["cfg"], $"""
            listen web
              bind 127.0.0.1:1
              mode http
              option httpchk
              server s {listener.LocalEndpoint} proto h2 check inter 60s

            """);
        using var rig = new ControlRig(ConfigurationLoader.Load([scratch["cfg"]]).Config!);
        using var loop = new EventLoop();
        CheckReport? report = null;
        using var checker = new HealthChecker(loop, rig.State, (_, r, _) => report = r, (_, _, _) => { }, _ => "");
        checker.Start(rig.Plane.Servers);
        TurnUntil(listener.Pending);
        using (var server = listener.AcceptSocket())
        {
            TurnUntil(() => server.Available > 0);
            server.Send(Convert.FromHexString(frames));
            server.LingerState = new LingerOption(true, 0);
        }

        TurnUntil(() => report is not null);
        Assert.Equal(passes, report!.Status == CheckStatus.L7Ok);

        void TurnUntil(Func<bool> isDone)
        {
            while (!isDone())
            {
                loop.RunOnce(10);
            }
        }
    }
}
