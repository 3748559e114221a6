using System.Collections.Concurrent;

namespace Buoy.Balancer.Tests;

/// <summary>
/// Runs the rows of a theory ahead of their turn, for xunit runs them one after the other and they mostly wait. Each
/// row runs once, and its test waits for that row only.
/// </summary>
public sealed class SideBySide : IDisposable
{
    private const int Ahead = 3;
    private readonly ConcurrentDictionary<string, Lazy<Dictionary<string, Lazy<string>>>> _groups = new();
    private readonly ConcurrentBag<Task> _workers = [];
    private volatile bool _over;

    /// <summary>Fails if the row does. The first call for a group starts the other rows of that group.</summary>
    /// <param name="group">Names rows that are selected together: those of one theory and one tier.</param>
    /// <param name="run">Runs a row, and returns what is wrong with it, or an empty text.</param>
    public void Require(string group, IEnumerable<string> rows, string row, Func<string, string> run)
    {
        string wrong = _groups.GetOrAdd(group, _ => new(() => Start(rows, run))).Value[row].Value;
        Assert.True(wrong.Length == 0, wrong);
    }

    public void Dispose()
    {
        _over = true;
        Task.WaitAll(_workers);
    }

    private Dictionary<string, Lazy<string>> Start(IEnumerable<string> rows, Func<string, string> run)
    {
        var results = rows.ToDictionary(row => row, row => new Lazy<string>(() => Caught(run, row)));
        var waiting = new ConcurrentQueue<Lazy<string>>(results.Values);
        for (int i = 0; i < Ahead; i++)
        {
            // Threads of their own: those of the pool are needed by other tests.
            _workers.Add(Task.Factory.StartNew(
                () =>
                {
                    while (!_over && waiting.TryDequeue(out var next))
                    {
                        _ = next.Value;
                    }
                },
                CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default));
        }

        return results;
    }

    /// <summary>A row that cannot be started fails its own test, and not the class.</summary>
    private static string Caught(Func<string, string> run, string row)
    {
        try
        {
            return run(row);
        }
        catch (Exception e)
        {
            return e.ToString();
        }
    }
}
