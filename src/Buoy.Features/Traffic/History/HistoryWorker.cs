using Buoy.Features.Floor;
using Buoy.Linux;

namespace Buoy.Features.Traffic.History;

/// <summary>Runs work on the store, on a thread of its own. A full, broken or hanging store fails only that work.
/// </summary>
/// <param name="warn">It is called when the store begins to fail.</param>
internal sealed class HistoryWorker(EventLoop loop, string path, Action<string> warn) : IDisposable
{
    public const string FaultName = "traffic-history";

    private readonly TrafficStore _store = new(path);
    private FileWorker? _worker;
    private string? _lastProblem;

    /// <summary>The store has lost records, by damage or while it could not be written.</summary>
    public event Action? Lacks;

    /// <summary>Both callbacks run on the loop, and exactly one of them is called.</summary>
    public void Run<T>(Func<TrafficStore, T> work, Action<T> done, Action<string> failed)
    {
        var worker = _worker ??= new(loop) { FaultName = FaultName, StallText = "its disk does not respond" };
        void Fail(string problem)
        {
            if (problem != _lastProblem)
            {
                _lastProblem = problem;
                warn($"{path}: {problem}");
            }

            failed($"{path}: {problem}");
        }

        if (worker.IsStalled)
        {
            worker.Post(() => Fail(worker.StallText));
            return;
        }

        worker.RunOrGiveUp(() =>
        {
            var result = _store.Use(work, () => worker.Post(OnDamage));
            if (_store.TakeRecovery())
            {
                worker.Post(() => Lacks?.Invoke());
            }

            return result;
        }, done, Fail);
    }

    /// <summary>The work that is queued still runs.</summary>
    public void Dispose()
    {
        _worker?.Run(() =>
        {
            _store.Dispose();
            return true;
        }, static _ => { }, static _ => { });
        _worker?.Dispose();
    }

    private void OnDamage()
    {
        warn($"{path} was damaged, and is set aside. The other nodes give the history back");
        Lacks?.Invoke();
    }
}
