using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Filters;
using Buoy.Balancer.State;
using Buoy.Http;

namespace Buoy.Balancer.Engine.Streams;

/// <summary>
/// Updates the counters of a stream's frontend, bind, backend and server. For HTTP, the texts count but not the
/// separators between them on the wire, because that is how HAProxy, which stores messages in parts, counts them.
/// </summary>
internal static unsafe class StreamCounters
{
    public static void Enter(long* counters)
    {
        long now = ++counters[(int)Counter.SessionsCurrent];
        if (now > counters[(int)Counter.SessionsMax])
        {
            counters[(int)Counter.SessionsMax] = now;
        }

        counters[(int)Counter.SessionsTotal]++;
    }

    /// <summary>
    /// Counts a stream as a current session of its server. It is added to the total only once the connect succeeds or
    /// fails.
    /// </summary>
    public static void Arrive(Stream* c)
    {
        var s = c->ServerCounters;
        s[(int)Counter.SessionsMax] = Math.Max(s[(int)Counter.SessionsMax], ++s[(int)Counter.SessionsCurrent]);
        c->Flags |= StreamFlags.Uncounted;
    }

    /// <summary>Adds the stream to its server's totals, unless that has been done.</summary>
    public static void Settle(Stream* c, long now)
    {
        if (c->Has(StreamFlags.Uncounted))
        {
            c->Flags &= ~StreamFlags.Uncounted;
            c->ServerCounters[(int)Counter.SessionsTotal]++;
            c->ServerCounters[(int)Counter.BytesIn] += c->BytesIn;
            c->ServerCounters[(int)Counter.LastSession] = now / 1000;
        }
    }

    /// <summary>
    /// Uncounts a stream that moves to another server. It stays in the session total only if an attempt had failed
    /// before.
    /// </summary>
    public static void Depart(Stream* c)
    {
        c->ServerCounters[(int)Counter.SessionsCurrent]--;
        if (!c->Has(StreamFlags.Uncounted))
        {
            c->ServerCounters[(int)Counter.BytesIn] -= c->BytesIn;
        }
    }

    /// <summary>
    /// The length of "connection" and "close". HAProxy counts them in responses that it generates before it looks at
    /// the connection.
    /// </summary>
    public const int ClosingField = 15;

    /// <summary>
    /// Corrects the byte count, which has the size on the wire, to HAProxy's size once the headers are complete.
    /// </summary>
    public static void CountRequestHead(Stream* c, HttpHead head) => CountIn(c, head.CountedSize - head.Length);

    /// <inheritdoc cref="CountRequestHead"/>
    public static void CountResponseHead(Stream* c, HttpHead head) => CountOut(c, head.CountedSize - head.Length);

    /// <summary>Counts HTTP/2 trailers: their names and values, and one byte for their end.</summary>
    public static void CountTrailers(Link* src, Stream* c, ReadOnlySpan<byte> packed)
    {
        if (packed.IsEmpty)
        {
            return;
        }

        int size = 1;
        for (var fields = new FieldReader(packed, packed: true); fields.Next(out var name, out var value);)
        {
            size += name.Length + value.Length;
        }

        CountReceived(src, c, size);
    }

    /// <summary>Counts a response of the balancer's own, given its headers or a part of its body.</summary>
    public static void CountOwn(Stream* c, ReadOnlySpan<byte> reply, int beside = 0)
    {
        int size = reply.Length + beside;
        int end = reply.IndexOf("\r\n\r\n"u8);
        if (end < 0)
        {
            CountOut(c, size);
            return;
        }

        // Four separator bytes per line do not count: two spaces and CRLF in the start line, and colon, space and CRLF
        // in a header.
        const int Separators = 4;
        size += HttpHead.StartLineSize + 1 - Separators - 2;
        var fields = reply[..end];
        for (int line = fields.IndexOf((byte)'\n'); line >= 0; line = fields.IndexOf((byte)'\n'))
        {
            fields = fields[(line + 1)..];
            int next = fields.IndexOf((byte)'\n');
            int length = next >= 0 ? next + 1 : fields.Length + 2;
            bool connection = fields.Length > 11 && System.Text.Ascii.EqualsIgnoreCase(fields[..11], "connection:"u8);
            size -= connection ? length : Separators;
        }

        CountOut(c, size);
    }

    /// <summary>Counts at the frontend and at its bind.</summary>
    public static void CountAtEntrance(Stream* c, Counter counter)
    {
        c->FrontendCounters[(int)counter]++;
        c->BindCounters[(int)counter]++;
    }

    public static void CountReceived(Link* src, Stream* c, nint bytes)
    {
        if (src == &c->Client)
        {
            CountIn(c, bytes);
        }
        else
        {
            CountOut(c, bytes);
        }
    }

    /// <summary>Bytes that went through a pipe.</summary>
    public static void CountSpliced(Link* src, Stream* c, nint bytes)
    {
        c->FrontendCounters[(int)Counter.BytesSpliced] += bytes;
        c->BackendCounters[(int)Counter.BytesSpliced] += bytes;
        if (src == &c->Client)
        {
            c->FrontendCounters[(int)Counter.BytesSplicedUp] += bytes;
            c->BackendCounters[(int)Counter.BytesSplicedUp] += bytes;
        }
    }

    public static void CountIn(Stream* c, nint bytes)
    {
        c->BytesIn += bytes;
        c->FrontendCounters[(int)Counter.BytesIn] += bytes;
        c->BindCounters[(int)Counter.BytesIn] += bytes;
        if (c->Has(StreamFlags.InBackend))
        {
            c->BackendCounters[(int)Counter.BytesIn] += bytes;
        }

        if (c->Server >= 0)
        {
            c->ServerCounters[(int)Counter.BytesIn] += bytes;
        }
    }

    public static void CountOut(Stream* c, nint bytes)
    {
        if (c->BytesOut == 0 && bytes > 0 && !c->Has(StreamFlags.Http))
        {
            c->ListenerContext->Tally->Answered++;
            ClientCensus.Serve(c);
        }

        c->BytesOut += bytes;
        c->FrontendCounters[(int)Counter.BytesOut] += bytes;
        c->BindCounters[(int)Counter.BytesOut] += bytes;
        if (c->Has(StreamFlags.InBackend))
        {
            c->BackendCounters[(int)Counter.BytesOut] += bytes;
        }

        if (c->Server >= 0)
        {
            c->ServerCounters[(int)Counter.BytesOut] += bytes;
        }
    }

    public static Counter CounterOf(int status) => status switch
    {
        < 200 => Counter.Http1xx,
        < 300 => Counter.Http2xx,
        < 400 => Counter.Http3xx,
        < 500 => Counter.Http4xx,
        < 600 => Counter.Http5xx,
        _ => Counter.HttpOther,
    };

    /// <param name="c">The stream.</param>
    /// <param name="status">The status of its response.</param>
    /// <param name="own">True if the response is the balancer's, and not the server's.</param>
    /// <param name="isMonitor">True for a response to monitor-uri, which says nothing about the service.</param>
    public static void CountStatus(Stream* c, int status, bool own = false, bool isMonitor = false)
    {
        var counter = CounterOf(status);
        if (!isMonitor && (!own || (char)c->EndCause is '\0' or 'P' or 'L'))
        {
            c->ListenerContext->Tally->Answered++;
        }

        if (!own)
        {
            ClientCensus.Serve(c);
        }
        else if (!isMonitor)
        {
            ClientCensus.RespondItself(c, status);
        }

        c->FrontendCounters[(int)counter]++;
        if (c->Has(StreamFlags.InBackend))
        {
            c->BackendCounters[(int)counter]++;
            if (c->Server >= 0 && !own)
            {
                c->ServerCounters[(int)counter]++;
            }
        }
    }

    public static void CountTimes(long* b, long queue, long connect, long response, long total)
    {
        b[(int)Counter.TimedSessions]++;
        AddTime(b, Counter.QueueTimeSum, Counter.QueueTimeMax, queue);
        AddTime(b, Counter.ConnectTimeSum, Counter.ConnectTimeMax, connect);
        AddTime(b, Counter.ResponseTimeSum, Counter.ResponseTimeMax, response);
        AddTime(b, Counter.TotalTimeSum, Counter.TotalTimeMax, total);
    }

    private static void AddTime(long* b, Counter sum, Counter max, long time)
    {
        if (time > 0)
        {
            b[(int)sum] += time;
            b[(int)max] = Math.Max(b[(int)max], time);
        }
    }

    /// <summary>The side whose connection failed first is the cause of a stream's end.</summary>
    public static void Blame(Link* side, Stream* c)
    {
        if (c->EndCause != 0)
        {
            return;
        }

        c->EndCause = (byte)(side == &c->Client ? 'C' : 'S');
        c->EndPhase = (byte)'D';
        if (side == &c->Client)
        {
            CountClientAbort(c);
        }
        else
        {
            CountServerAbort(c);
        }
    }

    public static void CountClientAbort(Stream* c)
    {
        c->FrontendCounters[(int)Counter.ClientAborts]++;
        if (c->Has(StreamFlags.InBackend))
        {
            c->BackendCounters[(int)Counter.ClientAborts]++;
        }

        if (c->Server >= 0)
        {
            c->ServerCounters[(int)Counter.ClientAborts]++;
        }
    }

    public static void CountServerAbort(Stream* c)
    {
        c->BackendCounters[(int)Counter.ServerAborts]++;
        c->ServerCounters[(int)Counter.ServerAborts]++;
    }

    /// <summary>Counts a retry on the same server, which also counts as another session of that server.</summary>
    public static void CountRetry(Stream* c)
    {
        c->ServerCounters[(int)Counter.Retries]++;
        c->BackendCounters[(int)Counter.Retries]++;
        c->ServerCounters[(int)Counter.SessionsTotal]++;
    }

    /// <param name="c">The stream.</param>
    /// <param name="before">The counters of the server that the stream was moved away from.</param>
    public static void CountRedispatch(Stream* c, long* before)
    {
        before[(int)Counter.Redispatches]++;
        c->BackendCounters[(int)Counter.Redispatches]++;
        c->Flags |= StreamFlags.Redispatched;
    }

    public static void CountFilter(Stream* c, BodyEncoder encoder)
    {
        CountCompression(c->FrontendCounters, encoder.Algorithm, encoder.Taken, encoder.Given);
        CountCompression(c->BackendCounters, encoder.Algorithm, encoder.Taken, encoder.Given);
    }

    public static void CountCompression(long* counters, CompressionAlgorithm algorithm, long before, long behind)
    {
        counters[(int)Counter.CompressedResponses]++;
        if (algorithm == CompressionAlgorithm.Identity)
        {
            counters[(int)Counter.CompressionBypassed] += before;
            return;
        }

        counters[(int)Counter.CompressedIn] += before;
        counters[(int)Counter.CompressedOut] += behind;
    }
}
