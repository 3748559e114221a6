using Buoy.Linux;
using Buoy.Linux.Files;

namespace Buoy.Agents;

/// <summary>
/// Tracks for each haproxy resource whether this node could start its balancer, before a failover needs it. The
/// configuration check runs when the resource becomes known, when a file that its configuration names changes, and
/// repeatedly while it fails.
/// <code>
/// (unknown) --first operation--> good &lt;--check--> bad, reported to the cluster
/// a start failed --the check fails, and later passes; or a file changed--> reported: this node may try again
///                --the check passes--> reported as a guess
///                --a standby starts--> reported: this node may try again
/// </code>
/// </summary>
/// <param name="loop">The event loop on which everything runs.</param>
/// <param name="check">Runs the check of a resource.</param>
internal sealed class HaproxyAgentReadiness(
    EventLoop loop, Action<AgentRequest, HaproxyParameters, Action<Outcome>> check) : IDisposable
{
    /// <summary>
    /// The delays before a check. The first check waits because a start that follows at once is the better test. A
    /// check after a change waits because a file is rarely changed alone.
    /// </summary>
    private const int FirstMs = 2000, SettleMs = 300;

    /// <summary>
    /// The interval at which a failed check is repeated. The cause need not be a file; it may be a port, for instance.
    /// </summary>
    private const int AgainMs = 10_000;

    private readonly Dictionary<string, Subject> _subjects = [];
    private FileChanges? _watch;

    private sealed class Subject(AgentRequest request, HaproxyParameters parameters)
    {
        public AgentRequest Request { get; set; } = request;

        public HaproxyParameters Parameters { get; set; } = parameters;

        public HashSet<string> Files { get; set; } = [];

        /// <summary>Why this node cannot start the balancer, or null if no problem is known.</summary>
        public string? Problem { get; set; }

        public EventLoop.LoopTimer? Next { get; set; }

        public bool IsChecking { get; set; }

        public bool CheckAgain { get; set; }

        /// <summary>Whether a start failed here and its cause is not known to be gone.</summary>
        public bool Failed { get; set; }

        /// <summary>
        /// Whether a failed check, a changed file or a started standby accounts for the failed start.
        /// </summary>
        public bool Explained { get; set; }
    }

    /// <summary>
    /// Called with a resource and the reason why this node cannot start its balancer, or with null when it can again.
    /// </summary>
    public Action<string, string?> Reported { get; set; } = static (_, _) => { };

    /// <summary>
    /// Called when a start that failed here may be tried again. The flag is false if that is only a guess, because the
    /// check found no cause.
    /// </summary>
    public Action<string, bool> ReasonGone { get; set; } = static (_, _) => { };

    /// <summary>Returns true if an apply is about to load a resource's files, which makes a check redundant.</summary>
    public Func<string, bool> IsInstalling { get; init; } = static _ => false;

    /// <summary>Returns false if a resource's balancer loads a revision, so that no edit concerns it.</summary>
    public Func<string, bool> LoadsDisk { get; init; } = static _ => true;

    /// <summary>The last operation of each resource that this node knows.</summary>
    public IEnumerable<AgentRequest> Known => _subjects.Values.Select(static s => s.Request);

    /// <summary>Returns true if the balancer could not be started again, were it to exit.</summary>
    public bool HasProblem(string resource) => _subjects.GetValueOrDefault(resource)?.Problem is not null;

    /// <summary>Returns true if a start has failed and the check has not found why.</summary>
    public bool IsInDoubt(string resource) =>
        _subjects.GetValueOrDefault(resource) is { Failed: true, Explained: false };

    public void StandbyStarted(string resource)
    {
        if (IsInDoubt(resource))
        {
            _subjects[resource].Explained = true;
            ScheduleCheck(_subjects[resource], SettleMs);
        }
    }

    /// <summary>Called for each operation of a resource to record its parameters.</summary>
    public void OnOperation(AgentRequest request, HaproxyParameters parameters)
    {
        if (!_subjects.TryGetValue(request.ResourceId, out var s))
        {
            s = new Subject(request, parameters);
            _subjects[request.ResourceId] = s;

            // Watch the files before a start reads them, because a change after a failed start may have removed its
            // cause.
            Watch(s);
            ScheduleCheck(s, FirstMs);
        }
        else if (!s.Parameters.FileArguments().SequenceEqual(parameters.FileArguments())
            || s.Parameters.BinPath != parameters.BinPath)
        {
            ScheduleCheck(s, FirstMs);
        }

        s.Request = request;
        s.Parameters = parameters;
    }

    /// <summary>Called when a start has finished.</summary>
    /// <param name="reason">Why it failed, or why it reused a balancer that has the previous files.</param>
    public void Started(string resource, bool succeeded, string reason)
    {
        if (!_subjects.TryGetValue(resource, out var s))
        {
            return;
        }

        s.Failed = !succeeded;
        s.Explained = false;
        if (succeeded && reason.Length == 0)
        {
            MarkReady(s);
            return;
        }

        if (reason.Length > 0)
        {
            Report(s, reason);
        }

        ScheduleCheck(s, FirstMs);
    }

    /// <summary>
    /// Clears the problem without a check, since a successful start proves more. The watch is renewed, because the
    /// configuration may name different files.
    /// </summary>
    private void MarkReady(Subject s)
    {
        Report(s, null);
        s.Next?.Cancel();
        s.Next = loop.Schedule(FirstMs, () => Watch(s));
    }

    /// <summary>
    /// Called when a standby runs with files that have passed the check. It does not clear a failed start, because only
    /// this class's own check lifts that ban.
    /// </summary>
    public void StandbyReloaded(string resource)
    {
        if (_subjects.GetValueOrDefault(resource) is { Failed: false } s)
        {
            MarkReady(s);
        }
    }

    /// <summary>Called when a reload has finished. The problem is null if it succeeded.</summary>
    public void Reloaded(string resource, string? problem)
    {
        if (!_subjects.TryGetValue(resource, out var s))
        {
            return;
        }

        if (problem is null)
        {
            MarkReady(s);
        }
        else
        {
            Report(s, problem);
            ScheduleCheck(s, AgainMs);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var s in _subjects.Values)
        {
            s.Next?.Cancel();
        }

        _subjects.Clear();
        _watch?.Dispose();
        _watch = null;
    }

    /// <summary>
    /// Returns the files that a configuration names. Paths below /run or /dev are left out, because they come and go
    /// with programs. A user account that was missing is noticed by the next check.
    /// </summary>
    internal static HashSet<string> FilesOf(HaproxyParameters p)
    {
        const int MaxFiles = 500;
        var found = new HashSet<string>(StringComparer.Ordinal);
        foreach (string start in p.FileArguments().Where(static a => a.StartsWith('/')))
        {
            found.Add(start);
            foreach (string file in FilesAt(start))
            {
                found.Add(file);
                found.UnionWith(InputFile.ReadLines(file)
                    .SelectMany(static l => l.Split([' ', '\t', '"', '\'', ',']))
                    .Where(IsWatchedPath)
                    .Take(MaxFiles));
            }
        }

        return found;
    }

    private static string[] FilesAt(string path)
    {
        if (Directory.Exists(path))
        {
            return Directory.GetFiles(path);
        }

        return File.Exists(path) ? [path] : [];
    }

    private static bool IsWatchedPath(string word) => word is ['/', _, ..]
        && !word.StartsWith("/run/", StringComparison.Ordinal)
        && !word.StartsWith("/var/run/", StringComparison.Ordinal)
        && !word.StartsWith("/dev/", StringComparison.Ordinal);

    private void ScheduleCheck(Subject s, int ms)
    {
        s.Next?.Cancel();
        s.Next = loop.Schedule(ms, () => StartCheck(s));
    }

    private void StartCheck(Subject s)
    {
        if (s.IsChecking)
        {
            s.CheckAgain = true;
            return;
        }

        if (IsInstalling(s.Request.ResourceId))
        {
            ScheduleCheck(s, SettleMs);
            return;
        }

        // The files are watched before they are read, so that a change during the check is noticed.
        Watch(s);
        s.IsChecking = true;
        check(s.Request, s.Parameters, outcome =>
        {
            s.IsChecking = false;
            if (!_subjects.ContainsValue(s))
            {
                return;
            }

            if (s.CheckAgain)
            {
                s.CheckAgain = false;
                ScheduleCheck(s, SettleMs);
                return;
            }

            Judge(s, outcome.Rc == Ocf.Ok ? null : outcome.Reason);
        });
    }

    private void Judge(Subject s, string? problem)
    {
        if (problem is not null)
        {
            s.Explained = true;
            Report(s, problem);
            ScheduleCheck(s, AgainMs);
            return;
        }

        if (s is { Failed: true, Explained: false })
        {
            // A failed start is better evidence than a passed check. Its reason stands until a file changes or another
            // start succeeds.
            ReasonGone(s.Request.ResourceId, false);
            return;
        }

        Report(s, null);
        if (s.Failed)
        {
            s.Failed = false;
            ReasonGone(s.Request.ResourceId, true);
        }
    }

    private void Report(Subject s, string? problem)
    {
        if (s.Problem != problem)
        {
            s.Problem = problem;
            Reported(s.Request.ResourceId, problem);
        }
    }

    private void Watch(Subject s)
    {
        try
        {
            s.Files = FilesOf(s.Parameters);
            _watch ??= new FileChanges(loop, OnChange);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or LinuxException)
        {
            // The check reports what cannot be read. Without a watch, a change is noticed only by the next start.
            if (_watch is null)
            {
                return;
            }
        }

        foreach (string file in s.Files)
        {
            // If a directory does not exist, watch its nearest existing parent, which reports when it is created.
            string? directory = Directory.Exists(file) ? file : Path.GetDirectoryName(file);
            while (directory is not null && !_watch.Add(directory))
            {
                directory = Path.GetDirectoryName(directory);
            }
        }
    }

    private void OnChange(string path)
    {
        bool ReadsDisk(Subject s) => s.Parameters.BinPath is not null || LoadsDisk(s.Request.ResourceId);
        foreach (var s in _subjects.Values.Where(ReadsDisk))
        {
            if (path.Length == 0 || s.Files.Contains(path) || s.Files.Contains(Path.GetDirectoryName(path) ?? "/")
                || s.Files.Any(f => f.StartsWith(path + "/", StringComparison.Ordinal)))
            {
                s.Explained = true;

                // A check that is already running read the old file. Its verdict would postpone the next check.
                s.CheckAgain |= s.IsChecking;
                ScheduleCheck(s, SettleMs);
            }
        }
    }
}
