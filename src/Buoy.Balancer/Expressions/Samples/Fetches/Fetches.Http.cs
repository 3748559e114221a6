using System.Buffers;
using Buoy.Http;

namespace Buoy.Balancer.Expressions.Samples.Fetches;

/// <summary>Request line, status line, header fields and query parameters (manual 7.3.6).</summary>
internal static unsafe class HttpFetches
{
    private static readonly SearchValues<byte> AddressAndPort = SearchValues.Create("0123456789.:"u8);

    public static IEnumerable<FetchEntry> Entries() =>
    [
        new("method", "", SampleType.Method, SampleSource.Request, Method),
        new("path", "", SampleType.Str, SampleSource.RequestHeaders, Path),
        new("pathq", "", SampleType.Str, SampleSource.RequestHeaders, PathAndQuery),
        new("query", "[string]", SampleType.Str, SampleSource.RequestHeaders, Query,
            static (a, _) => a[0]?.Text is null or "" or "with_qm" ? null : $"expects 'with_qm', got '{a[0]!.Text}'"),
        new("url", "", SampleType.Str, SampleSource.RequestHeaders, Url),
        new("base", "", SampleType.Str, SampleSource.RequestHeaders, Base),
        new("req.ver", "", SampleType.Str, SampleSource.RequestHeaders, RequestVersion),
        new("req_ver", "", SampleType.Str, SampleSource.RequestHeaders, RequestVersion),
        new("res.ver", "", SampleType.Str, SampleSource.ResponseHeaders, ResponseVersion),
        new("resp_ver", "", SampleType.Str, SampleSource.ResponseHeaders, ResponseVersion),
        new("status", "", SampleType.Sint, SampleSource.Response, Status),
        .. Headers("req.", SampleSource.RequestHeaders),
        .. Headers("res.", SampleSource.ResponseHeaders),
        .. Headers("", SampleSource.EitherHeaders),
        .. Headers("s", SampleSource.ResponseHeaders),
        new("req.fhdr", "[string,integer]", SampleType.Str, SampleSource.RequestHeaders, FullHeader, LowerName),
        new("req.fhdr_cnt", "[string]", SampleType.Sint, SampleSource.RequestHeaders, FullHeaderCount, LowerName),
        new("res.fhdr", "[string,integer]", SampleType.Str, SampleSource.ResponseHeaders, FullResponse, LowerResponse),
        new("res.fhdr_cnt", "[string]", SampleType.Sint, SampleSource.ResponseHeaders, FullResponseCount,
            LowerResponse),
        new("url_param", "[string,string,string]", SampleType.Str, SampleSource.RequestHeaders,
            UrlParameter, CheckParameter),
        new("urlp", "[string,string,string]", SampleType.Str, SampleSource.RequestHeaders,
            UrlParameter, CheckParameter),
        new("urlp_val", "[string,string,string]", SampleType.Sint, SampleSource.RequestHeaders,
            UrlValue, CheckParameter),
    ];

    private static IEnumerable<FetchEntry> Headers(string prefix, SampleSource source)
    {
        bool response = source == SampleSource.ResponseHeaders;
        ArgumentCheck check = response ? LowerResponse : LowerName;
        FetchFunction value = source switch
        {
            SampleSource.EitherHeaders => AnyHeader,
            SampleSource.ResponseHeaders => ResponseHeader,
            _ => RequestHeader,
        };
        return
        [
            new($"{prefix}hdr", "[string,integer]", SampleType.Str, source, value, check),
            new($"{prefix}hdr_cnt", "[string]", SampleType.Sint, Own(source),
                response ? ResponseHeaderCount : RequestHeaderCount, check),
            new($"{prefix}hdr_val", "[string,integer]", SampleType.Sint, Own(source),
                response ? ResponseHeaderValue : RequestHeaderValue, check),
            new($"{prefix}hdr_ip", "[string,integer]", SampleType.Ipv4, Own(source),
                response ? ResponseHeaderIp : RequestHeaderIp, check),
        ];
    }

    /// <summary>
    /// Returns the source for <c>hdr_cnt</c>, <c>hdr_val</c> and <c>hdr_ip</c>. Only <c>hdr</c> itself may mean either
    /// message.
    /// </summary>
    private static SampleSource Own(SampleSource source)
    {
        if (source == SampleSource.EitherHeaders)
        {
            return SampleSource.RequestHeaders;
        }

        return source;
    }

    // The start line.

    private static bool Method(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        var m = scope.Request;
        if (!Ready(scope, m, ref sample))
        {
            return ForwardedMethod(scope, ref sample);
        }

        sample.SetText(m.Method, m.MethodLength, SampleType.Method);
        sample.Integer = (long)SampleCasts.FindMethod(m.MethodBytes);
        return true;
    }

    /// <summary>As in HAProxy, only the eight methods of RFC 9110 are still known once the request is gone.</summary>
    private static bool ForwardedMethod(SampleScope scope, ref Sample sample)
    {
        var method = SampleCasts.FindMethod(scope.ClientMethod);
        if (method == HttpMethod.Other || !sample.SetCopy(scope, scope.ClientMethod, SampleType.Method))
        {
            return false;
        }

        sample.Integer = (long)method;
        sample.Flags &= ~SampleFlags.MayChange;
        return true;
    }

    private static bool Path(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        Ready(scope, scope.Request, ref sample) && Part(scope.Request.Path, ref sample);

    private static bool PathAndQuery(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        Ready(scope, scope.Request, ref sample) && Part(scope.Request.PathAndQuery, ref sample);

    private static bool Query(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        if (!Ready(scope, scope.Request, ref sample) || !scope.Request.UriBytes.Contains((byte)'?'))
        {
            return false;
        }

        var query = scope.Request.Query;
        bool withQuestionMark = arguments[0] is { Length: > 0 };
        if (withQuestionMark && query.Length > 0)
        {
            query = scope.Request.UriBytes[^(query.Length + 1)..];
        }

        return Part(query, ref sample, mayBeEmpty: true);
    }

    private static bool Url(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        Ready(scope, scope.Request, ref sample) && Part(scope.Request.UriBytes, ref sample);

    private static bool Base(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        var m = scope.Request;
        if (!Ready(scope, m, ref sample))
        {
            return false;
        }

        int host = m.Find("host"u8);
        if (host < 0)
        {
            return Part(m.Path, ref sample);
        }

        var value = m.Lines[host].ValueBytes;
        var path = m.Path;
        if (path.IsEmpty || path[0] != '/')
        {
            path = default;
        }

        byte* p = scope.Temporary.Take(value.Length + path.Length);
        if (p == null)
        {
            return false;
        }

        value.CopyTo(new Span<byte>(p, value.Length));
        path.CopyTo(new Span<byte>(p + value.Length, path.Length));
        sample.SetText(p, value.Length + path.Length);
        return true;
    }

    private static bool RequestVersion(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        if (!Ready(scope, scope.Request, ref sample))
        {
            return false;
        }

        if (scope.ClientMajor > 1)
        {
            return sample.SetCopy(scope, scope.ClientMajor == 2 ? "2.0"u8 : "3.0"u8);
        }

        return Version(scope, scope.Request, ref sample);
    }

    private static bool ResponseVersion(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        Ready(scope, scope.Response, ref sample) && Version(scope, scope.Response, ref sample);

    private static bool Version(SampleScope scope, HttpMessage m, ref Sample sample)
    {
        if (m.Framing != Framing.Fields)
        {
            return sample.SetCopy(scope, "2.0"u8);
        }

        return sample.SetCopy(scope, m.Minor == 0 ? "1.0"u8 : "1.1"u8);
    }

    private static bool Status(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        if (!Ready(scope, scope.Response, ref sample))
        {
            return false;
        }

        sample.SetInteger(scope.Response.Status);
        return true;
    }

    // Header fields.

    private static string? LowerName(SampleArguments arguments, SampleContext context)
    {
        arguments.Data = new SampleArgument(ArgumentType.Text, arguments[0]?.Text.ToLowerInvariant() ?? "");
        return null;
    }

    private static string? LowerResponse(SampleArguments arguments, SampleContext context) =>
        LowerName(arguments, context);

    private static bool RequestHeader(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        Header(scope, scope.Request, arguments, ref sample);

    private static bool ResponseHeader(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        Header(scope, scope.Response, arguments, ref sample);

    private static bool AnyHeader(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        Header(scope, scope.CurrentMessage, arguments, ref sample);

    private static bool RequestHeaderCount(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        HeaderCount(scope, scope.Request, arguments, ref sample);

    private static bool ResponseHeaderCount(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        HeaderCount(scope, scope.Response, arguments, ref sample);

    private static bool RequestHeaderValue(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        HeaderNumber(scope, scope.Request, arguments, ref sample);

    private static bool ResponseHeaderValue(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        HeaderNumber(scope, scope.Response, arguments, ref sample);

    private static bool RequestHeaderIp(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        HeaderIp(scope, scope.Request, arguments, ref sample);

    private static bool ResponseHeaderIp(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        HeaderIp(scope, scope.Response, arguments, ref sample);

    private static bool FullHeader(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        Ready(scope, scope.Request, ref sample) && Full(scope, scope.Request, arguments, ref sample);

    private static bool FullResponse(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        Ready(scope, scope.Response, ref sample) && Full(scope, scope.Response, arguments, ref sample);

    private static bool FullHeaderCount(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        FullCount(scope, scope.Request, arguments, ref sample);

    private static bool FullResponseCount(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        FullCount(scope, scope.Response, arguments, ref sample);

    private static ReadOnlySpan<byte> Name(SampleArguments arguments) => ((SampleArgument)arguments.Data!).Bytes;

    /// <summary>
    /// Fetches one comma-separated value of a header. An occurrence number selects it, from the end if negative.
    /// Without one, an ACL gets all values in turn, and any other caller gets the last.
    /// </summary>
    private static bool Header(SampleScope scope, HttpMessage m, SampleArguments arguments, ref Sample sample)
    {
        if (!Ready(scope, m, ref sample))
        {
            return false;
        }

        long occurrence = arguments.Integer(1, 0);
        if (occurrence == 0 && !scope.Iterate)
        {
            occurrence = -1;
        }

        if (occurrence == 0)
        {
            return NextValue(m, Name(arguments), ref sample);
        }

        return Occurrence(m, Name(arguments), occurrence, ref sample);
    }

    /// <summary>Fetches the value with that number, counted from 1, or from the end if it is negative.</summary>
    public static bool Occurrence(HttpMessage m, ReadOnlySpan<byte> name, long occurrence, ref Sample sample)
    {
        if (occurrence < 0)
        {
            occurrence += CountValues(m, name) + 1;
            if (occurrence <= 0)
            {
                return false;
            }
        }

        var values = new HeaderValues(m, name);
        for (long i = 0; i < occurrence; i++)
        {
            if (!values.MoveNext())
            {
                return false;
            }
        }

        sample.SetText(values.Data, values.Length);
        return true;
    }

    private static long CountValues(HttpMessage m, ReadOnlySpan<byte> name)
    {
        long count = 0;
        for (var values = new HeaderValues(m, name); values.MoveNext();)
        {
            count++;
        }

        return count;
    }

    private static bool NextValue(HttpMessage m, ReadOnlySpan<byte> name, ref Sample sample)
    {
        var values = new HeaderValues(m, name) { Position = sample.Cursor };
        if (!values.MoveNext())
        {
            return false;
        }

        sample.SetText(values.Data, values.Length);
        sample.Cursor = values.Position;
        if (values.MoveNext())
        {
            sample.Flags |= SampleFlags.NotLast;
        }

        return true;
    }

    private static bool HeaderCount(SampleScope scope, HttpMessage m, SampleArguments arguments, ref Sample sample)
    {
        if (!Ready(scope, m, ref sample))
        {
            return false;
        }

        sample.SetInteger(CountValues(m, Name(arguments)));
        return true;
    }

    private static bool HeaderNumber(SampleScope scope, HttpMessage m, SampleArguments arguments, ref Sample sample)
    {
        if (!Header(scope, m, arguments, ref sample))
        {
            return false;
        }

        // The number wraps at 32 bits, as in HAProxy.
        uint value = 0;
        var text = sample.Bytes;
        int i = text.Length > 0 && text[0] == '-' ? 1 : 0;
        for (; i < text.Length && text[i] is >= (byte)'0' and <= (byte)'9'; i++)
        {
            value = unchecked((value * 10) + text[i] - '0');
        }

        sample.SetInteger(unchecked((int)(text.Length > 0 && text[0] == '-' ? 0 - value : value)));
        return true;
    }

    private static bool IsAddressAndPort(ReadOnlySpan<byte> text)
    {
        if (text.ContainsAnyExcept(AddressAndPort))
        {
            return false;
        }

        int colon = text.IndexOf((byte)':');
        if (colon < 0)
        {
            return true;
        }

        var port = text[(colon + 1)..];
        return !port.IsEmpty && !port.ContainsAnyExceptInRange((byte)'0', (byte)'9');
    }

    private static bool HeaderIp(SampleScope scope, HttpMessage m, SampleArguments arguments, ref Sample sample)
    {
        Span<byte> address = stackalloc byte[16];
        while (Header(scope, m, arguments, ref sample))
        {
            bool bracketed = sample.Bytes is [(byte)'[', .., (byte)']'] && sample.Bytes.Contains((byte)':');
            int n = SampleCasts.Address(bracketed ? sample.Bytes[1..^1] : sample.Bytes, address);
            if (n > 4 || (n == 4 && IsAddressAndPort(sample.Bytes)))
            {
                sample.SetAddress(address[..n]);
                return true;
            }

            if ((sample.Flags & SampleFlags.NotLast) == 0)
            {
                return false;
            }

            sample.Flags = SampleFlags.None;
        }

        return false;
    }

    private static bool Full(SampleScope scope, HttpMessage m, SampleArguments arguments, ref Sample sample)
    {
        long occurrence = arguments.Integer(1, 0);
        var name = Name(arguments);
        if (occurrence == 0 && !scope.Iterate)
        {
            occurrence = -1;
        }

        if (occurrence == 0)
        {
            int at = FindLine(m, name, (int)sample.Cursor);
            if (at < 0)
            {
                return false;
            }

            SetWhole(m, at, ref sample);
            sample.Cursor = at + 1;
            sample.Flags |= FindLine(m, name, at + 1) >= 0 ? SampleFlags.NotLast : SampleFlags.None;
            return true;
        }

        int count = 0;
        for (int i = FindLine(m, name, 0); i >= 0; i = FindLine(m, name, i + 1))
        {
            count++;
        }

        long wanted = occurrence < 0 ? count + occurrence : occurrence - 1;
        int line = -1;
        for (long i = 0; i <= wanted && wanted < count; i++)
        {
            line = FindLine(m, name, line + 1);
        }

        if (line < 0)
        {
            return false;
        }

        SetWhole(m, line, ref sample);
        return true;
    }

    /// <summary>A field's value without the blanks at its ends, which a rule may have written.</summary>
    private static void SetWhole(HttpMessage m, int line, ref Sample sample)
    {
        var value = m.Lines[line].ValueBytes;
        int start = value.IndexOfAnyExcept((byte)' ', (byte)'\t');
        int end = value.LastIndexOfAnyExcept((byte)' ', (byte)'\t') + 1;
        sample.SetText(m.Lines[line].Value + Math.Max(start, 0), start < 0 ? 0 : end - start);
    }

    private static int FindLine(HttpMessage m, ReadOnlySpan<byte> name, int from)
    {
        if (!name.IsEmpty)
        {
            return m.Find(name, from);
        }

        if (from < m.Count)
        {
            return from;
        }

        return -1;
    }

    private static bool FullCount(SampleScope scope, HttpMessage m, SampleArguments arguments, ref Sample sample)
    {
        if (!Ready(scope, m, ref sample))
        {
            return false;
        }

        int count = 0;
        for (int i = FindLine(m, Name(arguments), 0); i >= 0; i = FindLine(m, Name(arguments), i + 1))
        {
            count++;
        }

        sample.SetInteger(count);
        return true;
    }

    // Query parameters.

    private static string? CheckParameter(SampleArguments arguments, SampleContext context)
    {
        if (arguments[1] is { } delimiter && delimiter.Length > 1)
        {
            return "delimiter must be a single character";
        }

        return null;
    }

    private static bool UrlParameter(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        var m = scope.Request;
        if (!Ready(scope, m, ref sample))
        {
            return false;
        }

        byte delimiter = arguments[1] is { Length: 1 } d ? d.Bytes[0] : (byte)'?';
        var uri = m.UriBytes;
        int at = (int)sample.Cursor;
        if (at == 0)
        {
            int mark = uri.IndexOf(delimiter);
            if (mark < 0)
            {
                return false;
            }

            at = mark + 1;
        }

        return QueryParameters.Find(
            m.Uri, uri.Length, at, delimiter, arguments[0] is { Length: > 0 } name ? name.Bytes : default,
            anyCase: arguments[2]?.Text == "i", ref sample);
    }

    private static bool UrlValue(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        bool found = UrlParameter(scope, arguments, ref sample);
        sample.SetInteger(found && sample.Bytes is not [(byte)'+', ..] ? SampleCasts.Number(sample.Bytes) : 0);
        return found;
    }

    private static bool Part(ReadOnlySpan<byte> part, ref Sample sample, bool mayBeEmpty = false)
    {
        if (part.IsEmpty && !mayBeEmpty)
        {
            return false;
        }

        // The bytes are a part of the message, whose memory does not move.
        fixed (byte* p = part)
        {
            sample.SetText(p, part.Length);
        }

        return true;
    }

    /// <summary>
    /// Whether the message's headers are available. If not, they may still arrive while TCP content rules wait.
    /// </summary>
    public static bool Ready(SampleScope scope, HttpMessage message, ref Sample sample)
    {
        if (message.Present)
        {
            return true;
        }

        var result = !scope.Http && message == scope.Request
            ? scope.WaitingRequest.Load(scope) : ParseResult.Incomplete;
        if (result == ParseResult.Incomplete && !scope.Final)
        {
            sample.Flags |= SampleFlags.MayChange;
        }

        return message.Present;
    }
}
