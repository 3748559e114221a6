using System.Diagnostics;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Buoy.Network;

namespace Buoy.Drill;

/// <summary>Probes one frontend again and again. A probe fails if it gets less far than before the drill.</summary>
/// <param name="own">This node's own address.</param>
internal sealed class ProbeSeries(Frontend frontend, IPAddress? own)
{
    private const int PauseMs = 50, BaselineProbes = 3;
    private int _count, _failed, _streak;

    public Frontend Frontend => frontend;

    public (Reach Reach, string Text) Before { get; private set; } = (Reach.Service, "");

    public int Count => Volatile.Read(ref _count);

    public int Failed => Volatile.Read(ref _failed);

    /// <summary>Successes in a row; negative: failures in a row.</summary>
    public int Streak => Volatile.Read(ref _streak);

    /// <summary>The longest time from a request to the next good response.</summary>
    public long LongestWaitMs { get; private set; }

    public string? FirstFailure { get; private set; }

    public bool IsPaused { get; set; }

    /// <summary>
    /// Whether this node has both ends of a connection. A draining node does, unless its kernel passes its own
    /// programs on to the active node (address.md, "Programs on the nodes").
    /// </summary>
    public bool IsAnsweredHere()
    {
        if (!IsLocal())
        {
            return false;
        }

        using var socket = new Socket(frontend.At.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        using var limit = new CancellationTokenSource(Frontend.PatienceMs);
        try
        {
            socket.ConnectAsync(frontend.At, limit.Token).AsTask().GetAwaiter().GetResult();
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            // Nobody answers, which the probes will report.
            return false;
        }

        var client = (IPEndPoint)socket.LocalEndPoint!;
        return IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpConnections().Any(c =>
            c.LocalEndPoint.Port == frontend.At.Port && c.RemoteEndPoint.Port == client.Port
            && c.RemoteEndPoint.Address.MapToIPv6().Equals(client.Address.MapToIPv6()));
    }

    /// <summary>This node has the address, or a local route while it drains.</summary>
    public bool IsLocal()
    {
        const byte LocalRoute = 2;
        using var stack = new NetworkStack();
        return stack.RouteTo(frontend.At.Address)?.Kind == LocalRoute;
    }

    public async Task Calibrate()
    {
        for (int i = 0; i < BaselineProbes && Before.Reach > Reach.Nothing; i++)
        {
            var result = await Probe();
            Before = result.Reach <= Before.Reach ? result : Before;
        }
    }

    public (Reach Reach, string Text) ProbeAt(IPAddress node) =>
        (frontend with { At = new(node, frontend.At.Port) }).Probe(null).Result;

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

            LongestWaitMs = Math.Max(LongestWaitMs, waiting.ElapsedMilliseconds);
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
    /// Null: the address came to this node or left it meanwhile. That can cut the node's own connection to it, which no
    /// other client would notice. The wait goes on with the next probe.
    /// </summary>
    private async Task<(Reach Reach, string Text)?> ProbeUndisturbed()
    {
        bool wasLocal = IsLocal();
        var probe = Probe();
        while (await Task.WhenAny(probe, Task.Delay(2 * PauseMs)) != probe)
        {
            if (IsLocal() != wasLocal)
            {
                return null;
            }
        }

        var result = await probe;
        return result.Reach < Before.Reach && IsLocal() != wasLocal ? null : result;
    }

    /// <summary>The kernel would choose the floating IP as the source, and that is about to go.</summary>
    private Task<(Reach Reach, string Text)> Probe() => frontend.Probe(IsLocal() ? own : null);
}
