namespace Buoy.Balancer.Engine.Messages;

/// <summary>Which requests are for the statistics page.</summary>
internal sealed unsafe class LocalPages(ShardContext shard)
{
    private readonly Plane _plane = shard.Plane;

    /// <summary>
    /// Returns the proxy whose statistics page the request asks for (the frontend, or the backend that it goes to), or
    /// -1 for none. Requests with methods that the page does not handle go to the servers.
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

    /// <summary>
    /// Whether the request asks for this proxy's statistics page. Proxies are checked one by one, since rules may
    /// change the request on its way to the next.
    /// </summary>
    public bool IsPage(int proxy, ReadOnlySpan<byte> method, ReadOnlySpan<byte> target) =>
        _plane.Local is { } local && local.Matches(proxy, target)
        && (method.SequenceEqual("GET"u8) || method.SequenceEqual("HEAD"u8) || method.SequenceEqual("POST"u8));
}
