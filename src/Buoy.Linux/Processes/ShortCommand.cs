using System.Diagnostics;
using System.Text;

namespace Buoy.Linux.Processes;

/// <summary>The exit status and the output of a command.</summary>
public sealed record CommandResult(int Status, string Output, string Errors)
{
    /// <summary>The command was killed, and has the status that timeout(1) gives.</summary>
    public bool HasTimedOut { get; init; }
}

/// <summary>
/// Runs a command and waits for it. It blocks, so an event loop starts its children with <see cref="SpawnedProcess"/>.
/// </summary>
public static class ShortCommand
{
    /// <summary>The characters that are kept of each stream. The rest is read and dropped.</summary>
    public const int MaxOutput = 64 << 20;

    private const int TimedOutStatus = 124;

    /// <summary>How long the last output may take after a kill. A process that has detached keeps the pipes.</summary>
    private const int LastOutputMs = 1000;

    /// <summary>Runs a command with this input, or with none. After a time-out its errors say so.</summary>
    /// <exception cref="System.ComponentModel.Win32Exception">The program cannot be started.</exception>
    public static CommandResult Run(IEnumerable<string> command, string? input = null, int timeoutMs = 120_000)
    {
        string[] words = [.. command];
        var result = Run(new ProcessStartInfo(words[0], words[1..]), TimeSpan.FromMilliseconds(timeoutMs), input ?? "");
        if (!result.HasTimedOut)
        {
            return result;
        }

        string note = $"not finished after {timeoutMs} ms: {string.Join(' ', words)}";
        return result with { Errors = $"{result.Errors}\n{note}" };
    }

    /// <summary>Runs a command until it has exited and closed its output.</summary>
    /// <param name="limit">The time after which it is killed with its children.</param>
    /// <param name="input">Its standard input, or null for that of this process.</param>
    /// <exception cref="System.ComponentModel.Win32Exception">The program cannot be started.</exception>
    public static CommandResult Run(ProcessStartInfo start, TimeSpan limit, string? input, int maxOutput = MaxOutput)
    {
        start.RedirectStandardInput = input is not null;
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        using var process = Process.Start(start)!;
        var output = new Capture(process.StandardOutput, maxOutput);
        var errors = new Capture(process.StandardError, maxOutput);
        if (input is not null)
        {
            _ = Feed(process.StandardInput, input);
        }

        if (Task.WaitAll([output.Ended, errors.Ended, process.WaitForExitAsync()], limit))
        {
            return new(process.ExitCode, output.Text, errors.Text);
        }

        process.Kill(entireProcessTree: true);
        _ = Task.WaitAll([output.Ended, errors.Ended], LastOutputMs);
        return new(TimedOutStatus, output.Text, errors.Text) { HasTimedOut = true };
    }

    private static async Task Feed(StreamWriter pipe, string input)
    {
        try
        {
            await using (pipe)
            {
                await pipe.WriteAsync(input);
            }
        }
        catch (IOException)
        {
            // The command has exited without reading its input. Its exit status shows the result.
        }
    }

    private sealed class Capture
    {
        private readonly StringBuilder _text = new();
        private readonly Lock _gate = new();

        public Capture(StreamReader pipe, int max) => Ended = Read(pipe, max);

        public Task Ended { get; }

        public string Text
        {
            get
            {
                lock (_gate)
                {
                    return _text.ToString();
                }
            }
        }

        private async Task Read(StreamReader pipe, int max)
        {
            using (pipe)
            {
                char[] buffer = new char[4096];
                while (await pipe.ReadAsync(buffer) is > 0 and var count)
                {
                    lock (_gate)
                    {
                        _text.Append(buffer, 0, Math.Min(count, max - _text.Length));
                    }
                }
            }
        }
    }
}
