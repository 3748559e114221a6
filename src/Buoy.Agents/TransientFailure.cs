using Buoy.Linux;

namespace Buoy.Agents;

/// <summary>
/// Why an operation failed on this node although its parameters are valid: no carrier, a missing interface or program,
/// or an address that another host has.
/// </summary>
/// <param name="Check">
/// Checks whether the cause is gone, and passes the result to its callback, at once or later, on the event loop.
/// </param>
internal sealed record TransientFailure(Action<Action<bool>> Check)
{
    /// <summary>
    /// A failure whose cause cannot be observed. Only another attempt shows whether it is gone, and the cluster tries
    /// again only if no resource has to stop for that.
    /// </summary>
    public static TransientFailure Unknown { get; } = Until(static () => true) with { IsGuess = true };

    /// <summary>Whether the result of <see cref="Check"/> is only a guess.</summary>
    public bool IsGuess { get; private init; }

    /// <summary>Returns a failure whose cause is gone once the condition holds.</summary>
    public static TransientFailure Until(Func<bool> gone) => new(report => report(gone()));

    /// <summary>
    /// Returns a failure that clears once any of these files exists. Returns null if one exists already, since the
    /// cause is then something else.
    /// </summary>
    public static TransientFailure? UntilInstalled(params IReadOnlyList<string> files) =>
        files.Any(File.Exists) ? null : Until(() => files.Any(File.Exists));
}

/// <summary>
/// Remembers the transient cause of each resource's last failure on this node, and reports once when it is gone. It
/// checks when the kernel reports a change (<see cref="Check()"/>), and every second for causes that have no
/// notification. A cause that cannot be observed is guessed to be gone, and reported as such at growing intervals,
/// until a start succeeds or the failure is cleaned up.
/// </summary>
/// <param name="clock">Returns the monotonic time in milliseconds.</param>
/// <param name="later">Schedules an action after the given number of milliseconds.</param>
/// <param name="gone">
/// Called with the resource, and with true if its cause is known to be gone or false if that is a guess.
/// </param>
internal sealed class TransientFailures(Func<long> clock, Action<long, Action> later, Action<string, bool> gone)
    : IDisposable
{
    private const int PollMs = 1000;

    /// <summary>
    /// If a resource fails again within this many milliseconds after the last cause was gone, the next attempt waits
    /// twice as long as the previous one.
    /// </summary>
    private const int SoonMs = 10_000;

    private const int MaxWaitMs = 60_000, BriefWaitMs = 8000;
    private readonly Dictionary<string, Entry> _entries = [];

    /// <summary>For each resource, the time at which its last cause was gone, and the current back-off.</summary>
    private readonly Dictionary<string, (long At, long WaitMs)> _tries = [];
    private readonly Dictionary<string, (long First, long Last)> _guesses = [];
    private bool _isPolling;

    private sealed class Entry(TransientFailure failure, long notBefore)
    {
        public TransientFailure Failure { get; } = failure;

        public long NotBefore { get; set; } = notBefore;

        public bool IsChecking { get; set; }
    }

    /// <summary>Records that an operation of the resource has failed with this cause.</summary>
    public void Note(string resource, TransientFailure failure)
    {
        long now = clock(), wait = 0;
        if (failure.IsGuess)
        {
            wait = GuessWait(resource, now);
        }
        else if (_tries.TryGetValue(resource, out var last))
        {
            wait = now - last.At < SoonMs ? Math.Clamp(2 * last.WaitMs, PollMs, MaxWaitMs) : 0;
            _tries[resource] = (last.At, wait);
        }

        _entries[resource] = new Entry(failure, now + wait);
        CheckLater();
    }

    /// <summary>Called when the resource has started, or its failures were cleaned up.</summary>
    public void Forget(string resource) => _entries.Remove(resource);

    /// <summary>Checks every cause that is due. Called when something has changed on this node.</summary>
    public void Check()
    {
        foreach (var (resource, entry) in _entries.ToArray())
        {
            if (!entry.IsChecking && clock() >= entry.NotBefore)
            {
                entry.IsChecking = true;
                Check(resource, entry);
            }
        }
    }

    /// <summary>
    /// Checks the causes without their back-off, after a membership change. If a start was refused on this node while
    /// the node was cut off, the node must be eligible as a successor at once, or a stop of the active node would close
    /// all connections. Membership changes are too rare to cause a retry loop.
    /// </summary>
    public void CheckAtOnce()
    {
        foreach (var entry in _entries.Values.Where(static e => !e.Failure.IsGuess))
        {
            entry.NotBefore = long.MinValue;
        }

        Check();
    }

    /// <inheritdoc/>
    public void Dispose() => _entries.Clear();

    /// <summary>
    /// Returns the delay before the next attempt after a failure whose cause cannot be observed. The delay equals the
    /// time that the failures have lasted, from 1 s up to 8 s. It stays at 8 s until a tenth of that time is longer,
    /// and is at most 60 s. It grows so slowly because it is possible that no node serves meanwhile.
    /// </summary>
    private long GuessWait(string resource, long now)
    {
        long first = _guesses.TryGetValue(resource, out var g) && now - g.Last < 2 * MaxWaitMs ? g.First : now;
        _guesses[resource] = (first, now);
        return Math.Clamp(now - first, PollMs, Math.Clamp((now - first) / 10, BriefWaitMs, MaxWaitMs));
    }

    private void Check(string resource, Entry entry)
    {
        try
        {
            entry.Failure.Check(isGone =>
            {
                entry.IsChecking = false;
                if (!isGone || _entries.GetValueOrDefault(resource) != entry)
                {
                    return;
                }

                if (entry.Failure.IsGuess)
                {
                    entry.NotBefore = clock() + Math.Max(BriefWaitMs, GuessWait(resource, clock()));
                }
                else
                {
                    _entries.Remove(resource);
                    _tries[resource] = (clock(), _tries.GetValueOrDefault(resource).WaitMs);
                }

                gone(resource, !entry.Failure.IsGuess);
            });
        }
        catch (Exception e) when (e is LinuxException or IOException or UnauthorizedAccessException)
        {
            // The check itself failed, so the cause is unknown. The next check may succeed.
            entry.IsChecking = false;
        }
    }

    private void CheckLater()
    {
        if (!_isPolling && _entries.Count > 0)
        {
            _isPolling = true;
            later(PollMs, () =>
            {
                _isPolling = false;
                Check();
                CheckLater();
            });
        }
    }
}
