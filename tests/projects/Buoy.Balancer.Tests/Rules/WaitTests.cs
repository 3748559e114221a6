using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Tests.Rules;

/// <summary>An action that the engine has never heard of waits in every stage that allows it.</summary>
public sealed class WaitTests : IDisposable
{
    private readonly Control.Scratch _files = new();
    private readonly AnsweringServer _server = new("s");

    public void Dispose()
    {
        _files.Dispose();
        _server.Dispose();
    }

    private sealed class Waiter(bool wakes) : RuleAction, IPendingAction
    {
        public int Runs, Resumes, Cancels;

        public override RuleResult Run(RuleRun run)
        {
            Runs++;
            _ = wakes ? Task.Run(run.Waker.Wake) : null;
            return run.Wait(this, int.MaxValue);
        }

        public RuleResult Resume(RuleRun run)
        {
            Resumes++;
            return RuleResult.Continue;
        }

        public void Cancel() => Cancels++;
    }

    [Theory]
    [InlineData("http", 7)]
    [InlineData("tcp", 3)]
    public void Action_InEveryList_RunsOnceAndIsResumedOnce(string mode, int lists)
    {
        var waiter = new Waiter(wakes: true);
        using var plane = Start(mode, waiter);
        using var client = Connect(plane);
        byte[] response = new byte[12];
        client.GetStream().ReadExactly(response);
        Assert.Equal("HTTP/1.1 200"u8, response);
        Assert.Equal((lists, lists, 0), (waiter.Runs, waiter.Resumes, waiter.Cancels));
    }

    [Theory]
    [InlineData("http")]
    [InlineData("tcp")]
    public void Wait_OfAClientThatResets_IsCancelledOnce(string mode)
    {
        var waiter = new Waiter(wakes: false);
        using (var plane = Start(mode, waiter))
        {
            using var client = Connect(plane);
            Assert.True(SpinWait.SpinUntil(() => Volatile.Read(ref waiter.Runs) > 0, 30_000));
            client.Client.Close(0);
            Assert.True(SpinWait.SpinUntil(() => Volatile.Read(ref waiter.Cancels) > 0, 30_000));
        }

        Assert.Equal((1, 0, 1), (waiter.Runs, waiter.Resumes, waiter.Cancels));
    }

    private static System.Net.Sockets.TcpClient Connect(LoadedPlane plane)
    {
        var client = new System.Net.Sockets.TcpClient("127.0.0.1", plane.Port) { ReceiveTimeout = 30_000 };
        client.Client.Send("GET / HTTP/1.1\r\nhost: a\r\n\r\n"u8);
        return client;
    }

    private LoadedPlane Start(string mode, Waiter waiter)
    {
        var list = new RuleList([new Rule(waiter, null, default)]);
        var rules = new ProxyRules { Content = list, Request = list, ResponseContent = list, Response = list };
        return new(_files["haproxy.cfg"],
            $"defaults\nmode {mode}\nfrontend f\nbind @BIND@\ndefault_backend b\n"
            + $"backend b\nserver s 127.0.0.1:{_server.Port}",
            config => config with { Proxies = [.. config.Proxies.Select(p => p with { Rules = rules })] });
    }
}
