using System.Text;
using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Agents;

/// <summary>How a program that ran for an operation ended.</summary>
/// <param name="Errors">The last lines of standard error.</param>
/// <param name="ExitReason">Its last <c>ocf-exit-reason:</c>, or empty.</param>
internal sealed record ProcessResult(
    ChildExit End, bool TimedOut, bool Aborted, string Output, IReadOnlyCollection<string> Errors,
    string ExitReason);

/// <summary>
/// Runs one program until it exits. At its timeout its whole process group gets SIGTERM, and SIGKILL
/// <see cref="GraceMs"/> later. The exit is detected through a pidfd, so output pipes that a leftover child holds open
/// are not waited for.
/// </summary>
internal sealed class ProcessRun : IRunningOperation
{
    private const int GraceMs = 500, MaxOutput = 1 << 20, MaxLogLines = 1000, KeptErrors = 20;
    private const string ReasonPrefix = "ocf-exit-reason:";
    private readonly EventLoop _loop;
    private readonly SpawnPipe _out = SpawnPipe.Create();
    private readonly SpawnPipe _err = SpawnPipe.Create();

    /// <summary>
    /// The read buffer, shared by all runs on an event loop. It holds a full pipe, because with a smaller one a program
    /// with much output would block again and again.
    /// </summary>
    [ThreadStatic]
    private static byte[]? t_buffer;
    private readonly MemoryStream _output = new();
    private readonly Queue<string> _errors = new();
    private readonly LineBuffer _errLines;
    private readonly Action<string, bool> _log;
    private readonly Action<ProcessResult> _end;
    private readonly PidFd _process;
    private readonly EventLoop.LoopTimer _timeout;
    private EventLoop.LoopTimer? _kill;
    private int _logged;
    private string _reason = "";
    private bool _timedOut, _aborted;

    private ProcessRun(
        EventLoop loop, string path, IReadOnlyList<string> arguments, IReadOnlyList<string> environment, int timeoutMs,
        Action<string, bool> log, Action<ProcessResult> end, string? input)
    {
        _loop = loop;
        _log = log;
        _end = end;
        _errLines = new LineBuffer(OnErrorLine);
        using var standardInput = input is null ? null : SpawnPipe.Create();
        try
        {
            standardInput?.Write(Encoding.UTF8.GetBytes(input!));
            standardInput?.CloseWrite();
            _process = SpawnedProcess.Start(
                path, arguments, environment, _out.WriteFd, _err.WriteFd, null, standardInput?.ReadFd);
        }
        catch (Exception e) when (e is LinuxException or ArgumentOutOfRangeException)
        {
            _out.Dispose();
            _err.Dispose();
            throw;
        }

        _out.CloseWrite();
        _err.CloseWrite();
        _loop.Add(_out.ReadFd, PollEvents.Readable, _ => ReadSome(_out));
        _loop.Add(_err.ReadFd, PollEvents.Readable, _ => ReadSome(_err));
        _loop.Add(_process.Fd, PollEvents.Readable, _ => OnExit());
        _timeout = _loop.Schedule(timeoutMs, OnTimeout);
    }

    /// <summary>Starts the program. Throws <see cref="LinuxException"/> if it cannot be executed.</summary>
    /// <param name="log">Called for each line of output. The flag is true for standard error.</param>
    /// <param name="input">Its entire standard input, or null for none.</param>
    public static ProcessRun Start(
        EventLoop loop, string path, IReadOnlyList<string> arguments, IReadOnlyList<string> environment, int timeoutMs,
        Action<string, bool> log, Action<ProcessResult> end, string? input = null) =>
        new(loop, path, arguments, environment, timeoutMs, log, end, input);

    /// <inheritdoc/>
    public void Abort()
    {
        _aborted = true;
        Kill();
    }

    private void OnTimeout()
    {
        _timedOut = true;
        Kill();
    }

    private void Kill()
    {
        _timeout.Cancel();
        if (_kill is null)
        {
            _process.SignalGroup(ProcessControl.SigTerm);
            _kill = _loop.Schedule(GraceMs, () => _process.SignalGroup(ProcessControl.SigKill));
        }
    }

    private void OnExit()
    {
        if (_kill is not null)
        {
            // The leader is not reaped yet, so its process group ID cannot have been reused. Kill what it left behind.
            _process.SignalGroup(ProcessControl.SigKill);
        }

        if (_process.TryReap() is not { } end)
        {
            return;
        }

        _timeout.Cancel();
        _kill?.Cancel();
        _loop.Remove(_process.Fd);
        _process.Dispose();
        Drain(_out);
        Drain(_err);
        _errLines.End();
        string output = Encoding.UTF8.GetString(_output.GetBuffer(), 0, (int)_output.Length);
        foreach (string line in output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Take(MaxLogLines))
        {
            _log(line, false);
        }

        _end(new ProcessResult(end, _timedOut, _aborted, output, _errors, _reason));
    }

    private void Drain(SpawnPipe pipe)
    {
        // The loop is bounded, because a leftover child may write forever.
        for (int i = 0; i < MaxOutput / SpawnPipe.Capacity && pipe.ReadFd >= 0 && ReadSome(pipe); i++)
        {
        }

        Close(pipe);
    }

    private bool ReadSome(SpawnPipe pipe)
    {
        byte[] buffer = t_buffer ??= new byte[SpawnPipe.Capacity];
        int n = pipe.Read(buffer);
        if (n == 0)
        {
            Close(pipe);
        }

        if (n <= 0)
        {
            return false;
        }

        if (pipe == _err)
        {
            _errLines.Add(buffer.AsSpan(0, n));
        }
        else
        {
            _output.Write(buffer, 0, (int)Math.Min(n, MaxOutput - _output.Length));
        }

        return true;
    }

    private void Close(SpawnPipe pipe)
    {
        if (pipe.ReadFd >= 0)
        {
            _loop.Remove(pipe.ReadFd);
            pipe.Dispose();
        }
    }

    private void OnErrorLine(string line)
    {
        if (line.StartsWith(ReasonPrefix, StringComparison.Ordinal))
        {
            _reason = line[ReasonPrefix.Length..].Trim();
        }
        else if (line.Length > 0)
        {
            _errors.Enqueue(line);
            if (_errors.Count > KeptErrors)
            {
                _errors.Dequeue();
            }
        }

        if (++_logged <= MaxLogLines)
        {
            _log(_logged == MaxLogLines ? "(further lines of this operation are not logged)" : line, true);
        }
    }
}
