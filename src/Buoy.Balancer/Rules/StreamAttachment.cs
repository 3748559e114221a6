namespace Buoy.Balancer.Rules;

/// <summary>What a feature keeps for one request. It is pooled with the stream's rules, and used again.</summary>
internal abstract class StreamAttachment
{
    /// <summary>The request is over. This may be called more than once.</summary>
    public abstract void Reset();
}
