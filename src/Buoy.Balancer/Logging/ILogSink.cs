namespace Buoy.Balancer.Logging;

/// <summary>
/// The destination of log lines. Thread-safe. Lines that a target does not accept are dropped and counted.
/// </summary>
public interface ILogSink
{
    /// <summary>
    /// Returns true if the frontend logs at all. If not, a shard need not build a <see cref="SessionLog"/>.
    /// </summary>
    bool Wants(int frontend);

    /// <summary>Logs a finished session.</summary>
    void Session(in SessionLog log);

    /// <summary>
    /// Logs a message of the balancer itself to the targets of the proxy with that index, or to the global targets for
    /// -1. The level ranges from 0 (emerg) to 7 (debug).
    /// </summary>
    void Message(int proxy, int level, string text);

    /// <summary>A sink for one thread. It never blocks and may hold lines back until <see cref="Flush"/>.</summary>
    ILogSink ForShard() => this;

    /// <summary>
    /// Sends the lines that are due. Returns the ms after which it must be called again, or -1 if no lines are left.
    /// </summary>
    int Flush(long now) => -1;
}
