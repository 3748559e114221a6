using Buoy.Balancer.Engine;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Logging;
using Buoy.Balancer.StickTables;

namespace Buoy.Balancer.Rules;

/// <summary>
/// A scope with a stream: what rules keep of it, what it tracks, and what the log would say of it now.
/// </summary>
internal sealed class StreamScope : SampleScope, ILoggedScope
{
    /// <inheritdoc/>
    public Func<LogNeeds, SessionLog>? Session { get; set; }

    /// <inheritdoc/>
    public bool FromCache => Stream is { Cached: not null };

    /// <inheritdoc/>
    public override ReadOnlySpan<byte> ClientMethod => Stream?.Line is { Present: true } line ? line.Method : default;

    /// <summary>How far the stream has come; null where there is none.</summary>
    public Func<SessionLog>? Progress { get; set; }

    /// <summary>On the server's connection if asked so, else on the client's.</summary>
    public Func<bool, StreamPosition?>? Multiplexed { get; set; }

    /// <summary>What the connection and its stream track; null where there are no streams.</summary>
    public TrackedCounters? SessionCounters { get; set; }

    /// <inheritdoc cref="SessionCounters"/>
    public TrackedCounters? StreamCounters { get; set; }

    /// <summary>What rules keep of the current stream; null outside of one.</summary>
    public StreamRules? Stream { get; set; }

    /// <summary>It takes up to three system calls, so later stages and requests get the same result.</summary>
    protected override Engine.SocketAddressBytes AskDestination()
    {
        if (Stream is null)
        {
            return base.AskDestination();
        }

        return Stream.ConnectionDestination = base.AskDestination();
    }

}

/// <summary>
/// A stream's number; how many its connection has, and may have; the peer's protocol errors in HTTP/2.
/// </summary>
internal readonly record struct StreamPosition(int Id, int Open, int Max, int? Glitches)
{
    /// <summary>Why the peer has reset it.</summary>
    public uint? ResetCode { get; init; }
}

/// <summary>The stream of a scope, for fetches: they are given any scope, and most have one.</summary>
internal static class StreamScopeExtensions
{
    extension(SampleScope scope)
    {
        /// <summary>What rules keep of the stream; null where there is none.</summary>
        public StreamRules? Stream => (scope as StreamScope)?.Stream;

        /// <summary>
        /// The tracked counter of a number, the connection's before the stream's; without an entry where there is none.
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
