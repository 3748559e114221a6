using Buoy.Balancer.Language;
using Buoy.Linux;

namespace Buoy.Balancer.Logging;

/// <summary>
/// The log targets and the line counter of a section, or of the global section. All writers share it.
/// </summary>
internal sealed class LogRoute(ILoggedSection? section, LogTarget[] targets)
{
    /// <summary>The number of lines so far (%lc). It is counted only if a format may print it.</summary>
    public long Lines;

    public ILoggedSection? Section => section;

    public LogTarget[] Targets => targets;

    public bool WantsSessions { get; } = section is { } s && targets.Any(t => s.HasRules
        || t.Config.MaxLevel >= (s.LogSeparateErrors ? SessionLine.ErrorLevel : SessionLine.Level));

    public bool IsNumbered { get; } = targets.Any(static t => t.Config.Profile is not null)
        || (((section?.Formats?.Log?.Needs ?? 0) | (section?.Formats?.Structured?.Needs ?? 0))
            & LogNeeds.LineNumber) != 0;
}

/// <summary>
/// Formats log lines for each of their targets. Each shard has its own writer, whose lock another thread takes only to
/// close it. All other threads share one writer.
/// </summary>
/// <param name="routes">The global route, followed by one for each section.</param>
/// <param name="isFlushed">
/// True if the writer's thread calls <see cref="Flush"/>, so that lines may be held back.
/// </param>
internal sealed class LogWriter(
    ILoggingConfig config, LogContext context, LogRoute[] routes, LogBatches batches, bool isFlushed) : ILogSink
{
    private readonly Lock _lock = new();
    private bool _closed;
    private long _waitsAgainAt;

    // The buffers are allocated on first use and not cleared, because most of their pages are never touched.
    private byte[] Text => field ??= NewBuffer();

    private byte[] Data => field ??= NewBuffer();

    private byte[] OwnText => field ??= NewBuffer();

    private byte[] OwnData => field ??= NewBuffer();

    private byte[] Line => field ??= NewBuffer();

    public bool Wants(int frontend) => routes[frontend + 1].WantsSessions;

    public void Session(in SessionLog log)
    {
        var route = routes[log.Frontend + 1];
        if (SessionLine.IsWanted(route.Section!, log))
        {
            int level = log.Level;
            if (level < 0)
            {
                bool isError = route.Section!.LogSeparateErrors && !SessionLine.IsNormal(log);
                level = isError ? SessionLine.ErrorLevel : SessionLine.Level;
            }

            Write(route, log, level);
        }
    }

    public void Message(int proxy, int level, string text) =>
        Write(routes[Math.Max(0, proxy + 1)], default(SessionLog) with { Text = text }, level);

    /// <summary>Sends a message that a log-forward section has received to the section's targets.</summary>
    public void Forward(LogTarget[] targets, SyslogMessage message)
    {
        using var held = _lock.EnterScope();
        foreach (var t in targets)
        {
            if (message.Level <= t.Config.MaxLevel && t.Samples())
            {
                int level = Math.Max(message.Level, t.Config.MinLevel);
                byte[] line = ByteText.Bytes(message.Write(t.Format, t.Config.Facility, level, DateTimeOffset.UtcNow));
                Send(t.Balanced is null ? t : t.For(ByteText.Bytes(message.Text)), line, line.Length - 1);
            }
        }
    }

    public int Flush(long now)
    {
        if (batches.IsEmpty)
        {
            return -1;
        }

        using var held = _lock.EnterScope();
        return batches.Flush(now);
    }

    /// <summary>
    /// Sends the pending lines, waiting no longer than <paramref name="until"/>. The targets may be closed afterwards.
    /// </summary>
    public void Close(long until)
    {
        using var held = _lock.EnterScope();
        batches.Drain(until);
        _closed = true;
    }

    private void Write(LogRoute route, in SessionLog log, int level)
    {
        using var held = _lock.EnterScope();
        var at = DateTimeOffset.UtcNow;
        ReadOnlySpan<byte> text = log.Text is null ? default : ByteText.Bytes(log.Text);
        ReadOnlySpan<byte> data = "-"u8;
        bool isMade = log.Text is not null;
        long number = 0;
        foreach (var t in route.Targets)
        {
            string? profile = t.Config.Profile;
            var own = profile is null ? null : LineOf(log, profile);
            if (own is { Drops: true } || level > t.Config.MaxLevel || !t.Samples())
            {
                continue;
            }

            if (!isMade)
            {
                isMade = true;
                number = route.IsNumbered ? Interlocked.Increment(ref route.Lines) - 1 : 0;
                text = Format(SessionLine.Of(route.Section!), log, number, Text);
                if (route.Section!.Formats?.Structured is { } format)
                {
                    data = Format(format, log, number, Data);
                }
            }

            var body = own?.Format is null ? text : Format(own.Format, log, number, OwnText);
            var line = new LogText(Line.AsSpan(..^1));
            string? profileTag = profile is null ? null : config.TagOf(profile);
            string? tag = profileTag ?? route.Section?.LogTag;
            var structured = own?.Structured is null ? data : Format(own.Structured, log, number, OwnData);
            t.WriteHeader(ref line, level, at, tag, structured);
            line.Add(body);
            Send(t.For(body), Line, line.Length);
        }
    }

    private void Send(LogTarget? target, Span<byte> line, int length)
    {
        const int WaitMs = 5, PauseMs = 1000;
        long now = DataSyscalls.MonotonicMs();
        if (!_closed && target is not null)
        {
            batches.Add(target, target.Finish(line, length), now);
        }

        // The shared writer waits briefly: a shard's batch may have filled the socket for a moment, and a message such
        // as "server is DOWN" must not be lost because of that.
        if (!isFlushed && !batches.IsEmpty)
        {
            bool waits = now >= _waitsAgainAt;
            if (!batches.Drain(waits ? now + WaitMs : 0) && waits)
            {
                _waitsAgainAt = now + PauseMs;
            }
        }
    }

    private ReadOnlySpan<byte> Format(LogFormat format, scoped in SessionLog log, long number, byte[] buffer)
    {
        var text = new LogText(buffer);
        format.Write(ref text, context, log, number);
        return buffer.AsSpan(0, text.Length);
    }

    private static ProfileLine? LineOf(in SessionLog log, string name)
    {
        foreach (var profile in log.Profiles ?? [])
        {
            if (profile.Name == name)
            {
                return profile.At(log.Step);
            }
        }

        return null;
    }

    private static byte[] NewBuffer() => GC.AllocateUninitializedArray<byte>(SessionLine.MaxLength + 1);
}
