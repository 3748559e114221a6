using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using Buoy.Balancer.Host;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Microsoft.Win32.SafeHandles;

namespace Buoy.Features.Apply.Trials;

/// <summary>
/// A candidate's process, and the one thread that shares its network namespace. Only that thread has a
/// <see cref="CandidateClient"/>, so no replayed request can reach the machine's network.
/// </summary>
internal sealed class Candidate : IDisposable
{
    public const int MaxSeconds = 25;

    private const int WatchMs = 20, MaxErrorBytes = 4096;

    private readonly BlockingCollection<Action> _work = [];
    private readonly SafeFileHandle _trace = Isolation.CreateMemoryFile(), _errors = Isolation.CreateMemoryFile();
    private readonly long _maxBytes = MemoryLimit();
    private readonly Thread _thread;
    private CandidateClient? _client;
    private PidFd? _process;
    private ChildExit? _end;
    private volatile string? _problem;

    /// <param name="tree">The index of the files that stand in for those on the disk.</param>
    public Candidate(IReadOnlyList<string> arguments, string? tree)
    {
        _thread = Threads.Start("candidate", () => Serve(arguments, tree));
    }

    /// <summary>The task fails with an <see cref="IOException"/> unless the candidate has run all the while.</summary>
    public Task<T> Run<T>(Func<CandidateClient, T> work)
    {
        var done = new TaskCompletionSource<T>();
        _work.Add(() =>
        {
            try
            {
                RequireRunning();
                var result = work(_client!);
                RequireRunning();
                done.SetResult(result);
            }
            catch (Exception e)
            {
                done.SetException(e);
            }
        });
        return done.Task;
    }

    public void Dispose()
    {
        _work.CompleteAdding();
        _process?.SignalGroup(ProcessControl.SigKill);
        _thread.Join();
        _work.Dispose();
        _trace.Dispose();
        _errors.Dispose();
    }

    /// <summary>A trial has two candidates, and must leave memory for the balancer that serves.</summary>
    private static long MemoryLimit()
    {
        long container = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        return Math.Min(container, Kilobytes("/proc/meminfo", "MemAvailable:") * 1024 ?? container) / 3;
    }

    private static long? Kilobytes(string file, string label)
    {
        try
        {
            string? line = File.ReadLines(file).FirstOrDefault(l => l.StartsWith(label, StringComparison.Ordinal));
            return line is null ? null : long.Parse(line[label.Length..^"kB".Length], CultureInfo.InvariantCulture);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static List<string> EnvironmentFor(string? tree)
    {
        var variables = ProcessEnvironment.Inherited(except: ReferencedFiles.StagingVariable);
        return tree is null ? variables : [.. variables, $"{ReferencedFiles.StagingVariable}={tree}"];
    }

    private void Serve(IReadOnlyList<string> arguments, string? tree)
    {
        Thread? watcher = null;
        try
        {
            int ready = Start(arguments, tree);
            watcher = Threads.Start("candidate watch", Watch);
            if (ProcessControl.ReadByte(ready) < 0)
            {
                _process!.WaitForEnd(1000);
            }

            ProcessControl.Close(ready);
            _client = new CandidateClient(new TraceReader(_trace, tree));
        }
        catch (Exception e) when (e is LinuxException or ThreadShortageException)
        {
            _problem = $"no candidate can run here: {e.Message}";
        }

        foreach (var work in _work.GetConsumingEnumerable())
        {
            work();
        }

        _client?.Dispose();
        _process?.SignalGroup(ProcessControl.SigKill);
        watcher?.Join();
        _process?.TryReap();
        _process?.Dispose();
    }

    /// <summary>Returns the pipe on which the candidate says that it is ready.</summary>
    private int Start(IReadOnlyList<string> arguments, string? tree)
    {
        int outside = NetworkNamespace.OpenOwn();
        Isolation.LeaveNetwork();
        var (ready, itsEnd) = ProcessControl.Pipe();
        int errors = (int)_errors.DangerousGetHandle();
        _process = SpawnedProcess.Start(
            CurrentProgram.Path, [CandidateProgram.Subcommand, .. arguments], EnvironmentFor(tree), errors, errors,
            [(int)_trace.DangerousGetHandle(), itsEnd, outside], name: "buoy", setsOwnLimit: true);
        ProcessControl.Close(itsEnd);
        ProcessControl.Close(outside);
        return ready;
    }

    private void Watch()
    {
        var clock = Stopwatch.StartNew();
        while (!_process!.WaitForEnd(WatchMs))
        {
            if (clock.Elapsed.TotalSeconds > MaxSeconds)
            {
                _problem = $"a candidate has taken more than {MaxSeconds} s";
            }
            else if (UsedBytes() > _maxBytes)
            {
                _problem = $"a candidate has needed more than {_maxBytes >> 20} MiB, a third of the free memory";
            }

            if (_problem is not null)
            {
                _process.SignalGroup(ProcessControl.SigKill);
            }
        }
    }

    /// <summary>The trace and what Lua prints are in memory too.</summary>
    private long UsedBytes() => ((Kilobytes($"/proc/{_process!.Pid}/status", "RssAnon:") ?? 0) * 1024)
        + RandomAccess.GetLength(_trace) + RandomAccess.GetLength(_errors);

    private void RequireRunning()
    {
        if (_problem is { } problem)
        {
            throw _process is null ? new IOException(problem) : new CandidateFailureException(problem);
        }

        if (!_process!.WaitForEnd(0))
        {
            return;
        }

        byte[] text = new byte[MaxErrorBytes];
        string errors = Encoding.UTF8.GetString(text, 0, RandomAccess.Read(_errors, text, 0));
        _end ??= _process.TryReap();
        var lines = Threads.OutputOfChild(_end?.Code ?? 0, errors).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        string message = $"a candidate has failed: {string.Join("; ", lines.Take(3).DefaultIfEmpty("it died"))}";
        throw _end is { Signalled: true } ? new TrialCrashException(message) : new CandidateFailureException(message);
    }
}
