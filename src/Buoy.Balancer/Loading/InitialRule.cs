using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading;

/// <summary>A <c>quic-initial</c> line.</summary>
internal sealed class InitialRule(SourcePlace place)
{
    public SourcePlace Place => place;

    /// <summary>Null if the line is wrong.</summary>
    public InitialAction? Action { get; set; }

    public Condition? Condition { get; set; }
}

/// <summary>What happens to the first packet of a QUIC connection.</summary>
internal enum InitialAction
{
    Accept,
    Drop,
    Reject,
    Retry,
}
