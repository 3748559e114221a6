using Buoy.Linux;
using Buoy.Tests;

namespace Buoy.Agents.Tests;

/// <summary>What a balancer that waits is told; a script stands for it.</summary>
public sealed class StandbyBalancersTests
{
    /// <summary>It takes two signals that wait in the order of their numbers: "listen", then "pause".</summary>
    private const string Script = """
        import signal, sys
        both = {signal.SIGTTIN, signal.SIGTTOU}
        signal.pthread_sigmask(signal.SIG_BLOCK, both)
        print("waits", flush=True)
        while signal.sigpending() < both:
            signal.sigtimedwait([signal.SIGUSR2], 0.001)
        while True:
            print("listens" if signal.sigwait(both) == signal.SIGTTIN else "paused", flush=True)
        """;

    [Fact]
    [Long(Tier.RealTime)]
    public void Balancer_ThatTakesPauseAndListenInTheWrongOrder_ListensInTheEnd()
    {
        string python = SharedData.RequireProgram("python3");
        var folder = Directory.CreateTempSubdirectory("buoy-standby-");
        using var loop = new EventLoop();
        List<string> said = [];
        using (var standbys = new StandbyBalancers(loop, folder.FullName,
            _ => BalancerProcess.Start(
                loop, python, ["-c", Script], new() { ["PATH"] = "/usr/bin:/bin" }, null, null, null, [], int.MaxValue,
                said.Add),
            static (_, _) => { }))
        {
            standbys.Want(["lb"]);
            loop.Until(() => said.Contains("waits"));
            standbys.Listen("lb", false);
            standbys.Listen("lb", true);
            loop.Until(() => said.Contains("paused") && said[^1] == "listens");
        }

        folder.Delete(recursive: true);
    }
}
