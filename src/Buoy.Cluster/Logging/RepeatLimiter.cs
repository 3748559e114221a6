using Microsoft.Extensions.Logging;

namespace Buoy.Cluster.Logging;

/// <summary>
/// Logs at most ten equal messages in a period, and counts the rest. They need not be consecutive, because a retry
/// often logs several lines. Debug messages are not limited. Thread-safe.
/// </summary>
public sealed class RepeatLimiter(ILogger next) : ILogger, IDisposable
{
    public const int PeriodMs = 5000;
    private const int MaxEqual = 10, MaxKinds = 1000;
    private readonly Dictionary<(LogLevel Level, int Id, string Text), long> _counts = [];
    private readonly Lock _gate = new();

    /// <inheritdoc/>
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => next.BeginScope(state);

    /// <inheritdoc/>
    public bool IsEnabled(LogLevel logLevel) => next.IsEnabled(logLevel);

    /// <inheritdoc/>
    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        var line = (logLevel, eventId.Id, Text: formatter(state, exception));
        lock (_gate)
        {
            if (_counts.Count == MaxKinds)
            {
                EndPeriod();
            }

            if (logLevel > LogLevel.Debug)
            {
                long count = _counts.GetValueOrDefault(line) + 1;
                _counts[line] = count;
                if (count > MaxEqual)
                {
                    return;
                }
            }

            Write(logLevel, eventId, line.Text);
        }
    }

    /// <summary>Logs the counts. The owner calls it every <see cref="PeriodMs"/>.</summary>
    public void EndPeriod()
    {
        lock (_gate)
        {
            foreach (var (line, count) in _counts.Where(static c => c.Value > MaxEqual))
            {
                Write(line.Level, line.Id, $"message repeated {count - MaxEqual} times: {line.Text}");
            }

            _counts.Clear();
        }
    }

    /// <inheritdoc/>
    public void Dispose() => EndPeriod();

    private void Write(LogLevel level, EventId id, string text) => next.Log(level, id, text, null, static (t, _) => t);
}
