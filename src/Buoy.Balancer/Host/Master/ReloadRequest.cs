namespace Buoy.Balancer.Host.Master;

/// <summary>One reload. Requests that arrive while a worker loads are merged into the next.</summary>
internal sealed class ReloadRequest
{
    /// <summary><c>hard-reload</c>: former workers get SIGTERM and do not drain.</summary>
    public bool Hard { get; set; }

    /// <summary>
    /// The callbacks of the sessions that wait for the result. They get true if the new worker is running.
    /// </summary>
    public Action<bool>? Done { get; set; }
}
