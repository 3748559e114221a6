using System.Text;
using Buoy.Control;
using Buoy.Features.Relay;
using Buoy.Linux;

namespace Buoy.Features.Tests;

public sealed class ProbeRelayTests : IDisposable
{
    private readonly EventLoop _loop = new();
    private readonly List<string> _sent = [], _ended = [];

    public void Dispose() => _loop.Dispose();

    /// <summary>The texts are those that 0.10.0 sends and reads.</summary>
    [Fact]
    public void Relay_AsksAndReplies_InTheReleasedFormat()
    {
        var relay = new ProbeRelay(_loop, 1, static text => Task.FromResult($"done\n{text}"),
            message => _sent.Add(Encoding.UTF8.GetString(message)),
            (id, response) => _ended.Add($"{id} {response.Status} {response.Output}{response.Error}"));
        relay.Serve(7, Request(("node", "2")));
        relay.Serve(8, Request(("node", "2")));
        relay.Serve(9, Request(("node", "2"), ("wait", "false")));
        relay.OnMessage(2, "\u0015result 3 7 for another node"u8);
        relay.OnMessage(2, "\u0015result 1 7 a b"u8);
        relay.OnView(new(new(4, 1), [new(1, "lb1", 1)], [2], [], true, 0));
        relay.OnMessage(3, "\u0015ask 1 5 describe"u8);
        RunUntil(() => _sent.Count == 4);
        string[] texts = ["ask 2 7 leave", "ask 2 8 leave", "ask 2 9 leave", "result 3 5 done\ndescribe"];
        Assert.Equal(texts.Select(static text => "\u0015" + text), _sent);
        Assert.Equal(
            [$"9 {ControlStatus.Ok} ", $"7 {ControlStatus.Ok} a b", $"8 {ControlStatus.Timeout} {NoResponse}"], _ended);
    }

    private static string NoResponse => "that node does not respond";

    private static ControlRequest Request(params (string, string)[] arguments) =>
        new(ControlCommand.Probe, arguments.ToDictionary(), "leave");

    private void RunUntil(Func<bool> isDone) => Assert.True(SpinWait.SpinUntil(() =>
    {
        _loop.RunOnce(20);
        return isDone();
    }, 60_000));
}
