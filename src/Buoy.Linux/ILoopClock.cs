namespace Buoy.Linux;

/// <summary>
/// The clock and the timers of an <see cref="EventLoop"/>. Code that depends only on this interface can also run in the
/// simulator.
/// </summary>
public interface ILoopClock
{
    /// <inheritdoc cref="EventLoop.Now"/>
    long Now { get; }

    /// <inheritdoc cref="EventLoop.NowMicros"/>
    long NowMicros { get; }

    /// <summary>The wall-clock time, in the machine's time zone.</summary>
    DateTimeOffset Wall { get; }

    /// <inheritdoc cref="EventLoop.Schedule"/>
    ILoopTimer Schedule(long milliseconds, Action callback);

    /// <inheritdoc cref="EventLoop.ScheduleAligned"/>
    ILoopTimer ScheduleAligned(int period, Action callback) => Schedule(period - (Now % period), callback);

    /// <inheritdoc cref="EventLoop.Post"/>
    void Post(Action work);
}

/// <inheritdoc cref="EventLoop.LoopTimer"/>
public interface ILoopTimer
{
    void Cancel();
}
