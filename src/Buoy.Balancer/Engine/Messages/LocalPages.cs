namespace Buoy.Balancer.Engine;

/// <summary>Which requests are for the statistics page.</summary>
internal sealed unsafe class LocalPages(ShardContext shard)
{
    private readonly Plane _plane = shard.Plane;

    /// <summary>
    /// The section whose statistics page the request asks for, -1 = none: the frontend's, or that of the backend it
    /// goes to. Other methods than the page's are for the servers.
    /// </summary>
    public int Asked(Stream* c, ReadOnlySpan<byte> method, ReadOnlySpan<byte> target, int backend)
    {
        if (IsPage(c->Frontend, method, target))
        {
            return c->Frontend;
        }

        if (backend >= 0 && IsPage(backend, method, target))
        {
            return backend;
        }

        return -1;
    }

    /// <summary>Likewise for one section, since rules may change the request on its way to the next.</summary>
    public bool IsPage(int proxy, ReadOnlySpan<byte> method, ReadOnlySpan<byte> target) =>
        _plane.Local is { } local && local.Matches(proxy, target)
        && (method.SequenceEqual("GET"u8) || method.SequenceEqual("HEAD"u8) || method.SequenceEqual("POST"u8));
}
