namespace Buoy.Http;

public enum ParseResult
{
    Complete,
    Incomplete,
    Bad,
}

/// <summary>Header fields that the proxy itself must understand.</summary>
public enum KnownField : byte
{
    Other,
    Connection,
    ContentLength,
    TransferEncoding,
    Host,
    Upgrade,

    /// <summary>A field that is not forwarded, such as a repeated equal Content-Length or Host.</summary>
    Dropped,
}

/// <summary>One header field, as offsets into the message's buffer.</summary>
public struct HeaderField
{
    public int Name;
    public int NameLength;
    public int Value;
    public int ValueLength;
    public KnownField Known;
}

/// <summary>
/// The start line and headers of an HTTP/1.x message, parsed strictly (RFC 9112) and in place: field names are
/// lower-cased in the buffer. Anything that could be read in two ways (request smuggling) is refused or normalized.
/// Refused are spaces before colons, differing or malformed lengths, codings other than chunked, several hosts, NUL and
/// bare CR. Folded lines are joined, equal lengths and hosts are merged, and a Content-Length beside a transfer coding
/// is removed. A bare LF ends a line, as in HAProxy. Headers from HTTP/2 get the same index and checks without being
/// parsed. Each shard has one object, and reuses it for every message.
/// </summary>
public sealed unsafe partial class HttpHead(int fields = HttpHead.MaxFields)
{
    /// <summary>
    /// The maximum number of fields, as in HAProxy, whose tune.http.maxhdr (101) also counts the start line.
    /// </summary>
    public const int MaxFields = 100;

    private static ReadOnlySpan<byte> Version => " HTTP/1.1"u8;

    /// <summary>The maximum length of a field's name, as in HAProxy.</summary>
    private const int MaxName = PackedHeaders.MaxName;

    private static readonly byte[] TokenTable = BuildTokenTable();

    public HeaderField[] Fields { get; } = new HeaderField[2 * fields];

    /// <summary>
    /// Whether rules have added fields. <c>tune.http.maxhdr</c> counts only those that were received.
    /// </summary>
    public bool HasAddedFields { get; set; }

    private bool IsFull => Count >= Fields.Length / 2 && (Count == Fields.Length || !IsFromRules);

    private bool IsFromRules => Trusted || HasAddedFields;

    public int Count { get; private set; }

    /// <summary>
    /// The length of the headers in bytes, including the empty line that ends them and any empty lines before them.
    /// </summary>
    public int Length { get; private set; }

    /// <summary>
    /// The offset of a request's method. <see cref="Target"/> is the offset of its target, or of a response's reason.
    /// </summary>
    public int Method { get; private set; }

    public int MethodLength { get; private set; }

    public int Target { get; private set; }

    public int TargetLength { get; private set; }

    /// <summary>Minor version: 0 or 1.</summary>
    public int Minor { get; private set; }

    public int Status { get; private set; }

    /// <summary>The value of Content-Length, or -1 if there is none.</summary>
    public long ContentLength { get; private set; }

    public bool Chunked { get; private set; }

    public Framing Framing { get; private set; }

    /// <summary>Whether a body follows in HTTP/2 frames and no field gives its length.</summary>
    public bool IsUnsized => Framing >= Framing.Open && ContentLength < 0 && !Chunked;

    /// <summary>A tracker that finds the end of a request's body.</summary>
    public BodyTracker RequestBody
    {
        get
        {
            if (Framing != Framing.Fields)
            {
                return BodyTracker.Of(Framing);
            }

            if (Chunked)
            {
                return BodyTracker.Chunks;
            }

            if (ContentLength > 0)
            {
                return BodyTracker.OfLength(ContentLength);
            }

            return BodyTracker.None;
        }
    }

    /// <summary>A tracker that finds the end of a response's body. Only for responses that may have one.</summary>
    public BodyTracker ResponseBody
    {
        get
        {
            if (Framing != Framing.Fields)
            {
                return BodyTracker.Of(Framing);
            }

            if (Chunked)
            {
                return BodyTracker.Chunks;
            }

            if (ContentLength >= 0)
            {
                return BodyTracker.OfLength(ContentLength);
            }

            return BodyTracker.UntilClose;
        }
    }

    /// <summary>Whether Connection has the token "close".</summary>
    public bool Close { get; private set; }

    public bool KeepAlive { get; private set; }

    public bool UpgradeToken { get; private set; }

    public bool HasUpgrade { get; private set; }

    /// <summary>A Connection field has tokens other than close and keep-alive.</summary>
    public bool OtherTokens { get; private set; }

    /// <summary>
    /// Whether the message offers or uses NTLM or Negotiate, which authenticate a connection and not a request.
    /// </summary>
    public bool AuthenticatesConnection { get; private set; }

    /// <summary>Whether the message is to be written with a Content-Length of 0.</summary>
    public bool IsEmpty { get; private set; }

    /// <summary>The reason why the last result was <see cref="ParseResult.Bad"/>.</summary>
    public string Error { get; private set; } = "";

    /// <summary>The offset at which the error was found.</summary>
    public int ErrorAt { get; private set; }

    /// <summary>What a bad request is answered with: 400, 413 or 422.</summary>
    public int ErrorStatus { get; private set; }

    /// <summary>Whether GET, HEAD and DELETE may have a body in HTTP/1.0 (h1-accept-payload-with-any-method).</summary>
    public bool AnyPayload { get; init; }

    /// <summary>Whether the request asks for a WebSocket (RFC 6455, 4.1), or the response switches to one.</summary>
    public bool IsWebSocket { get; private set; }

    /// <summary>
    /// Whether field names may have any characters, and targets any visible ones (option accept-invalid-http-request
    /// and -response).
    /// </summary>
    public bool Relaxed { get; set; }

    /// <summary>
    /// Whether the headers are the result of applying rules to checked ones. Rules may write what a client may not
    /// send.
    /// </summary>
    public bool Trusted { get; set; }

    /// <summary>
    /// Whether rules will see these headers, with TE as it was received. TE is then reduced to "trailers" only when the
    /// rules' result is read as <see cref="Trusted"/>.
    /// </summary>
    public bool IsForRules { get; set; }

    /// <summary>The bytes that HAProxy stores for a start line in addition to its text.</summary>
    public const int StartLineSize = 20;

    /// <summary>
    /// The bytes that HAProxy needs to store these headers: <see cref="CountedSize"/> and a block for each part. It
    /// refuses headers that leave less than tune.maxrewrite of a buffer free.
    /// </summary>
    public int StoredSize => 48 + ((Count + 2) * 8) + CountedSize;

    /// <summary>
    /// The size of the headers as logs, statistics and stick tables count it: their text plus HAProxy's overhead.
    /// </summary>
    public int CountedSize
    {
        get
        {
            const int ProtocolAndStatus = 11;
            int size = StartLineSize + 1 + TargetLength
                + (MethodLength > 0 ? MethodLength + Version.Length - 1 : ProtocolAndStatus);
            for (int i = 0; i < Count; i++)
            {
                // HAProxy removes a response's close and keep-alive tokens before it counts.
                bool counts = MethodLength > 0 || Fields[i].Known != KnownField.Connection || OtherTokens;
                if (counts)
                {
                    size += Fields[i].NameLength + Fields[i].ValueLength;
                }
            }

            return size;
        }
    }

    /// <summary>Parses a request's start line and headers at <paramref name="data"/>.</summary>
    public ParseResult ParseRequest(byte* data, int length)
    {
        Framing = Framing.Fields;
        int at = SkipEmptyLines(data, length);
        var result = Line(data, length, at, request: true, out int end, out int next);
        if (result != ParseResult.Complete)
        {
            if (result == ParseResult.Incomplete && !MayBecomeRequest(data, at, length))
            {
                return Bad("malformed request line");
            }

            return result;
        }

        int i = at;
        while (i < end && TokenTable[data[i]] != 0)
        {
            i++;
        }

        Method = at;
        MethodLength = i - at;
        if (MethodLength == 0 || i >= end || !IsBlank(data[i]))
        {
            return Bad("malformed request line", i);
        }

        for (; i < end && IsBlank(data[i]); i++)
        {
        }

        Target = i;
        while (i < end && IsOfTarget(data[i]))
        {
            i++;
        }

        if (IsFromRules && end - i > Version.Length)
        {
            // A rule may write spaces into the target.
            i = end - Version.Length;
        }

        TargetLength = i - Target;
        int version = i;
        for (; version < end && IsBlank(data[version]); version++)
        {
        }

        if (TargetLength == 0 || version == i || end - version != 8 || IsPreface(data, version)
            || !ReadVersion(data + version))
        {
            return Bad("malformed request line", i);
        }

        Compact(data, at, version);
        result = ParseFields(data, length, next);
        return result == ParseResult.Complete ? CheckRequest(data) : result;
    }

    /// <summary>Checks that a request's fields are consistent with each other, in HTTP/1 and HTTP/2 alike.</summary>
    private ParseResult CheckRequest(byte* data)
    {
        if (Chunked && Minor == 0)
        {
            if (!Trusted && !AnyPayload && HasNoPayload(new(data + Method, MethodLength)))
            {
                return Bad("transfer coding in HTTP/1.0", status: 413);
            }

            // A recipient that does not know chunks may see another end of the body, so no request may follow on this
            // connection (RFC 9112, 6.1).
            KeepAlive = false;
        }

        if (Chunked)
        {
            // Transfer-Encoding overrides Content-Length (RFC 9112, 6.1), and the connection then closes after this
            // exchange.
            DropLength();
        }

        if (Trusted)
        {
            return ParseResult.Complete;
        }

        if (_badHost)
        {
            return Bad("malformed Host");
        }

        if (HasUpgrade != UpgradeToken)
        {
            DropOffer(data);
        }

        if (Minor == 0 && ContentLength > 0 && !AnyPayload
            && HasNoPayload(new ReadOnlySpan<byte>(data + Method, MethodLength)))
        {
            // Old clients and servers do not agree where such a request ends.
            return Bad("body of a method that has none in HTTP/1.0", status: 413);
        }

        if (HasUpgrade && UpgradeToken && !CheckWebSocket(data, "sec-websocket-key"u8, WebSocketKeyLength))
        {
            return Bad("WebSocket without key");
        }

        if (data[Target] == '/' && data[Method] != 'C')
        {
            return ParseResult.Complete;
        }

        return CheckAuthority(data);
    }

    /// <summary>16 bytes in base64.</summary>
    private const int WebSocketKeyLength = 24;

    private static bool HasNoPayload(ReadOnlySpan<byte> method) =>
        method.SequenceEqual("GET"u8) || method.SequenceEqual("HEAD"u8) || method.SequenceEqual("DELETE"u8);

    /// <summary>
    /// Whether the request line is the start of the HTTP/2 preface, which this parser does not accept.
    /// </summary>
    private bool IsPreface(byte* data, int version) =>
        data[version + 5] == '2' && TargetLength == 1 && data[Target] == '*'
        && new ReadOnlySpan<byte>(data + Method, MethodLength).SequenceEqual("PRI"u8);

    /// <summary>
    /// Sets <see cref="IsWebSocket"/>. Returns false if the message is about a WebSocket but lacks the required field.
    /// </summary>
    private bool CheckWebSocket(byte* data, ReadOnlySpan<byte> name, int length)
    {
        bool has = false;
        for (int i = 0; i < Count; i++)
        {
            var value = Value(data, Fields[i]);
            if (Fields[i].Known == KnownField.Upgrade)
            {
                foreach (var range in value.Split((byte)','))
                {
                    IsWebSocket |= System.Text.Ascii.EqualsIgnoreCase(Trim(value[range]), "websocket"u8);
                }
            }
            else if (Fields[i].NameLength == name.Length && Name(data, Fields[i]).SequenceEqual(name))
            {
                has = length == 0 || value.Length == length;
            }
        }

        return has || !IsWebSocket || Relaxed;
    }

    /// <summary>Parses a response's status line and headers at <paramref name="data"/>.</summary>
    public ParseResult ParseResponse(byte* data, int length)
    {
        Framing = Framing.Fields;
        var result = Line(data, length, 0, request: false, out int end, out int next);
        if (result != ParseResult.Complete)
        {
            if (result == ParseResult.Incomplete && !MayBecomeResponse(data, length))
            {
                return Bad("malformed status line");
            }

            return result;
        }

        bool hasVersion = end >= 12 && ReadVersion(data) && data[8] == ' ';
        if (!hasVersion || (end > 12 && data[12] != ' ') || !ReadStatus(data + 9))
        {
            return Bad("malformed status line");
        }

        Method = 0;
        MethodLength = 0;
        Target = Math.Min(13, end);
        TargetLength = end - Target;
        result = ParseFields(data, length, next);
        return result == ParseResult.Complete ? CheckResponse(data) : result;
    }

    private bool ReadStatus(byte* digits)
    {
        if (digits[0] is < (byte)'1' or > (byte)'9' || !char.IsAsciiDigit((char)digits[1])
            || !char.IsAsciiDigit((char)digits[2]))
        {
            return false;
        }

        Status = ((digits[0] - '0') * 100) + ((digits[1] - '0') * 10) + digits[2] - '0';
        return true;
    }

    /// <summary>Checks that a response's fields are consistent with each other, in HTTP/1 and HTTP/2 alike.</summary>
    private ParseResult CheckResponse(byte* data)
    {
        if (Chunked)
        {
            DropLength();
        }

        if (Status == 101 && !Trusted && !(HasUpgrade && UpgradeToken))
        {
            return Bad("101 without a protocol that may be tunnelled");
        }

        if (Status == 101 && HasUpgrade && !CheckWebSocket(data, "sec-websocket-accept"u8, 0))
        {
            return Bad("WebSocket without the answer to its key");
        }

        return ParseResult.Complete;
    }

    private bool IsOfTarget(byte b) =>
        b is > 0x20 and < 0x7f and not (byte)'#' || ((Relaxed || IsFromRules) && b is > 0x20 and not 0x7f);

    private static bool IsBlank(byte b) => b is (byte)' ' or (byte)'\t';

    /// <summary>
    /// Rewrites the request line with a single space between its parts, keeping its end in place. The gap at the start
    /// is filled with line feeds, which are skipped when the headers are parsed again.
    /// </summary>
    private void Compact(byte* data, int start, int version)
    {
        int target = version - 1 - TargetLength;
        int method = target - 1 - MethodLength;
        if (method == start)
        {
            data[version - 1] = (byte)' ';
            data[target - 1] = (byte)' ';
            return;
        }

        Buffer.MemoryCopy(data + Target, data + target, TargetLength, TargetLength);
        Buffer.MemoryCopy(data + Method, data + method, MethodLength, MethodLength);
        data[version - 1] = (byte)' ';
        data[target - 1] = (byte)' ';
        new Span<byte>(data + start, method - start).Fill((byte)'\n');
        Method = method;
        Target = target;
    }

    /// <summary>Reads HTTP/d.d. A version above 1.1 is treated as 1.1, and one below it as 1.0.</summary>
    private bool ReadVersion(byte* p)
    {
        bool http = new ReadOnlySpan<byte>(p, 5).SequenceEqual("HTTP/"u8);
        if (!http)
        {
            bool isAllowedProtocol = Relaxed && p[4] == '/'
                && !new ReadOnlySpan<byte>(p, 4).ContainsAnyExceptInRange((byte)'A', (byte)'Z');
            if (!isAllowedProtocol)
            {
                return false;
            }
        }

        if (p[6] != '.' || !char.IsAsciiDigit((char)p[5]) || !char.IsAsciiDigit((char)p[7]))
        {
            return false;
        }

        if (!http)
        {
            // RTSP and the like are treated as HTTP/1.0, so that only the closing of the connection ends the message.
            Minor = 0;
            return true;
        }

        Minor = p[5] > '1' || (p[5] == '1' && p[7] >= '1') ? 1 : 0;
        if (Minor == 1)
        {
            p[7] = (byte)'1';
            p[5] = (byte)'1';
        }

        return true;
    }

    /// <summary>Returns the version to send to an HTTP/1 peer.</summary>
    public ReadOnlySpan<byte> VersionIn(byte* data)
    {
        if (IsPacked)
        {
            return Version[1..];
        }

        return new(MethodLength > 0 ? data + Target + TargetLength + 1 : data, Version.Length - 1);
    }

    /// <summary>A field's value, trimmed.</summary>
    public static ReadOnlySpan<byte> Value(byte* data, in HeaderField field) =>
        new(data + field.Value, field.ValueLength);

    /// <summary>A field's name, lower-case.</summary>
    public static ReadOnlySpan<byte> Name(byte* data, in HeaderField field) => new(data + field.Name, field.NameLength);

    private ParseResult Line(byte* data, int length, int at, bool request, out int end, out int next)
    {
        int lf = new ReadOnlySpan<byte>(data + at, length - at).IndexOf((byte)'\n');
        end = at + lf;
        next = end + 1;
        if (lf < 0)
        {
            return ParseResult.Incomplete;
        }

        if (end > at && data[end - 1] == '\r')
        {
            end--;
        }

        if (new ReadOnlySpan<byte>(data + at, end - at).IndexOfAny((byte)0, (byte)'\r') >= 0)
        {
            return Bad(request ? "malformed request line" : "malformed status line");
        }

        return ParseResult.Complete;
    }

    /// <summary>
    /// Whether an incomplete request line can still become valid. A wrong byte is reported at once, without waiting for
    /// the rest.
    /// </summary>
    private bool MayBecomeRequest(byte* data, int at, int length)
    {
        int i = at;
        while (i < length && TokenTable[data[i]] != 0)
        {
            i++;
        }

        if (i == length || (i == at && data[i] == '\r'))
        {
            return true;
        }

        if (i == at || !IsBlank(data[i]))
        {
            return false;
        }

        while (i < length && IsBlank(data[i]))
        {
            i++;
        }

        while (i < length && IsOfTarget(data[i]))
        {
            i++;
        }

        return i == length || IsBlank(data[i]) || data[i] == '\r';
    }

    /// <summary>Whether an incomplete status line can still become valid.</summary>
    private bool MayBecomeResponse(byte* data, int length)
    {
        var shape = "HTTP/0.0 000"u8;
        for (int i = 0; i < Math.Min(length, shape.Length); i++)
        {
            bool fits;
            if (shape[i] == '0')
            {
                fits = char.IsAsciiDigit((char)data[i]);
            }
            else if (Relaxed && i < 4)
            {
                fits = char.IsAsciiLetterUpper((char)data[i]);
            }
            else
            {
                fits = data[i] == shape[i];
            }

            if (!fits)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Returns the number of bytes taken up by empty lines at the start of the data.</summary>
    public static int SkipEmptyLines(byte* data, int length)
    {
        int at = 0;
        while (at < length)
        {
            if (data[at] == '\n')
            {
                at++;
            }
            else if (data[at] == '\r' && at + 1 < length && data[at + 1] == '\n')
            {
                at += 2;
            }
            else
            {
                break;
            }
        }

        return at;
    }

    public static ReadOnlySpan<byte> Trim(ReadOnlySpan<byte> value) => value.Trim(" \t"u8);

    private ParseResult Bad(string error, int at = 0, int status = 400)
    {
        Error = error;
        ErrorStatus = status;
        ErrorAt = at;
        return ParseResult.Bad;
    }

    private static byte[] BuildTokenTable()
    {
        var table = new byte[256];
        foreach (char c in "!#$%&'*+-.^_`|~0123456789abcdefghijklmnopqrstuvwxyz")
        {
            table[c] = (byte)c;
        }

        for (char c = 'A'; c <= 'Z'; c++)
        {
            table[c] = (byte)(c + 32);
        }

        return table;
    }
}
