using Buoy.Balancer.Language;
using Buoy.Http;
using Buoy.Tls;

namespace Buoy.Balancer.Logging;

/// <summary>The values that all log lines of a process share.</summary>
/// <param name="Names">Names of sections and servers.</param>
/// <param name="HostName">The value of %H.</param>
/// <param name="Pid">The value of %pid.</param>
internal readonly record struct LogContext(ILogNames Names, string HostName, int Pid);

/// <content>Writing the line of a finished session.</content>
internal sealed unsafe partial class LogFormat
{
    private static ReadOnlySpan<byte> UrlSpecial => "\"#"u8;

    private static ReadOnlySpan<byte> HeaderSpecial => "\"#{|}"u8;

    /// <summary>Writes the line.</summary>
    /// <param name="all">Flags that apply to every part, in addition to its own.</param>
    public void Write(
        ref LogText into, in LogContext context, in SessionLog log, long logNumber, LogFlags all = LogFlags.None)
    {
        bool separated = true;
        foreach (ref readonly var p in _parts.AsSpan())
        {
            if (p.Text is null && p.Variable == LogVariable.None && p.Sample < 0)
            {
                if (!separated)
                {
                    into.Add((byte)' ');
                    separated = true;
                }

                continue;
            }

            bool request = false;
            int before = into.Length;
            if (p.Text is [var single])
            {
                into.Add(single);
            }
            else if (p.Text is not null)
            {
                into.Add(p.Text);
            }
            else if (p.Sample >= 0)
            {
                Logged(ref into, log.Scope, p, all);
            }
            else
            {
                Variable(ref into, p, p.Flags | all, context, log, logNumber);
                request = p.Variable is LogVariable.PathOnly or LogVariable.Query;
            }

            separated &= into.Length == before && !request;
        }
    }

    private static void Variable(
        ref LogText into, in Part p, LogFlags flags, in LogContext context, in SessionLog log, long logNumber)
    {
        bool hex = (flags & LogFlags.Hex) != 0;
        switch (p.Variable)
        {
            case var _ when (flags & LogFlags.Encoded) != 0:
                Encode(ref into, p, context, log, logNumber);
                break;
            case LogVariable.Origin:
                into.AddValue(flags, LogSteps.Origin(log.Step));
                break;
            case LogVariable.BytesRead:
                Asap(ref into, log);
                into.Add(log.BytesToClient);
                break;
            case LogVariable.BytesUploaded:
                into.Add(log.BytesFromClient);
                break;
            case LogVariable.RequestCookie:
                into.AddValue(flags, log.RequestCookie);
                break;
            case LogVariable.ResponseCookie:
                into.AddValue(flags, log.ResponseCookie);
                break;
            case LogVariable.HostName:
                into.AddValue(flags, context.HostName);
                break;
            case LogVariable.Method or LogVariable.Path or LogVariable.PathOnly or LogVariable.Query or LogVariable.Uri
                or LogVariable.Version or LogVariable.Request:
                Encoded(ref into, flags, RequestPart(log.Request is { } r ? r.Bytes : "<BADREQ>"u8, p.Variable));
                break;
            case LogVariable.UniqueId:
                into.AddValue(flags, log.UniqueId);
                break;
            case LogVariable.Status:
                into.Add(log.Termination.Length > 2 ? log.Status : Math.Max(0, log.Status));
                break;
            case LogVariable.ActiveConnections:
                into.Add(log.ActiveConnections);
                break;
            case LogVariable.FrontendConnections:
                into.Add(log.FrontendConnections);
                break;
            case LogVariable.BackendConnections:
                into.Add(log.BackendConnections);
                break;
            case LogVariable.ServerConnections:
                into.Add(log.ServerConnections);
                break;
            case LogVariable.BackendQueue:
                into.Add(log.BackendQueue);
                break;
            case LogVariable.ServerQueue:
                into.Add(log.ServerQueue);
                break;
            case LogVariable.Backend:
                into.AddValue(flags, context.Names.SectionName(log.Backend >= 0 ? log.Backend : log.Frontend));
                break;
            case LogVariable.Frontend or LogVariable.FrontendTransport:
                string frontend = log.Frontend == SessionLog.Checks
                    ? "CHECKS-FE"
                    : context.Names.SectionName(log.Frontend);
                var suffix = log.Tls is not null && p.Variable == LogVariable.FrontendTransport ? "~"u8 : default;
                into.AddValue(flags, frontend, suffix);
                break;
            case LogVariable.Server:
                into.AddValue(flags, log.Server switch
                {
                    >= 0 => context.Names.ServerName(log.Server),
                    SessionLog.Cache => "<CACHE>",
                    SessionLog.Stats => "<STATS>",
                    SessionLog.Exporter => "<PROMEX>",
                    _ => "<NOSRV>",
                });
                break;
            case LogVariable.Retries:
                into.Add(log.Redispatched ? "+"u8 : default);
                into.Add(log.Retries);
                break;
            case LogVariable.Pid:
                Number(ref into, hex, context.Pid);
                break;
            case LogVariable.LogCounter:
                Number(ref into, hex, logNumber);
                break;
            case LogVariable.RequestCounter:
                Number(ref into, hex, log.RequestNumber);
                break;
            case LogVariable.Termination:
                into.Add([(byte)log.Termination[0], (byte)log.Termination[1]]);
                break;
            case LogVariable.TerminationCookie:
                into.Add(log.Termination);
                break;
            case LogVariable.RequestHeaders or LogVariable.ResponseHeaders:
                Headers(ref into, flags, p.Variable == LogVariable.RequestHeaders ? log.Captures?.Request
                    : log.Captures?.Response);
                break;
            case LogVariable.RequestHeadersClf or LogVariable.ResponseHeadersClf:
                HeadersClf(
                    ref into, flags, p.Variable == LogVariable.RequestHeadersClf
                        ? log.Captures?.Request : log.Captures?.Response);
                break;
            case LogVariable.TlsCipher or LogVariable.TlsVersion:
                into.AddValue(flags, p.Variable == LogVariable.TlsVersion ? log.Tls?.Version
                    : log.Tls?.Connection.Cipher);
                break;
            case LogVariable.TlsSummary:
                TlsLog.WriteSummary(ref into, log.Tls?.Connection);
                break;
            case LogVariable.ClientIp or LogVariable.FrontendIp or LogVariable.ServerIp or LogVariable.BackendSourceIp:
                Ip(ref into, p with { Flags = flags }, EndPoint(p.Variable, log), log);
                break;
            case LogVariable.ClientPort or LogVariable.FrontendPort or LogVariable.ServerPort
                or LogVariable.BackendSourcePort:
                Port(ref into, p with { Flags = flags }, EndPoint(p.Variable, log), log);
                break;
            case >= LogVariable.ActiveTime and <= LogVariable.QueueTime
                and not (LogVariable.DateLocal or LogVariable.Timestamp):
                Time(ref into, p.Variable, log);
                break;
            default:
                Date(ref into, p with { Flags = flags }, log);
                break;
        }
    }

    private static void Asap(ref LogText into, in SessionLog log) => into.Add(log.Early ? "+"u8 : default);

    private static void Number(ref LogText into, bool hex, long number)
    {
        if (hex)
        {
            into.AddHex(number, 4);
        }
        else
        {
            into.Add(number);
        }
    }

    private static void Encoded(ref LogText into, LogFlags flags, ReadOnlySpan<byte> text)
    {
        bool quote = (flags & LogFlags.Quote) != 0;
        into.Add(quote ? "\""u8 : default);
        into.AddEncoded(text, UrlSpecial, flags);
        into.Add(quote ? "\""u8 : default);
    }

    /// <summary>
    /// Returns one part of a request line <c>METHOD URI VERSION</c>, or the whole line if it does not have that form.
    /// </summary>
    private static ReadOnlySpan<byte> RequestPart(ReadOnlySpan<byte> request, LogVariable part)
    {
        int first = request.IndexOf((byte)' ');
        int last = request.LastIndexOf((byte)' ');
        if (part == LogVariable.Request || first < 0 || last <= first)
        {
            return request;
        }

        var uri = request[(first + 1)..last];
        int query = uri.IndexOf((byte)'?');
        var path = query < 0 ? uri : uri[..query];
        return part switch
        {
            LogVariable.Method => request[..first],
            LogVariable.Version => request[(last + 1)..],
            LogVariable.Uri => uri,
            LogVariable.Query => query < 0 ? default : uri[query..],
            LogVariable.PathOnly => new TargetParts(path).PathAndQuery,
            _ => path,
        };
    }

    private static void Headers(ref LogText into, LogFlags flags, ArraySegment<RetainedText>? slots)
    {
        if (slots is not { Count: > 0 } captures)
        {
            return;
        }

        bool quote = (flags & LogFlags.Quote) != 0;
        into.Add(quote ? "\"{"u8 : "{"u8);
        for (int i = 0; i < captures.Count; i++)
        {
            into.Add(i > 0 ? "|"u8 : default);
            into.AddEncoded(captures[i].Bytes, HeaderSpecial, flags);
        }

        into.Add(quote ? "}\""u8 : "}"u8);
    }

    private static void HeadersClf(ref LogText into, LogFlags flags, ArraySegment<RetainedText>? slots)
    {
        bool quote = (flags & LogFlags.Quote) != 0;
        for (int i = 0; slots is { } captures && i < captures.Count; i++)
        {
            into.Add(i > 0 ? " "u8 : default);
            if (quote)
            {
                into.Add("\""u8);
            }
            else if (captures[i].IfSet is null)
            {
                into.Add("-"u8);
            }

            into.AddEncoded(captures[i].Bytes, HeaderSpecial, flags);
            into.Add(quote ? "\""u8 : default);
        }
    }

    private static LogAddress? EndPoint(LogVariable variable, in SessionLog log) => variable switch
    {
        LogVariable.ClientIp or LogVariable.ClientPort => log.Client,
        LogVariable.FrontendIp or LogVariable.FrontendPort => log.Local,
        LogVariable.ServerIp or LogVariable.ServerPort => log.ServerAddress,
        _ => log.ServerSource,
    };

    private static void Ip(ref LogText into, in Part p, LogAddress? end, in SessionLog log)
    {
        // An address in hexadecimal digits is never quoted.
        bool quote = (p.Flags & (LogFlags.Quote | LogFlags.Hex)) == LogFlags.Quote;
        if (end is not null)
        {
            into.Add(quote ? "\""u8 : default);
            end.Value.Write(ref into, p.Flags);
            into.Add(quote ? "\""u8 : default);
            return;
        }

        if (log.Frontend == SessionLog.Checks)
        {
            into.AddValue(p.Flags, "");
            return;
        }

        // A client or listener without an address is a Unix socket. A missing server address may only mean that there
        // is no server.
        into.AddValue(p.Flags, p.Variable is LogVariable.ClientIp or LogVariable.FrontendIp ? "unix" : null);
    }

    private static void Port(ref LogText into, in Part p, LogAddress? end, in SessionLog log)
    {
        if (end is not null)
        {
            Number(ref into, (p.Flags & LogFlags.Hex) != 0, end.Value.Port);
        }
        else if (log.Frontend == SessionLog.Checks)
        {
            into.AddValue(p.Flags, "");
        }
        else if (p.Variable is LogVariable.ClientPort or LogVariable.FrontendPort)
        {
            into.Add(log.BindId);
        }
        else
        {
            into.AddAbsent(p.Flags);
        }
    }

    private static void Time(ref LogText into, LogVariable variable, in SessionLog log)
    {
        if (variable is LogVariable.ActiveTime or LogVariable.TotalTime or LogVariable.UserTime or LogVariable.DataTime)
        {
            Asap(ref into, log);
        }

        into.Add(Time(variable, log));
    }

    /// <summary>Returns one of the timers in ms, or -1 if the stream never reached that stage.</summary>
    public static long Time(LogVariable variable, in SessionLog log)
    {
        bool http = log.Termination.Length > 2;
        long total = log.TotalMs + (http ? log.HandshakeMs + log.IdleMs : 0);
        return variable switch
        {
            LogVariable.ActiveTime => log.TotalMs,
            LogVariable.TotalTime => total,
            LogVariable.UserTime => total - log.IdleMs,
            LogVariable.DataTime when (http ? log.ResponseMs : log.ConnectMs) < 0 => -1,
            LogVariable.DataTime => Math.Max(
                0,
                log.TotalMs - Reached(log.RequestMs) - Reached(log.QueueMs) - Reached(log.ConnectMs)
                    - Reached(log.ResponseMs) - (http ? 0 : log.HandshakeMs)),
            LogVariable.HandshakeTime => log.HandshakeMs,
            LogVariable.IdleTime => log.IdleMs,
            LogVariable.QueryTime => log.RequestMs < 0 ? -1 : log.HandshakeMs + log.IdleMs + log.RequestMs,
            LogVariable.RequestTime => log.RequestMs,
            LogVariable.QueueTime => log.QueueMs,
            LogVariable.ConnectTime => log.ConnectMs,
            _ => log.ResponseMs,
        };
    }

    private static long Reached(long ms) => Math.Max(0, ms);

    private static void Encode(ref LogText into, in Part p, in LogContext context, in SessionLog log, long logNumber)
    {
        byte[] buffer = System.Buffers.ArrayPool<byte>.Shared.Rent(SessionLine.MaxLength);
        var plain = new LogText(buffer);
        Variable(ref plain, p, LogFlags.Argument, context, log, logNumber);
        LogEncoding.Write(ref into, p.Flags, p.Variable, plain.Written, p.Label.Type);
        System.Buffers.ArrayPool<byte>.Shared.Return(buffer);
    }

    private static void Date(ref LogText into, in Part p, in SessionLog log)
    {
        // The session's date is the request's date minus the handshake and idle times.
        bool request = p.Variable is LogVariable.RequestDate or LogVariable.RequestDateGmt
            or LogVariable.RequestDateLocal;
        var at = request ? log.Accepted : log.Accepted.AddMilliseconds(-(log.HandshakeMs + log.IdleMs));
        switch (p.Variable)
        {
            case LogVariable.Timestamp when (p.Flags & LogFlags.Hex) != 0:
                into.AddHex(at.ToUnixTimeSeconds(), 4);
                break;
            case LogVariable.Timestamp:
                into.Add(at.ToUnixTimeSeconds());
                break;
            case LogVariable.Milliseconds when (p.Flags & LogFlags.Hex) != 0:
                into.AddHex(at.Millisecond, 2);
                break;
            case LogVariable.Milliseconds:
                into.AddPadded(at.Millisecond, 3);
                break;
            case LogVariable.DateGmt or LogVariable.RequestDateGmt:
                into.Add(LogDate.Of(at, DateStyle.Gmt));
                break;
            case LogVariable.DateLocal or LogVariable.RequestDateLocal:
                into.Add(LogDate.Of(at, DateStyle.Local));
                var zone = LogDate.Of(at, DateStyle.Zone);
                into.Add([(byte)' ', zone[0], zone[1], zone[2], zone[4], zone[5]]);
                break;
            default:
                into.Add(LogDate.Of(at, DateStyle.Local));
                into.Add((byte)'.');
                into.AddPadded(at.Millisecond, 3);
                break;
        }
    }
}
