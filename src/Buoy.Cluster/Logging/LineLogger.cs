using Microsoft.Extensions.Logging;

namespace Buoy.Cluster.Logging;

/// <summary>
/// A logger that hands each message as one line to a writer: corosync.conf's <c>logging</c> section decides what the
/// writer is (file, standard error, syslog), and the lowest level (<c>debug</c>). The writer adds the time.
/// </summary>
public sealed class LineLogger(Action<LogLevel, string> write, LogLevel lowest = LogLevel.Information) : ILogger
{
    /// <inheritdoc/>
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    /// <inheritdoc/>
    public bool IsEnabled(LogLevel logLevel) => logLevel >= lowest && logLevel != LogLevel.None;

    /// <inheritdoc/>
    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?,
            string> formatter)
    {
        if (!IsEnabled(logLevel))
        {
            return;
        }

        write(logLevel, Prefix(logLevel, eventId) + formatter(state, exception).Replace('\n', ' '));
    }

    /// <summary>Returns the start of a log line: the event id and the level.</summary>
    public static string Prefix(LogLevel logLevel, EventId eventId)
    {
        string level = logLevel switch
        {
            LogLevel.Trace or LogLevel.Debug => "debug",
            LogLevel.Information => "info",
            LogLevel.Warning => "warning",
            LogLevel.Error => "error",
            _ => "crit",
        };
        return $"buoy cluster [{eventId.Id}] {level}: ";
    }
}
