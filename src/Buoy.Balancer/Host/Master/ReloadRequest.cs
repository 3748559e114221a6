namespace Buoy.Balancer.Host.Master;

/// <summary>One reload. Requests that arrive while a worker loads are merged into the next.</summary>
internal sealed class ReloadRequest
{
    /// <summary><c>hard-reload</c>: former workers get SIGTERM and do not drain.</summary>
    public bool Hard { get; set; }

    /// <summary>Sessions that wait for the result: true if the new worker runs.</summary>
    public Action<bool>? Done { get; set; }
}
