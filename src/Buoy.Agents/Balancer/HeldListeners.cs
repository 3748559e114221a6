using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Agents.Balancer;

/// <summary>
/// The daemon's copies of a balancer's listening sockets. While they are open, the kernel queues the clients of a
/// balancer that has died, and the next one accepts them.
/// </summary>
internal sealed class HeldListeners(EventLoop loop)
{
    /// <summary>How long they outlast a dead balancer. After that, clients are refused.</summary>
    public const int HoldMs = 3000;

    private EventLoop.LoopTimer? _closing;

    public IReadOnlyList<int> Sockets { get; private set; } = [];

    /// <summary>Closes the present ones, and holds those of the process.</summary>
    public void TakeFrom(BalancerProcess process)
    {
        Close();
        Sockets = process.TakeListeners();
    }

    /// <summary>Closes them unless another balancer listens within <see cref="HoldMs"/>.</summary>
    public void CloseSoon()
    {
        _closing?.Cancel();
        _closing = loop.Schedule(HoldMs, Close);
    }

    public void Close()
    {
        _closing?.Cancel();
        foreach (int socket in Sockets)
        {
            ProcessControl.Close(socket);
        }

        Sockets = [];
    }
}
