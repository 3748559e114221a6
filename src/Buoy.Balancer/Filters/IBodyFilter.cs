namespace Buoy.Balancer.Filters;

/// <summary>One step of a body on its way (configuration manual 9). Rules add it, and adapt the headers.</summary>
internal interface IBodyFilter
{
    /// <summary>Sees the next content, without chunk framing.</summary>
    void Add(ReadOnlySpan<byte> content)
    {
    }

    /// <summary>The body is whole. Not called for one that is cut short.</summary>
    void Complete(ReadOnlySpan<byte> trailers)
    {
    }
}

/// <summary>A filter that holds bytes back.</summary>
internal interface IBodyPacer : IBodyFilter
{
    /// <summary>How many of these bytes may be sent now. If none, it gives the time to ask again.</summary>
    int Allow(int bytes, long now, out long retryAt);

    void Spend(int bytes, long now);
}
