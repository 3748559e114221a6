using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading;

/// <summary>A <c>quic-initial</c> line.</summary>
internal sealed class QuicInitialRule(SourcePlace place)
{
    public SourcePlace Place => place;

    /// <summary>Null if the line is wrong.</summary>
    public QuicInitialAction? Action { get; set; }

    public Condition? Condition { get; set; }
}

/// <summary>What happens to the first packet of a QUIC connection.</summary>
internal enum QuicInitialAction
{
    Accept,
    Drop,
    Reject,
    Retry,
}
