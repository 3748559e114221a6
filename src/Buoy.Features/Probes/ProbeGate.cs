namespace Buoy.Features.Probes;

/// <summary>
/// Bounds the requests that a daemon sends at once. Each has a thread and a TLS handshake, and a hundred of those keep
/// the daemon's loop and its garbage collector from the processor. Any thread may call it.
/// </summary>
/// <param name="patienceMs">
/// A request that has run for so long is taken to wait for its server, and makes room for the next. Otherwise the
/// probes of a site that hangs would take minutes.
/// </param>
internal sealed class ProbeGate(int patienceMs = ProbeGate.PatienceMs)
{
    /// <summary>The limit for new requests. It lets the tries of a single probe go out together.</summary>
    public const int MaxFresh = 3;

    /// <summary>The limit for all requests, including those that wait for their servers.</summary>
    public const int MaxOpen = 50;

    private const int PatienceMs = 200;

    private readonly Lock _lock = new();
    private readonly Queue<TaskCompletionSource> _first = [], _spare = [];
    private int _fresh, _open;

    /// <summary>Returns how long so many requests can take if each runs into its time limit.</summary>
    public static int SecondsFor(int requests, int timeoutSeconds) =>
        ((requests + MaxOpen - 1) / MaxOpen * timeoutSeconds) + (requests / MaxFresh * PatienceMs / 1000);

    /// <summary>Runs a request when there is room.</summary>
    /// <param name="isSpare">Whether it is a further try of a probe. Those wait behind all first tries.</param>
    public async Task<T> Run<T>(bool isSpare, Func<Task<T>> request)
    {
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Change(() => (isSpare ? _spare : _first).Enqueue(turn));
        await turn.Task;
        var result = request();
        await Task.WhenAny(result, Task.Delay(patienceMs));
        Change(() => _fresh--);
        await Task.WhenAny(result);
        Change(() => _open--);
        return await result;
    }

    private void Change(Action change)
    {
        lock (_lock)
        {
            change();
            while (_fresh < MaxFresh && _open < MaxOpen
                && (_first.TryDequeue(out var next) || _spare.TryDequeue(out next)))
            {
                _fresh++;
                _open++;
                next.SetResult();
            }
        }
    }
}
