namespace Buoy.Balancer.Logging;

/// <summary>
/// A sample scope that provides its stream's log data, so that a log format in a rule can use log variables.
/// </summary>
internal interface ILoggedScope
{
    /// <summary>Returns the current log data of the stream. Null outside of a shard.</summary>
    Func<LogNeeds, SessionLog>? Session { get; }

    /// <summary>True if the response comes from a cache.</summary>
    bool FromCache { get; }
}
