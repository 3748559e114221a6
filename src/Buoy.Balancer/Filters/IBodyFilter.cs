namespace Buoy.Balancer.Filters;

/// <summary>
/// A filter that a message body passes through (configuration manual 9). The rule that adds it also adapts the headers.
/// </summary>
internal interface IBodyFilter
{
    /// <summary>Called with the next piece of content, without chunk framing.</summary>
    void Add(ReadOnlySpan<byte> content)
    {
    }

    /// <summary>Called when the body is complete. Not called for a truncated body.</summary>
    void Complete(ReadOnlySpan<byte> trailers)
    {
    }
}

/// <summary>A filter that limits how fast a body is sent.</summary>
internal interface IBodyPacer : IBodyFilter
{
    /// <summary>
    /// Returns how many of these bytes may be sent now. If it returns 0, it also sets the time to ask again.
    /// </summary>
    int Allow(int bytes, long now, out long retryAt);

    void Spend(int bytes, long now);
}
