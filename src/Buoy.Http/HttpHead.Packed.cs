namespace Buoy.Http;

/// <content>Headers from an HTTP/2 stream: their lengths are given, so they are indexed and not parsed.</content>
public sealed unsafe partial class HttpHead
{
    /// <summary>Whether the headers are in the <see cref="PackedHeaders"/> form, and not HTTP/1 lines.</summary>
    public bool IsPacked => Framing != Framing.Fields;

    /// <summary>Reads a request in the form that its framing implies.</summary>
    public ParseResult ReadRequest(byte* data, int length, Framing framing)
    {
        if (framing == Framing.Fields)
        {
            return ParseRequest(data, length);
        }

        var result = Index(data, length, framing, request: true);
        return result == ParseResult.Complete ? CheckRequest(data) : result;
    }

    /// <summary>Reads a response in the form that its framing implies.</summary>
    public ParseResult ReadResponse(byte* data, int length, Framing framing)
    {
        if (framing == Framing.Fields)
        {
            return ParseResponse(data, length);
        }

        var result = Index(data, length, framing, request: false);
        if (result != ParseResult.Complete)
        {
            return result;
        }

        bool good = MethodLength == 3 && ReadStatus(data + Method);
        MethodLength = 0;
        Method = 0;
        return good ? CheckResponse(data) : Bad("malformed status");
    }

    /// <summary>Reads a request that the balancer wrote for a server, packed or as HTTP/1 lines.</summary>
    public ParseResult ReadStoredRequest(byte* data, int length) =>
        ReadRequest(data, length, StoredHeaders.BeginsPacked(new(data, length)) ? Framing.Empty : Framing.Fields);

    private ParseResult Index(byte* data, int length, Framing framing, bool request)
    {
        Framing = framing;
        var start = (PackedHeaders*)data;
        if (length < PackedHeaders.Size || length < start->Length)
        {
            return ParseResult.Incomplete;
        }

        if (start->Marker != 0 || (start->FirstLength | start->SecondLength) < 0 || start->Fields > start->Length
            || start->Fields < (long)PackedHeaders.Size + start->FirstLength + start->SecondLength)
        {
            return Bad("malformed headers");
        }

        Method = PackedHeaders.Size;
        MethodLength = start->FirstLength;
        Minor = 1;
        Length = start->Length;
        Target = Method + MethodLength;
        TargetLength = start->SecondLength;
        if (!IsGoodStart(data, request))
        {
            return Bad(request ? "malformed method or target" : "malformed reason");
        }

        BeginFields();
        for (int at = start->Fields; at < Length;)
        {
            var (name, value) = Length - at < PackedHeaders.RecordSize ? default
                : PackedHeaders.LengthsOf(*(uint*)(data + at));
            at += PackedHeaders.RecordSize;
            if (name == 0 || name + value > Length - at || IsFull)
            {
                return Bad(IsFull ? "too many fields" : "field too long");
            }

            ref var f = ref Fields[Count++];
            f = new HeaderField { Name = at, NameLength = name, Value = at + name, ValueLength = value };
            at += name + value;

            // The peer's bytes were checked when they were decoded; a rule's were not.
            if (Trusted)
            {
                bool isForbidden = EndsALine(Value(data, f))
                    || (Relaxed ? EndsALine(Name(data, f)) : !IsToken(Name(data, f)));
                if (isForbidden)
                {
                    return Bad("forbidden character in a field");
                }
            }

            if (!InterpretField(data, ref f))
            {
                return ParseResult.Bad;
            }
        }

        return EndFields();
    }

    /// <summary>
    /// Checks that an HTTP/1 peer could not split the start line into more or other parts. A rule may write blanks into
    /// the target, as it may in HTTP/1 lines.
    /// </summary>
    private bool IsGoodStart(byte* data, bool request)
    {
        var target = new ReadOnlySpan<byte>(data + Target, TargetLength);
        if (!request)
        {
            return target.IsEmpty || !EndsALine(target);
        }

        if (MethodLength <= 0 || target.IsEmpty)
        {
            return false;
        }

        if (IsFromRules)
        {
            return IsToken(new(data + Method, MethodLength)) && !EndsALine(target);
        }

        return !target.ContainsAnyInRange((byte)0, (byte)' ') && !target.Contains((byte)0x7f);
    }

    private static bool EndsALine(ReadOnlySpan<byte> text) => text.ContainsAny((byte)0, (byte)'\r', (byte)'\n');

    internal static bool IsToken(ReadOnlySpan<byte> text)
    {
        foreach (byte b in text)
        {
            if (TokenTable[b] == 0)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// Removes a field from the buffer, packed or as HTTP/1 lines. The headers must be read again afterwards.
    /// </summary>
    /// <returns>The new length of the data in the buffer.</returns>
    public int Remove(byte* data, int length, int field)
    {
        ref readonly var f = ref Fields[field];
        int from = f.Name, end = f.Value + f.ValueLength;
        if (IsPacked)
        {
            from -= PackedHeaders.RecordSize;
            ((PackedHeaders*)data)->Length -= end - from;
        }
        else
        {
            end += new ReadOnlySpan<byte>(data + end, length - end).IndexOf((byte)'\n') + 1;
        }

        Buffer.MemoryCopy(data + end, data + from, length - from, length - end);
        return length - (end - from);
    }
}
