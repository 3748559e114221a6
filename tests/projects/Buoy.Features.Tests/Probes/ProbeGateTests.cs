using System.Threading.Channels;
using Buoy.Features.Probes;

namespace Buoy.Features.Tests;

public sealed class ProbeGateTests
{
    private readonly Channel<(string Name, TaskCompletionSource<int> End)> _begun =
        Channel.CreateUnbounded<(string, TaskCompletionSource<int>)>();

    [Theory]
    [InlineData(Timeout.Infinite, ProbeGate.MaxFresh)]
    [InlineData(0, ProbeGate.MaxOpen)]
    public async Task Requests_BeyondTheLimit_Wait_AndFirstTriesGoFirst(int patienceMs, int limit)
    {
        var gate = new ProbeGate(patienceMs);
        var cancel = TestContext.Current.CancellationToken;
        List<TaskCompletionSource<int>> open = [];
        for (int i = 0; i < limit; i++)
        {
            _ = gate.Run(isSpare: false, () => Begin("early"));
            open.Add((await _begun.Reader.ReadAsync(cancel)).End);
        }

        _ = gate.Run(isSpare: true, () => Begin("spare"));
        _ = gate.Run(isSpare: false, () => Begin("first"));
        open[0].SetResult(0);
        Assert.Equal("first", (await _begun.Reader.ReadAsync(cancel)).Name);
        Assert.Equal(0, _begun.Reader.Count);
        open[1].SetResult(0);
        Assert.Equal("spare", (await _begun.Reader.ReadAsync(cancel)).Name);
    }

    [Theory]
    [InlineData(4, 5)]
    [InlineData(196, 33)]
    public void Round_OfProbesThatHang_HasTimeForItsQueue(int requests, int seconds) =>
        Assert.Equal(seconds, ProbeGate.SecondsFor(requests, timeoutSeconds: 5));

    private Task<int> Begin(string name)
    {
        var end = new TaskCompletionSource<int>();
        _begun.Writer.TryWrite((name, end));
        return end.Task;
    }
}
