using Buoy.Catalog;
using Buoy.Linux.Processes;

namespace Buoy.Agents;

/// <summary>
/// Forwards one balancer process's standard output and error. Its warnings and alerts are logged as such. Other lines
/// mostly come from <c>log stdout</c>, one for each request, so they are forwarded in batches.
/// </summary>
internal sealed class BalancerOutput
{
    private const int MaxLastLines = 12, ReadSize = 16384;
    private const string Task = "balancer";

    private readonly AgentExecutorOptions _options;
    private readonly string _resource;
    private readonly LineBuffer _lines;
    private readonly Queue<string> _last = new();
    private readonly List<string> _batch = [];
    private bool _followsMessage;

    public BalancerOutput(AgentExecutorOptions options, string resource)
    {
        _options = options;
        _resource = resource;
        _lines = new LineBuffer(Take);
    }

    /// <summary>The last lines of output. They explain why the process failed to start, or died.</summary>
    public IReadOnlyCollection<string> LastLines => _last;

    /// <summary>Logs a warning of the daemon about this process.</summary>
    public void Warn(string text) => _options.Log(new AgentLogLine(_resource, Task, IsError: true, text));

    /// <summary>Reads from the pipe once. Returns false if it was empty.</summary>
    public bool ReadFrom(SpawnPipe pipe)
    {
        Span<byte> buffer = stackalloc byte[ReadSize];
        int length = pipe.Read(buffer);
        if (length <= 0)
        {
            return false;
        }

        _lines.Add(buffer[..length]);
        Flush();
        return true;
    }

    /// <summary>Called when the process has exited, which may be in the middle of a line.</summary>
    public void End()
    {
        _lines.End();
        Flush();
    }

    private void Take(string line)
    {
        if (_followsMessage && BalancerMessages.IsIndented(line))
        {
            return;
        }

        _followsMessage = line.StartsWith('[') && BalancerMessages.IsAboutFiles(line);
        if (_followsMessage)
        {
            line = BalancerMessages.WithoutQuotedWords(line);
        }

        _last.Enqueue(line);
        if (_last.Count > MaxLastLines)
        {
            _last.Dequeue();
        }

        bool isProblem = line.StartsWith("[WARNING]", StringComparison.Ordinal)
            || line.StartsWith("[ALERT]", StringComparison.Ordinal);
        if (isProblem || _options.Relay is null)
        {
            Flush();
            _options.Log(new AgentLogLine(_resource, Task, isProblem, line));
            return;
        }

        _batch.Add(line);
    }

    private void Flush()
    {
        if (_batch.Count > 0)
        {
            _options.Relay!(_resource, _batch);
            _batch.Clear();
        }
    }
}
