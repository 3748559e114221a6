using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Logging;
using Buoy.Balancer.StickTables;

namespace Buoy.Balancer.Rules;

/// <summary>The sample scope of a stream, with its rule state, its tracked counters and its current log data.</summary>
internal sealed class StreamScope : SampleScope, ILoggedScope
{
    /// <inheritdoc/>
    public Func<LogNeeds, SessionLog>? Session { get; set; }

    /// <inheritdoc/>
    public bool FromCache => Stream is { Cached: not null };

    /// <inheritdoc/>
    public override ReadOnlySpan<byte> ClientMethod => Stream?.Line is { Present: true } line ? line.Method : default;

    /// <summary>Returns the stream's timers and counts so far. Null if there is no stream.</summary>
    public Func<SessionLog>? Progress { get; set; }

    /// <summary>
    /// Returns the stream's position on the server connection if the argument is true, else on the client connection.
    /// </summary>
    public Func<bool, StreamPosition?>? Multiplexed { get; set; }

    /// <summary>The tracked stick counters of the connection or the stream. Null outside of a stream.</summary>
    public TrackedCounters? SessionCounters { get; set; }

    /// <inheritdoc cref="SessionCounters"/>
    public TrackedCounters? StreamCounters { get; set; }

    /// <summary>The rule state of the current stream, or null outside of one.</summary>
    public StreamRules? Stream { get; set; }

    /// <summary>
    /// Looks up the destination address and stores it for later stages and requests, because that takes up to three
    /// system calls.
    /// </summary>
    protected override SocketAddressBytes AskDestination()
    {
        if (Stream is null)
        {
            return base.AskDestination();
        }

        return Stream.ConnectionDestination = base.AskDestination();
    }

}

/// <summary>
/// A stream's id, the number of open and of allowed streams on its connection, and the count of the peer's HTTP/2
/// protocol errors.
/// </summary>
internal readonly record struct StreamPosition(int Id, int Open, int Max, int? Glitches)
{
    /// <summary>The error code with which the peer reset the stream.</summary>
    public uint? ResetCode { get; init; }
}

/// <summary>
/// Gives fetches access to the stream of a scope. They receive any kind of scope, and most scopes have a stream.
/// </summary>
internal static class StreamScopeExtensions
{
    extension(SampleScope scope)
    {
        /// <summary>The stream's rule state, or null if the scope has no stream.</summary>
        public StreamRules? Stream => (scope as StreamScope)?.Stream;

        /// <summary>
        /// Returns the tracked counter with that number, preferring the connection's to the stream's. Its entry is null
        /// if nothing is tracked.
        /// </summary>
        public TrackedCounter Tracked(long number)
        {
            if (scope is not StreamScope s)
            {
                return default;
            }

            if (s.SessionCounters is { Any: true } session && session[number] is { Entry: not null } counter)
            {
                return counter;
            }

            return s.StreamCounters?[number] ?? default;
        }
    }
}
