using Buoy.Http;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Expressions.Samples.Fetches;

/// <summary>
/// Fetches on the bytes that were received from one side and not yet forwarded (manual 7.3.5), as TCP content rules see
/// them.
/// </summary>
internal static unsafe class BufferFetches
{
    /// <summary>The maximum size of a length field, in bytes.</summary>
    private const int MaxLength = 4;

    public static IEnumerable<FetchEntry> Entries() =>
    [
        new("req.len", "", SampleType.Sint, SampleSource.RequestBuffer, RequestLength),
        new("req_len", "", SampleType.Sint, SampleSource.RequestBuffer, RequestLength),
        new("res.len", "", SampleType.Sint, SampleSource.ResponseBuffer, ResponseLength),
        new("req.payload", "integer,integer", SampleType.Bin, SampleSource.RequestBuffer, RequestPayload, Check),
        new("res.payload", "integer,integer", SampleType.Bin, SampleSource.ResponseBuffer, ResponsePayload, Check),
        new("payload", "integer,integer", SampleType.Bin, SampleSource.EitherBuffer, EitherPayload, Check),
        new("req.payload_lv", "integer,integer[,string]", SampleType.Bin, SampleSource.RequestBuffer, RequestField,
            CheckField),
        new("res.payload_lv", "integer,integer[,string]", SampleType.Bin, SampleSource.ResponseBuffer, ResponseField,
            CheckField),
        new("payload_lv", "integer,integer[,string]", SampleType.Bin, SampleSource.EitherBuffer, EitherField,
            CheckField),
        new("wait_end", "", SampleType.Bool, SampleSource.InternalState, WaitEnd),
        new("req.proto_http", "", SampleType.Bool, SampleSource.Request, ProtocolHttp),
        new("req_proto_http", "", SampleType.Bool, SampleSource.Request, ProtocolHttp),
        new("req.rdp_cookie", "[string]", SampleType.Str, SampleSource.RequestBuffer, RdpCookie),
        new("rdp_cookie", "[string]", SampleType.Str, SampleSource.RequestBuffer, RdpCookie),
        new("req.rdp_cookie_cnt", "[string]", SampleType.Sint, SampleSource.RequestBuffer, RdpCookieCount),
        new("rdp_cookie_cnt", "[string]", SampleType.Sint, SampleSource.RequestBuffer, RdpCookieCount),
    ];

    private static bool RequestLength(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        if (scope.Http)
        {
            sample.SetInteger(scope.Request.Present ? scope.Request.StoredSize : 0);
            return true;
        }

        sample.SetInteger(scope.RequestLength);
        MarkMayChange(scope, ref sample);
        return true;
    }

    private static bool ResponseLength(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        if (scope.Http)
        {
            sample.SetInteger(scope.Response.Present ? scope.Response.StoredSize : 0);
            return true;
        }

        sample.SetInteger(scope.ResponseLength);
        MarkMayChange(scope, ref sample);
        return true;
    }

    private static string? Check(SampleArguments arguments, SampleContext context)
    {
        if (arguments.Integer(0, 0) < 0)
        {
            return "payload offset can't be negative";
        }

        if (arguments.Integer(1, 0) < 0)
        {
            return "payload length can't be negative";
        }

        return null;
    }

    private static string? CheckField(SampleArguments arguments, SampleContext context)
    {
        if (arguments.Integer(0, 0) < 0)
        {
            return "payload offset1 can't be negative";
        }

        if (arguments.Integer(1, 0) is <= 0 or > MaxLength)
        {
            return "payload length must be > 0";
        }

        if (arguments[2] is { Length: > 0 } offset)
        {
            offset.Integer = Language.Units.Atol(offset.Text, out string rest);
            if (rest.Length > 0)
            {
                return "payload offset2 is not a number";
            }

            bool relative = offset.Text[0] is '+' or '-';
            if (relative && arguments.Integer(0, 0) + arguments.Integer(1, 0) + offset.Integer < 0)
            {
                return "payload offset2 too negative";
            }
        }

        return null;
    }

    private static bool RequestPayload(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        Payload(scope, scope.RequestBytes, scope.RequestLength, arguments, ref sample);

    private static bool ResponsePayload(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        Payload(scope, scope.ResponseBytes, scope.ResponseLength, arguments, ref sample);

    private static bool EitherPayload(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        if (scope.IsResponse)
        {
            return ResponsePayload(scope, arguments, ref sample);
        }

        return RequestPayload(scope, arguments, ref sample);
    }

    private static bool Payload(
        SampleScope scope, byte* data, int length, SampleArguments arguments, ref Sample sample)
    {
        long offset = arguments.Integer(0, 0);
        long wanted = arguments.Integer(1, 0);
        if (data == null || offset + wanted > length)
        {
            MarkMayChange(scope, ref sample);
            return false;
        }

        long size = wanted == 0 ? Math.Max(0, length - offset) : wanted;
        sample.SetText(data + Math.Min(offset, length), (int)size, SampleType.Bin);
        if (wanted == 0)
        {
            MarkMayChange(scope, ref sample);
        }

        return true;
    }

    private static bool RequestField(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        Field(scope, scope.RequestBytes, scope.RequestLength, arguments, ref sample);

    private static bool ResponseField(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        Field(scope, scope.ResponseBytes, scope.ResponseLength, arguments, ref sample);

    private static bool EitherField(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        if (scope.IsResponse)
        {
            return ResponseField(scope, arguments, ref sample);
        }

        return RequestField(scope, arguments, ref sample);
    }

    private static bool Field(SampleScope scope, byte* data, int length, SampleArguments arguments, ref Sample sample)
    {
        long at = arguments.Integer(0, 0);
        long digits = arguments.Integer(1, 0);
        if (data == null || at + digits > length)
        {
            MarkMayChange(scope, ref sample);
            return false;
        }

        long size = 0;
        for (long i = 0; i < digits; i++)
        {
            size = (size << 8) | data[at + i];
        }

        long start = at + digits;
        if (arguments[2] is { Length: > 0 } offset)
        {
            start = offset.Text[0] is '+' or '-' ? start + offset.Integer : offset.Integer;
        }

        if (size == 0)
        {
            return false;
        }

        if (start + size > length)
        {
            MarkMayChange(scope, ref sample);
            return false;
        }

        sample.SetText(data + start, (int)size, SampleType.Bin);
        return true;
    }

    private static bool WaitEnd(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        if (!scope.Final)
        {
            sample.Flags |= SampleFlags.MayChange;
            return false;
        }

        sample.SetBool(true);
        return true;
    }

    private static bool ProtocolHttp(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        if (scope.Request.Present || scope.Http)
        {
            sample.SetBool(true);
            return true;
        }

        if (scope.RequestBytes == null)
        {
            MarkMayChange(scope, ref sample);
            return false;
        }

        // The HTTP/2 preface is not a valid HTTP/1 request, so it is checked first.
        var waiting = new ReadOnlySpan<byte>(scope.RequestBytes, scope.RequestLength);
        ParseResult result;
        if (waiting.StartsWith(Http2Connection.Preface))
        {
            result = ParseResult.Complete;
        }
        else if (Http2Connection.Preface.StartsWith(waiting))
        {
            result = ParseResult.Incomplete;
        }
        else
        {
            result = scope.WaitingRequest.Load(scope);
        }

        if (result == ParseResult.Incomplete && !scope.Final)
        {
            sample.Flags |= SampleFlags.MayChange;
            return false;
        }

        sample.SetBool(result == ParseResult.Complete);
        return true;
    }

    // RDP: a TPKT header, an X.224 connection request, and "Cookie: name=value" in it.

    private static bool RdpCookie(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        var head = new ReadOnlySpan<byte>(scope.RequestBytes, scope.RequestBytes == null ? 0 : scope.RequestLength);
        if (head.Length <= RdpHead)
        {
            MarkMayChange(scope, ref sample);
            return false;
        }

        if (head[0] != 3 || head[5] != 0xe0
            || !System.Text.Ascii.EqualsIgnoreCase(head[RdpHeaders..RdpHead], "Cookie:"u8))
        {
            return false;
        }

        int at = RdpHead;
        while (at < head.Length && head[at] == ' ')
        {
            at++;
        }

        int end = head[at..].IndexOfAny((byte)'\r', (byte)'\n');
        if (end < 0)
        {
            MarkMayChange(scope, ref sample);
            return false;
        }

        end += at;
        int equals = head[at..end].IndexOf((byte)'=');
        if (equals < 0 || (arguments[0] is { Length: > 0 } wanted
            && !System.Text.Ascii.EqualsIgnoreCase(head.Slice(at, equals), wanted.Bytes)))
        {
            return false;
        }

        int value = at + equals + 1;
        sample.SetText(scope.RequestBytes + value, end - value);
        return true;
    }

    /// <summary>
    /// The length of the TPKT and X.224 headers, without and with the "Cookie:" label that follows them.
    /// </summary>
    private const int RdpHeaders = 11, RdpHead = RdpHeaders + 7;

    private static bool RdpCookieCount(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        bool found = RdpCookie(scope, arguments, ref sample);
        if (!found
            && ((sample.Flags & SampleFlags.MayChange) != 0 || (!scope.Http && scope.RequestLength <= RdpHead)))
        {
            return false;
        }

        sample.SetInteger(found ? 1 : 0);
        return true;
    }

    /// <summary>Marks the sample as not final if more bytes may arrive.</summary>
    private static void MarkMayChange(SampleScope scope, ref Sample sample)
    {
        if (scope.AwaitsBytes)
        {
            sample.Flags |= SampleFlags.MayChange;
        }
    }
}
