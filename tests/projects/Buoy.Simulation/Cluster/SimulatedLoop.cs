using Buoy.Linux;
using Buoy.Network.Floating;

namespace Buoy.Simulation.Cluster;

/// <summary>A daemon's loop on virtual time. Work is late while the daemon stalls, and dropped once it has ended.
/// </summary>
internal sealed class SimulatedLoop(ClusterWorld world, SimulatedNode ring) : ILoopClock, IAddressClock
{
    private static readonly DateTimeOffset Epoch = DateTimeOffset.FromUnixTimeSeconds(1_795_355_989);

    public bool HasEnded { get; set; }

    public long Now => world.Now;

    public long NowMicros => Now * 1000;

    public DateTimeOffset Wall => Epoch.AddMilliseconds(Now);

    public ILoopTimer Schedule(long milliseconds, Action callback)
    {
        var timer = new Timer(this) { Callback = callback };
        world.After(milliseconds, timer.Fire);
        return timer;
    }

    public void After(long ms, Action action) => Schedule(ms, action);

    public void Post(Action work) => Schedule(0, work);

    private void Turn(Timer timer)
    {
        if (HasEnded || timer.Callback is null)
        {
            return;
        }

        if (ring.PausedUntil > Now)
        {
            world.After(ring.PausedUntil - Now, timer.Fire);
            return;
        }

        timer.Callback();
        ring.Flush(Now);
    }

    private sealed class Timer(SimulatedLoop loop) : ILoopTimer
    {
        public Action? Callback { get; set; }

        public void Fire() => loop.Turn(this);

        public void Cancel() => Callback = null;
    }
}
