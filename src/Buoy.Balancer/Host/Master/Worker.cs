using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Balancer.Host.Master;

/// <summary>One worker as its master sees it.</summary>
internal sealed class Worker(PidFd process, int channel, int report) : IDisposable
{
    /// <summary>The worker's pidfd, which becomes readable when it has exited.</summary>
    public PidFd Process => process;

    /// <summary>Its process id.</summary>
    public int Pid => process.Pid;

    /// <summary>Our end of the socket pair to its runtime API.</summary>
    public int Channel => channel;

    /// <summary>The pipe on which the worker reports that it is ready, or -1 once that has been read.</summary>
    public int Report { get; set; } = report;

    /// <summary>Whether the worker has reported that it accepts connections.</summary>
    public bool Ready { get; set; }

    /// <summary>Whether a newer worker has replaced it.</summary>
    public bool Former { get; set; }

    /// <summary>The number of reloads since it was started.</summary>
    public int Reloads { get; set; }

    /// <summary>When it was started, ms of the loop's clock.</summary>
    public long Begun { get; } = EventLoop.Now;

    /// <inheritdoc/>
    public void Dispose()
    {
        if (Report >= 0)
        {
            ProcessControl.Close(Report);
            Report = -1;
        }

        ProcessControl.Close(channel);
        process.Dispose();
    }
}
