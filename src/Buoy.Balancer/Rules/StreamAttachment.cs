namespace Buoy.Balancer.Rules;

/// <summary>Per-request state of a feature. It is pooled with the stream's rule state and reused.</summary>
internal abstract class StreamAttachment
{
    /// <summary>Called when the request is finished, possibly more than once.</summary>
    public abstract void Reset();
}
