using System.Diagnostics;
using System.Net;

namespace Buoy.Features.Drill;

/// <summary>Probes one frontend again and again. A probe fails if it gets less far than before the drill.</summary>
/// <param name="own">This node's own address.</param>
internal sealed class ProbeSeries(Frontend frontend, IPAddress? own)
{
    private const int PauseMs = 50, BaselineProbes = 3;
    private int _count, _failed, _streak;

    public Frontend Frontend => frontend;

    public (ProbeProgress Reach, string Text) Before { get; private set; } = (ProbeProgress.Service, "");

    public int Count => Volatile.Read(ref _count);

    public int Failed => Volatile.Read(ref _failed);

    /// <summary>The number of consecutive successes, or, if negative, of consecutive failures.</summary>
    public int Streak => Volatile.Read(ref _streak);

    /// <summary>The longest time from a request to the next good response.</summary>
    public long MaxWaitMs { get; private set; }

    public string? FirstFailure { get; private set; }

    public bool IsPaused { get; set; }

    public async Task Calibrate()
    {
        for (int i = 0; i < BaselineProbes && Before.Reach > ProbeProgress.Nothing; i++)
        {
            var result = await Probe();
            if (result.Reach <= Before.Reach)
            {
                Before = result;
            }
        }
    }

    public async Task Run(CancellationToken end)
    {
        var waiting = new Stopwatch();
        while (!end.IsCancellationRequested)
        {
            await Task.Delay(PauseMs, CancellationToken.None);
            if (IsPaused)
            {
                continue;
            }

            waiting.Start();
            if (await ProbeUndisturbed() is not var (reach, text))
            {
                continue;
            }

            MaxWaitMs = Math.Max(MaxWaitMs, waiting.ElapsedMilliseconds);
            if (reach >= Before.Reach)
            {
                waiting.Reset();
                _streak = Math.Max(_streak, 0) + 1;
            }
            else
            {
                FirstFailure ??= text;
                _streak = Math.Min(_streak, 0) - 1;
                _failed++;
            }

            Interlocked.Increment(ref _count);
        }
    }

    /// <summary>
    /// Sends a probe. Returns null if the floating IP came to this node or left it meanwhile, because that can break
    /// the node's own connection without affecting any other client. The measured wait then continues with the next
    /// probe.
    /// </summary>
    private async Task<(ProbeProgress Reach, string Text)?> ProbeUndisturbed()
    {
        bool wasLocal = frontend.IsLocal();
        var probe = Probe();
        while (await Task.WhenAny(probe, Task.Delay(2 * PauseMs)) != probe)
        {
            if (frontend.IsLocal() != wasLocal)
            {
                return null;
            }
        }

        var result = await probe;
        if (result.Reach < Before.Reach && frontend.IsLocal() != wasLocal)
        {
            return null;
        }

        return result;
    }

    /// <summary>
    /// Probes from the node's own address while the floating IP is local. The kernel would choose the floating IP as
    /// the source, which is about to be removed.
    /// </summary>
    private Task<(ProbeProgress Reach, string Text)> Probe() => frontend.Probe(frontend.IsLocal() ? own : null);
}
