using Buoy.Balancer.Language;
using Buoy.Http;

namespace Buoy.Balancer.Expressions.Samples;

/// <summary>One header of a message that rules work on.</summary>
internal unsafe struct HeaderLine
{
    /// <summary>The name, in lower case.</summary>
    public byte* Name;
    public byte* Value;
    public int NameLength;
    public int ValueLength;
    public KnownField Known;

    public readonly ReadOnlySpan<byte> NameBytes => new(Name, NameLength);

    public readonly ReadOnlySpan<byte> ValueBytes => new(Value, ValueLength);
}

/// <summary>
/// A message's start line and headers as rules see and change them. It holds pointers into the received bytes, or into
/// the scope's memory for what a rule wrote. There is one object per shard and direction, reloaded for each message
/// that has rules.
/// </summary>
internal sealed unsafe class HttpMessage
{
    /// <summary>
    /// The default capacity for headers: as many as may be received, and as many again for rules to add.
    /// </summary>
    private const int UsualLines = HttpHead.MaxFields * 2;

    /// <summary>Whether a message with complete headers is loaded.</summary>
    public bool Present { get; set; }

    public byte* Method { get; private set; }

    public int MethodLength { get; private set; }

    public byte* Uri { get; private set; }

    public int UriLength { get; private set; }

    /// <summary>Minor version: 0 or 1.</summary>
    public int Minor { get; set; }

    public int Status { get; set; }

    public byte* Reason { get; private set; }

    public int ReasonLength { get; private set; }

    public HeaderLine[] Lines { get; private set; } = new HeaderLine[UsualLines];

    public int Count { get; private set; }

    /// <summary>The part of the body received so far, without chunk framing.</summary>
    public byte* Body { get; private set; }

    public int BodyLength { get; private set; }

    /// <summary>A rule has waited for the body.</summary>
    public bool BodyAwaited { get; set; }

    /// <summary>The size of the start line and headers as received, in bytes.</summary>
    public int ReceivedLength { get; private set; }

    /// <summary>The announced length of the body, or -1 if it is not known.</summary>
    public long BodySize { get; set; } = -1;

    /// <summary>Any value but <see cref="Framing.Fields"/> means that the message came in HTTP/2.</summary>
    public Framing Framing { get; private set; }

    /// <summary>Whether a body follows in HTTP/2 frames without a Content-Length header.</summary>
    public bool IsUnsized => Framing >= Framing.Open && Find("content-length"u8) < 0;

    /// <summary>A body was announced that is not empty, or of unknown length.</summary>
    public bool HasBody => BodySize > 0 || IsUnsized || Find("transfer-encoding"u8) >= 0;

    /// <summary>Nothing more of the body is to come.</summary>
    public bool BodyComplete { get; set; }

    public ReadOnlySpan<byte> MethodBytes => new(Method, MethodLength);

    public ReadOnlySpan<byte> UriBytes => new(Uri, UriLength);

    public ReadOnlySpan<byte> ReasonBytes => new(Reason, ReasonLength);

    /// <summary>Whether the connection is closed after this message.</summary>
    public bool Closes { get; set; }

    /// <summary>
    /// Whether a rule has written "Connection: close". In received Connection headers, that token is removed when the
    /// message is loaded.
    /// </summary>
    public bool HasClose
    {
        get
        {
            bool close = false;
            for (int i = 0; i < Count; i++)
            {
                close |= Lines[i].Known == KnownField.Connection && HttpHead.Contains(Lines[i].ValueBytes, "close"u8);
            }

            return close;
        }
    }

    /// <param name="major">The major HTTP version that the client uses.</param>
    public RetainedText WriteRequestLine(int major, RetainedText into) =>
        into.Set(MethodBytes).Append(" "u8).Append(UriBytes)
        .Append(" HTTP/"u8).Append([(byte)('0' + major), (byte)'.', (byte)('0' + (major > 1 ? 0 : Minor))]);

    /// <summary>Makes space for messages with this many headers, and as many again for rules to add.</summary>
    public void Reserve(int fields)
    {
        if (Lines.Length < 2 * fields)
        {
            Lines = new HeaderLine[2 * fields];
        }
    }

    public void Clear()
    {
        Present = false;
        Closes = false;
        Count = 0;
        Body = null;
        BodyLength = 0;
        BodySize = -1;
        Framing = Framing.Fields;
        BodyComplete = BodyAwaited = false;
    }

    public void LoadRequest(HttpHead head, byte* data)
    {
        Clear();
        SetMethod(data + head.Method, head.MethodLength);
        SetUri(data + head.Target, head.TargetLength);
        LoadFields(head, data);
    }

    public void LoadResponse(HttpHead head, byte* data)
    {
        Clear();
        MethodLength = 0;
        Status = head.Status;
        SetReason(data + head.Target, head.TargetLength);
        LoadFields(head, data);
    }

    public void SetMethod(byte* data, int length)
    {
        Method = data;
        MethodLength = length;
    }

    public void SetUri(byte* data, int length)
    {
        Uri = data;
        UriLength = length;
    }

    public void SetReason(byte* data, int length)
    {
        Reason = data;
        ReasonLength = length;
    }

    public void SetBody(byte* data, int length, bool complete)
    {
        Body = data;
        BodyLength = length;
        BodyComplete = complete;
    }

    /// <summary>
    /// The bytes that HAProxy needs to store the message received so far, which is what its req.len, res.len and byte
    /// counts report. They are 20 for the start line plus its three texts, the header names and values, one for the end
    /// of the headers, the body, and one for the end of chunks.
    /// </summary>
    public int StoredSize
    {
        get
        {
            const int Version = 8;
            const int Status = 3;
            int size = HttpHead.StartLineSize + Version + 1 + BodyLength
                + (MethodLength > 0 ? MethodLength + UriLength : Status + ReasonLength);
            bool chunked = false;
            for (int i = 0; i < Count; i++)
            {
                size += Lines[i].NameLength + Lines[i].ValueLength;
                chunked |= Lines[i].Known == KnownField.TransferEncoding;
            }

            return size + (chunked && BodyComplete ? 1 : 0);
        }
    }

    /// <summary>Appends a field; false where there are too many. The name must be lower-case.</summary>
    public bool Add(byte* name, int nameLength, byte* value, int valueLength, KnownField known = KnownField.Other)
    {
        if (Count == Lines.Length)
        {
            return false;
        }

        ref var line = ref Lines[Count++];
        line.Name = name;
        line.NameLength = nameLength;
        line.Value = value;
        line.ValueLength = valueLength;
        line.Known = known;
        return true;
    }

    public void RemoveAt(int index)
    {
        Array.Copy(Lines, index + 1, Lines, index, Count - index - 1);
        Count--;
    }

    /// <summary>
    /// Returns the index of the first header with that name at or after <paramref name="from"/>, or -1.
    /// </summary>
    public int Find(ReadOnlySpan<byte> lowerName, int from = 0)
    {
        for (int i = from; i < Count; i++)
        {
            if (Lines[i].NameBytes.SequenceEqual(lowerName))
            {
                return i;
            }
        }

        return -1;
    }

    /// <summary>
    /// The path of the request target, from the first slash after any authority up to the question mark. It is empty if
    /// there is none (<c>*</c>, or an authority alone).
    /// </summary>
    public ReadOnlySpan<byte> Path
    {
        get
        {
            var path = PathAndQuery;
            int end = path.IndexOfAny((byte)'?', (byte)'#');
            return end < 0 ? path : path[..end];
        }
    }

    /// <summary>Path and query string.</summary>
    public ReadOnlySpan<byte> PathAndQuery => PathOf(UriBytes);

    /// <summary>Path and query string of a target.</summary>
    public static ReadOnlySpan<byte> PathOf(ReadOnlySpan<byte> uri) => new TargetParts(uri).PathAndQuery;

    /// <summary>The query string, without the question mark.</summary>
    public ReadOnlySpan<byte> Query
    {
        get
        {
            var uri = UriBytes;
            int mark = uri.IndexOf((byte)'?');
            return mark < 0 ? default : uri[(mark + 1)..];
        }
    }

    /// <summary>Returns an estimate of the size of the start line and headers, in bytes.</summary>
    public int HeadSize()
    {
        int size = MethodLength + UriLength + ReasonLength;
        for (int i = 0; i < Count; i++)
        {
            size += Lines[i].NameLength + Lines[i].ValueLength + 4;
        }

        return size;
    }

    private void LoadFields(HttpHead head, byte* data)
    {
        Minor = head.Minor;
        ReceivedLength = head.Length;
        for (int i = 0; i < head.Count; i++)
        {
            ref readonly var f = ref head.Fields[i];
            int length = f.Known == KnownField.Connection ? TokenList.RemovePersistence(data + f.Value, f.ValueLength)
                : f.ValueLength;
            if (f.Known != KnownField.Dropped && (length > 0 || f.Known != KnownField.Connection))
            {
                Add(data + f.Name, f.NameLength, data + f.Value, length, f.Known);
            }
        }

        BodySize = head.ContentLength;
        Framing = head.Framing;
        Present = true;
    }
}
