using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Expressions.Samples.Fetches;
using Buoy.Balancer.Filters;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Rules.Fetches;

/// <summary>
/// Fetches for the settings that rules gave the current stream, and for how its response was handled (manual 7.3.2,
/// 7.3.3, 7.3.6).
/// </summary>
internal static class StreamFetches
{
    /// <summary>Below that, a length takes one byte (SPOE specification, variable-length integers).</summary>
    private const int ShortLength = 240;

    public static IEnumerable<FetchEntry> Entries() =>
    [
        new("cur_server_timeout", "", SampleType.Sint, SampleSource.Backend,
            (SampleScope c, SampleArguments _, ref Sample s) =>
                Timeout(c, c.Stream?.ServerTimeout ?? InUse(c)?.Server, ref s)) { NeedsStream = true },
        new("cur_tunnel_timeout", "", SampleType.Sint, SampleSource.Backend,
            (SampleScope c, SampleArguments _, ref Sample s) =>
                Timeout(c, c.Stream?.TunnelTimeout ?? InUse(c)?.Tunnel, ref s)) { NeedsStream = true },
        new("prio_class", "", SampleType.Sint, SampleSource.InternalState,
            (SampleScope c, SampleArguments _, ref Sample s) =>
                Number(c.Stream?.PriorityClass, ref s)) { NeedsStream = true },
        new("prio_offset", "", SampleType.Sint, SampleSource.InternalState,
            (SampleScope c, SampleArguments _, ref Sample s) =>
                Number(c.Stream?.PriorityOffset, ref s)) { NeedsStream = true },
        new("last_rule_file", "", SampleType.Str, SampleSource.InternalState,
            (SampleScope c, SampleArguments _, ref Sample s) => Text(c, c.Stream?.LastRule?.File, ref s)),
        new("last_rule_line", "", SampleType.Sint, SampleSource.InternalState,
            (SampleScope c, SampleArguments _, ref Sample s) => Number(c.Stream?.LastRule?.Line, ref s)),
        new("cpu_calls", "", SampleType.Sint, SampleSource.InternalState,
            (SampleScope c, SampleArguments _, ref Sample s) => Number(1, ref s)),
        new("unique-id", "", SampleType.Str, SampleSource.Constant,
            (SampleScope c, SampleArguments _, ref Sample s) => c.UniqueId is { } id && s.SetCopy(c, id.Bytes)),
        new("stopping", "", SampleType.Bool, SampleSource.InternalState, Stopping),
        new("internal.strm.is_htx", "", SampleType.Bool, SampleSource.InternalState,
            (SampleScope c, SampleArguments _, ref Sample s) => True(c.Http, ref s)),
        new("res.comp", "", SampleType.Bool, SampleSource.Response,
            (SampleScope c, SampleArguments _, ref Sample s) => True(Compressed(c), ref s)),
        new("res.comp_algo", "", SampleType.Str, SampleSource.Response,
            (SampleScope c, SampleArguments _, ref Sample s) =>
                Text(c, Compressed(c) ? CompressionChoice.Name(c.Stream!.Compression) : null, ref s)),
        new("res.cache_hit", "", SampleType.Bool, SampleSource.Server,
            (SampleScope c, SampleArguments _, ref Sample s) => True(c.Stream?.Cached is not null, ref s)),
        new("res.cache_name", "", SampleType.Str, SampleSource.Server,
            (SampleScope c, SampleArguments _, ref Sample s) =>
                Text(c, c.Stream?.Cached?.Cache?.Config.Name,
                    ref s)),
        new("req.hdrs_bin", "", SampleType.Bin, SampleSource.RequestHeaders,
            (SampleScope c, SampleArguments _, ref Sample s) => Headers(c, c.Request, ref s)),
        new("res.hdrs_bin", "", SampleType.Bin, SampleSource.ResponseHeaders,
            (SampleScope c, SampleArguments _, ref Sample s) => Headers(c, c.Response, ref s)),
    ];

    private static bool Compressed(SampleScope scope) => scope.Stream is { Compressed: true };

    /// <summary>Returns the backend's timeouts, which apply once a server is connected, or null before that.</summary>
    private static Configuration.TimeoutsConfig? InUse(SampleScope scope)
    {
        if (scope.Stream is { IsConnected: true } && scope.Backend >= 0)
        {
            return scope.Config?.Proxies[scope.Backend].Timeouts;
        }

        return null;
    }

    /// <summary>Sets the sample to a timeout, or to 0 if there is none.</summary>
    private static bool Timeout(SampleScope scope, int? milliseconds, ref Sample sample)
    {
        sample.SetInteger(milliseconds ?? 0);
        return scope.Stream is not null;
    }

    private static bool Number(int? value, ref Sample sample)
    {
        sample.SetInteger(value ?? 0);
        return value is not null;
    }

    private static bool True(bool value, ref Sample sample)
    {
        sample.SetBool(value);
        return true;
    }

    private static bool Text(SampleScope scope, string? text, ref Sample sample) =>
        text is not null && sample.SetCopy(scope, text);

    private static bool Stopping(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        True(scope.State is { Stopping: true }, ref sample);

    /// <summary>
    /// Encodes the headers for hdrs_bin. Each name and value is preceded by its length, and two empty strings end the
    /// list.
    /// </summary>
    private static unsafe bool Headers(SampleScope scope, HttpMessage m, ref Sample sample)
    {
        if (!HttpFetches.Ready(scope, m, ref sample))
        {
            return false;
        }

        const int MaxLength = 10;
        int size = 2;
        for (int i = 0; i < m.Count; i++)
        {
            size += m.Lines[i].NameLength + m.Lines[i].ValueLength + (2 * MaxLength);
        }

        byte* start = scope.Temporary.Take(size);
        if (start == null)
        {
            return false;
        }

        byte* p = start;
        for (int i = 0; i < m.Count; i++)
        {
            p = Write(p, m.Lines[i].NameBytes);
            p = Write(p, m.Lines[i].ValueBytes);
        }

        *p++ = 0;
        *p++ = 0;
        sample.SetText(start, (int)(p - start), SampleType.Bin);
        return true;
    }

    private static unsafe byte* Write(byte* p, ReadOnlySpan<byte> text)
    {
        uint length = (uint)text.Length;
        if (length < ShortLength)
        {
            *p++ = (byte)length;
        }
        else
        {
            *p++ = (byte)(length | ShortLength);
            length = (length - ShortLength) >> 4;
            while (length >= 128)
            {
                *p++ = (byte)(length | 128);
                length = (length - 128) >> 7;
            }

            *p++ = (byte)length;
        }

        text.CopyTo(new Span<byte>(p, text.Length));
        return p + text.Length;
    }
}
