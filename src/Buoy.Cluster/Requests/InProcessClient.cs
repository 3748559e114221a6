using Buoy.Control;
using Buoy.Linux;

namespace Buoy.Cluster.Requests;

/// <summary>
/// Carries requests from the daemon's other threads to its loop. They need no socket, so they work while the run
/// directory is missing, or while tools take all connections.
/// </summary>
internal sealed class InProcessClient(EventLoop loop, ControlServer server) : IDisposable
{
    private readonly TaskCompletionSource<ControlResponse> _exit = new();

    /// <summary>Held around a post, because the loop's descriptors are closed after the daemon's exit.</summary>
    private readonly Lock _posting = new();

    /// <inheritdoc cref="DaemonCall"/>
    public ControlResponse Call(ControlRequest request, TimeSpan patience)
    {
        var response = new TaskCompletionSource<ControlResponse>();
        lock (_posting)
        {
            if (!_exit.Task.IsCompleted)
            {
                loop.Post(() => server.Submit(request, response.SetResult));
            }
        }

        Task<ControlResponse>[] ends = [response.Task, _exit.Task];
        int first = Task.WaitAny(ends, patience == TimeSpan.Zero ? Timeout.InfiniteTimeSpan : patience);
        return first < 0 ? NotConnected("the daemon does not respond") : ends[first].Result;
    }

    /// <summary>Ends the calls that wait, and all later ones.</summary>
    public void Dispose()
    {
        lock (_posting)
        {
            _ = _exit.TrySetResult(NotConnected("the daemon has stopped"));
        }
    }

    private static ControlResponse NotConnected(string why) =>
        new(ControlStatus.NotConnected, "", $"not connected to the cluster: {why}");
}
