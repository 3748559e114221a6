using Buoy.Linux;

namespace Buoy.Agents;

/// <summary>
/// Knows of each haproxy resource whether this node could start its balancer, before a failover needs it: the check is
/// run when the resource becomes known, when a file that its configuration names changes, and again and again while it
/// fails.
/// <code>
/// (unknown) --first operation--> good &lt;--check--> bad, told to the cluster
/// a start failed --the check fails, and later passes; or a file changed--> told: this node may try again
///                --the check passes--> told as a guess
///                --a standby starts--> told: this node may try again
/// </code>
/// </summary>
/// <param name="loop">Everything happens on it.</param>
/// <param name="check">Runs the check of a resource.</param>
internal sealed class HaproxyAgentReadiness(
    EventLoop loop, Action<AgentRequest, HaproxyParameters, Action<Outcome>> check) : IDisposable
{
    /// <summary>
    /// First look: a start that follows at once is the better check. Then: a file is rarely changed alone.
    /// </summary>
    private const int FirstMs = 2000, SettleMs = 300;

    /// <summary>Not every reason is a file: a port, for instance.</summary>
    private const int AgainMs = 10_000;

    private readonly Dictionary<string, Subject> _subjects = [];
    private FileChanges? _watch;

    private sealed class Subject(AgentRequest request, HaproxyParameters parameters)
    {
        public AgentRequest Request { get; set; } = request;

        public HaproxyParameters Parameters { get; set; } = parameters;

        public HashSet<string> Files { get; set; } = [];

        /// <summary>Why this node cannot start it; null: it can, as far as is known.</summary>
        public string? Problem { get; set; }

        public EventLoop.LoopTimer? Next { get; set; }

        public bool IsChecking { get; set; }

        public bool CheckAgain { get; set; }

        /// <summary>A start failed here and nothing of its reason is known to have changed.</summary>
        public bool Failed { get; set; }

        /// <summary>A check, or a change, says what the failed start was about.</summary>
        public bool Explained { get; set; }
    }

    /// <summary>This node cannot start a resource's balancer, for this reason; null: it can again.</summary>
    public Action<string, string?> Reported { get; set; } = static (_, _) => { };

    /// <summary>
    /// A start that failed here may be tried again; false: that is a guess, for the check finds no reason.
    /// </summary>
    public Action<string, bool> ReasonGone { get; set; } = static (_, _) => { };

    /// <summary>An apply is about to load a resource's files, so a check would only repeat that.</summary>
    public Func<string, bool> IsInstalling { get; init; } = static _ => false;

    /// <summary>The resources that this node was asked about, with their last operation.</summary>
    public IEnumerable<AgentRequest> Known => _subjects.Values.Select(static s => s.Request);

    /// <summary>A balancer that ends now could not be started again.</summary>
    public bool HasProblem(string resource) => _subjects.GetValueOrDefault(resource)?.Problem is not null;

    /// <summary>A start has failed, and the check has not found why.</summary>
    public bool IsInDoubt(string resource) =>
        _subjects.GetValueOrDefault(resource) is { Failed: true, Explained: false };

    public void StandbyStarted(string resource)
    {
        if (IsInDoubt(resource))
        {
            _subjects[resource].Explained = true;
            Plan(_subjects[resource], SettleMs);
        }
    }

    /// <summary>An operation of a resource tells its parameters.</summary>
    public void Know(AgentRequest request, HaproxyParameters parameters)
    {
        if (!_subjects.TryGetValue(request.ResourceId, out var s))
        {
            s = _subjects[request.ResourceId] = new Subject(request, parameters);
            // Before a start reads the files: what changes after it failed may be its reason.
            Watch(s);
            Plan(s, FirstMs);
        }
        else if (!s.Parameters.FileArguments().SequenceEqual(parameters.FileArguments())
            || s.Parameters.BinPath != parameters.BinPath)
        {
            Plan(s, FirstMs);
        }

        s.Request = request;
        s.Parameters = parameters;
    }

    /// <summary>A start ended.</summary>
    /// <param name="reason">Why it failed, or why it took a balancer with the previous files.</param>
    public void Started(string resource, bool well, string reason)
    {
        if (!_subjects.TryGetValue(resource, out var s))
        {
            return;
        }

        s.Failed = !well;
        s.Explained = false;
        if (well && reason.Length == 0)
        {
            Serves(s);
            return;
        }

        if (reason.Length > 0)
        {
            Report(s, reason);
        }

        Plan(s, FirstMs);
    }

    /// <summary>No check can say more than a start that went well; the files may be others than before.</summary>
    private void Serves(Subject s)
    {
        Report(s, null);
        s.Next?.Cancel();
        s.Next = loop.Schedule(FirstMs, () => Watch(s));
    }

    /// <summary>A standby runs with files that have passed the check. Only a look ends the ban of a failed start.
    /// </summary>
    public void StandbyReloaded(string resource)
    {
        if (_subjects.GetValueOrDefault(resource) is { Failed: false } s)
        {
            Serves(s);
        }
    }

    /// <summary>A reload ended; null: well.</summary>
    public void Reloaded(string resource, string? problem)
    {
        if (!_subjects.TryGetValue(resource, out var s))
        {
            return;
        }

        if (problem is null)
        {
            Serves(s);
        }
        else
        {
            Report(s, problem);
            Plan(s, AgainMs);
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
    /// Files that a configuration names. What lies below /run or /dev comes and goes with programs; a user that was
    /// missing is noticed by the next check.
    /// </summary>
    internal static HashSet<string> FilesOf(HaproxyParameters p)
    {
        const int MaxFiles = 500;
        var found = new HashSet<string>(StringComparer.Ordinal);
        foreach (string start in p.FileArguments().Where(static a => a.StartsWith('/')))
        {
            found.Add(start);
            foreach (string file in Directory.Exists(start) ? Directory.GetFiles(start) : File.Exists(start)
                ? [start] : [])
            {
                found.Add(file);
                found.UnionWith(File.ReadLines(file).SelectMany(static l => l.Split([' ', '\t', '"', '\'', ','])).Where(
                    static w => w.Length > 1 && w[0] == '/' && !w.StartsWith("/run/", StringComparison.Ordinal)
                        && !w.StartsWith("/var/run/", StringComparison.Ordinal)
                            && !w.StartsWith("/dev/", StringComparison.Ordinal))
                    .Take(MaxFiles));
            }
        }

        return found;
    }

    private void Plan(Subject s, int ms)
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
            Plan(s, SettleMs);
            return;
        }

        // Watched before it is read: a change meanwhile is seen.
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
                Plan(s, SettleMs);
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
            Plan(s, AgainMs);
            return;
        }

        if (s is { Failed: true, Explained: false })
        {
            // The start knows better than the check: what it said stands until a file changes, or another start goes
            // well.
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
            // The check says what cannot be read; without a watch the next start looks.
            if (_watch is null)
            {
                return;
            }
        }

        foreach (string file in s.Files)
        {
            // Of a folder that is not there the nearest above it will tell when it is made.
            string? directory = Directory.Exists(file) ? file : Path.GetDirectoryName(file);
            while (directory is not null && !_watch.Add(directory))
            {
                directory = Path.GetDirectoryName(directory);
            }
        }
    }

    private void OnChange(string path)
    {
        foreach (var s in _subjects.Values)
        {
            if (path.Length == 0 || s.Files.Contains(path) || s.Files.Contains(Path.GetDirectoryName(path) ?? "/")
                || s.Files.Any(f => f.StartsWith(path + "/", StringComparison.Ordinal)))
            {
                s.Explained = true;

                // The verdict of a check that runs is about the former file, and would put the next look off.
                s.CheckAgain |= s.IsChecking;
                Plan(s, SettleMs);
            }
        }
    }
}
