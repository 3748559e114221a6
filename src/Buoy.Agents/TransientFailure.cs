using Buoy.Linux;

namespace Buoy.Agents;

/// <summary>
/// Why an operation failed on this node though its parameters are right: no carrier, a missing interface or program, an
/// address that somebody else has.
/// </summary>
/// <param name="Check">Looks whether the reason is gone and hands the answer over, at once or later, on the
/// loop.</param>
internal sealed record TransientFailure(Action<Action<bool>> Check)
{
    /// <summary>
    /// Nothing says when the reason is gone: only another try does, which the cluster makes where nothing must stop for
    /// it.
    /// </summary>
    public static TransientFailure Unknown { get; } = Until(static () => true) with { IsGuess = true };

    /// <summary>That the reason is gone is only a guess.</summary>
    public bool IsGuess { get; private init; }

    /// <summary>The reason is gone when the condition holds.</summary>
    public static TransientFailure Until(Func<bool> gone) => new(report => report(gone()));

    /// <summary>The reason is that none of these files is there; null: one is, so it is another reason.</summary>
    public static TransientFailure? UntilInstalled(params IReadOnlyList<string> files) =>
        files.Any(File.Exists) ? null : Until(() => files.Any(File.Exists));
}

/// <summary>
/// Remembers for each resource the transient reason of its last failure here, and says once when that is gone. It looks
/// when the kernel reports a change (<see cref="Check()"/>), and every second for what nothing reports. What is only a
/// guess is said again and again, ever more seldom, until a start succeeds or somebody cleans up.
/// </summary>
/// <param name="clock">Monotonic, ms.</param>
/// <param name="later">Has something done after so many ms.</param>
/// <param name="gone">Gets the resource, and whether its reason is known to be gone.</param>
internal sealed class TransientFailures(Func<long> clock, Action<long, Action> later, Action<string, bool> gone)
    : IDisposable
{
    private const int PollMs = 1000;

    /// <summary>
    /// A failure so soon after the last one's reason was gone, ms, is no news: the next try waits twice as long as the
    /// one before.
    /// </summary>
    private const int SoonMs = 10_000;

    private const int MaxWaitMs = 60_000, BriefWaitMs = 8000;
    private readonly Dictionary<string, Entry> _entries = [];
    private readonly Dictionary<string, (long At, long WaitMs)> _tries = [];
    private readonly Dictionary<string, (long First, long Last)> _guesses = [];
    private bool _isPolling;

    private sealed class Entry(TransientFailure failure, long notBefore)
    {
        public TransientFailure Failure { get; } = failure;

        public long NotBefore { get; set; } = notBefore;

        public bool Looking { get; set; }
    }

    /// <summary>An operation of the resource failed for this reason.</summary>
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

    /// <summary>The resource started, or its failures were cleaned up.</summary>
    public void Forget(string resource) => _entries.Remove(resource);

    /// <summary>Something changed on this node: looks at every reason.</summary>
    public void Check()
    {
        foreach (var (resource, entry) in _entries.ToArray())
        {
            if (!entry.Looking && clock() >= entry.NotBefore)
            {
                entry.Looking = true;
                Check(resource, entry);
            }
        }
    }

    /// <summary>
    /// The membership has changed. A node that was refused while it was cut off must be a successor at once, or a stop
    /// of the active node would end all connections. Views are too rare to make a loop of tries.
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
    /// Nobody may serve while a guess waits. So it waits as long as the failures have lasted, but beyond a few seconds
    /// only a tenth of that.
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
                entry.Looking = false;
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
            // Who cannot look does not know: the next look may.
            entry.Looking = false;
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
