using static Buoy.Http.RequestTarget;

namespace Buoy.Http;

/// <content>
/// Parses the field lines, and interprets those that determine where the message ends and whether the connection stays
/// open.
/// </content>
public sealed unsafe partial class HttpHead
{
    private void BeginFields()
    {
        Count = 0;
        ContentLength = -1;
        _badHost = false;
        _otherCoding = false;
        ErrorStatus = 400;
        IsEmpty = false;
        IsWebSocket = false;
        OtherTokens = false;
        HasUpgrade = false;
        UpgradeToken = false;
        KeepAlive = false;
        Close = false;
        Chunked = false;
        AuthenticatesConnection = false;
    }

    private ParseResult EndFields()
    {
        if (!_otherCoding)
        {
            return ParseResult.Complete;
        }

        if (Chunked)
        {
            return Bad("transfer coding other than chunked", status: 422);
        }

        return Bad("the last transfer coding is not chunked");
    }

    private ParseResult ParseFields(byte* data, int length, int at)
    {
        BeginFields();
        while (true)
        {
            int lf = new ReadOnlySpan<byte>(data + at, length - at).IndexOf((byte)'\n');
            if (lf < 0)
            {
                return ParseResult.Incomplete;
            }

            int end = at + lf;
            int next = end + 1;
            bool empty = lf == 0 || (lf == 1 && data[at] == '\r');
            while (!empty && (next == length || IsBlank(data[next])))
            {
                // The next line is folded, so this line's ending is replaced by spaces (RFC 9112, 5.2).
                lf = next == length ? -1 : new ReadOnlySpan<byte>(data + next, length - next).IndexOf((byte)'\n');
                if (lf < 0)
                {
                    return ParseResult.Incomplete;
                }

                data[end] = (byte)' ';
                if (data[end - 1] == '\r')
                {
                    data[end - 1] = (byte)' ';
                }

                end = next + lf;
                next = end + 1;
            }

            if (end > at && data[end - 1] == '\r')
            {
                end--;
            }

            if (end == at)
            {
                Length = next;
                return EndFields();
            }

            int i = at;
            byte lower;
            while (i < end && (lower = TokenTable[data[i]]) != 0)
            {
                data[i++] = lower;
            }

            int tokenEnd = i;
            while (Relaxed && i > at && i < end && data[i] != ':')
            {
                i++;
            }

            if (i == at || i >= end || data[i] != ':')
            {
                return Bad("malformed field name", i);
            }

            if (IsFull)
            {
                return Bad("too many fields");
            }

            if (i - at > MaxName)
            {
                return Bad("field name too long", at);
            }

            ref var f = ref Fields[Count++];
            f.Name = at;
            f.NameLength = i - at;
            i++;
            int stop = end;
            if (Trusted && i < end)
            {
                // A value that a rule wrote is not trimmed; only the space after the colon is skipped.
                i++;
            }
            else
            {
                while (i < end && data[i] is (byte)' ' or (byte)'\t')
                {
                    i++;
                }

                while (stop > i && data[stop - 1] is (byte)' ' or (byte)'\t')
                {
                    stop--;
                }
            }

            f.Value = i;
            f.ValueLength = stop - i;

            // The next hop might read "transfer-encoding : chunked" as framing that was not seen here.
            f.Known = at + f.NameLength == tokenEnd ? KnownField.Other : KnownField.Dropped;
            if (new ReadOnlySpan<byte>(data + i, stop - i).IndexOfAny((byte)0, (byte)'\r') >= 0)
            {
                return Bad("forbidden character in a field value", i);
            }

            if (!InterpretField(data, ref f))
            {
                ErrorAt = f.Value;
                return ParseResult.Bad;
            }

            at = next;
        }
    }

    private bool InterpretField(byte* data, ref HeaderField f)
    {
        var name = Name(data, f);
        var value = Value(data, f);
        switch (f.NameLength)
        {
            case 2 when name.SequenceEqual("te"u8) && (Trusted || !IsForRules):
                KeepTrailers(data, ref f);
                return true;
            case 4 when name.SequenceEqual("host"u8):
                _badHost |= !IsAuthority(value);
                for (int i = 0; i < Count - 1 && !Trusted; i++)
                {
                    if (Fields[i].Known != KnownField.Host)
                    {
                        continue;
                    }

                    if (!System.Text.Ascii.EqualsIgnoreCase(Value(data, Fields[i]), value))
                    {
                        Error = "several Host fields";
                        return false;
                    }

                    f.Known = KnownField.Dropped;
                    return true;
                }

                f.Known = KnownField.Host;
                return true;
            case 7 when name.SequenceEqual("upgrade"u8):
                f.ValueLength = TokenList.RemoveHttpProtocols(data + f.Value, f.ValueLength);
                f.Known = f.ValueLength > 0 ? KnownField.Upgrade : KnownField.Dropped;
                HasUpgrade |= f.ValueLength > 0;
                return true;
            case 10 when name.SequenceEqual("connection"u8):
                f.Known = KnownField.Connection;
                foreach (var range in value.Split((byte)','))
                {
                    Token(Trim(value[range]));
                }

                return true;
            case 14 when name.SequenceEqual("content-length"u8):
                return InterpretContentLength(value, ref f);
            case 17 when name.SequenceEqual("transfer-encoding"u8):
                // Not every server ignores the case, and would then see no body.
                _ = System.Text.Ascii.ToLowerInPlace(new Span<byte>(data + f.Value, f.ValueLength), out _);
                return ReadTransferEncoding(value, ref f);
            case 13 when name.SequenceEqual("authorization"u8):
            case 16 when name.SequenceEqual("www-authenticate"u8):
            case 18 when name.SequenceEqual("proxy-authenticate"u8):
            case 19 when name.SequenceEqual("proxy-authorization"u8):
                AuthenticatesConnection |= NamesConnectionScheme(value);
                return true;
            default:
                return true;
        }
    }

    private static bool NamesConnectionScheme(ReadOnlySpan<byte> challenges)
    {
        foreach (var range in challenges.Split((byte)','))
        {
            var challenge = Trim(challenges[range]);
            int end = challenge.IndexOfAny(" \t"u8);
            var scheme = end >= 0 ? challenge[..end] : challenge;
            if (System.Text.Ascii.EqualsIgnoreCase(scheme, "NTLM"u8)
                || System.Text.Ascii.EqualsIgnoreCase(scheme, "Negotiate"u8))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Interprets Transfer-Encoding. Only chunked is supported. If it is the last of several codings, the request is
    /// well formed and gets status 422; otherwise the end of the body cannot be found.
    /// </summary>
    private bool ReadTransferEncoding(ReadOnlySpan<byte> value, ref HeaderField f)
    {
        int comma = value.LastIndexOf((byte)',');
        bool chunked = System.Text.Ascii.EqualsIgnoreCase(Trim(value[(comma + 1)..]), "chunked"u8);
        if (Chunked || (comma >= 0 && Contains(value[..comma], "chunked"u8)) || (!chunked && _otherCoding))
        {
            Error = "chunked is not the last transfer coding";
            return false;
        }

        _otherCoding |= comma >= 0 || !chunked;
        f.Known = KnownField.TransferEncoding;
        Chunked = chunked;
        return true;
    }

    /// <summary>
    /// Removes an incomplete upgrade offer. An offer needs both Upgrade and "Connection: upgrade", but a server might
    /// act on just one of them.
    /// </summary>
    private void DropOffer(byte* data)
    {
        UpgradeToken = false;
        HasUpgrade = false;
        foreach (ref var f in Fields.AsSpan(0, Count))
        {
            if (f.Known == KnownField.Upgrade)
            {
                f.Known = KnownField.Dropped;
            }
            else if (f.Known == KnownField.Connection)
            {
                f.ValueLength = TokenList.RemoveUpgrade(data + f.Value, f.ValueLength);
                if (f.ValueLength == 0)
                {
                    f.Known = KnownField.Dropped;
                }
            }
        }
    }

    /// <summary>Whether a comma-separated list contains the token, ignoring case.</summary>
    public static bool Contains(ReadOnlySpan<byte> list, ReadOnlySpan<byte> token)
    {
        foreach (var range in list.Split((byte)','))
        {
            if (System.Text.Ascii.EqualsIgnoreCase(Trim(list[range]), token))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>A transfer coding other than chunked was named.</summary>
    private bool _otherCoding;
    private bool _badHost;

    /// <summary>
    /// Reduces a TE field to "trailers", or drops it, because no other coding is supported (RFC 9110, 10.1.4).
    /// </summary>
    private static void KeepTrailers(byte* data, ref HeaderField f)
    {
        var value = Value(data, f);
        foreach (var range in value.Split((byte)','))
        {
            var token = Trim(value[range]);
            if (token.SequenceEqual("trailers"u8))
            {
                f.Value += range.Start.GetOffset(value.Length) + value[range].IndexOf(token);
                f.ValueLength = token.Length;
                return;
            }
        }

        f.Known = KnownField.Dropped;
    }

    /// <summary>
    /// Interprets Content-Length. It may be repeated or be a list of equal numbers, of which only one is forwarded.
    /// </summary>
    private bool InterpretContentLength(ReadOnlySpan<byte> value, ref HeaderField f)
    {
        long length = ReadContentLength(value, ContentLength, out var digits);
        if (length < 0)
        {
            Error = "malformed or differing Content-Length";
            return false;
        }

        ContentLength = length;
        f.Value += digits.Start.Value;
        f.ValueLength = value[digits].Length;
        for (int i = 0; i < Count - 1; i++)
        {
            if (Fields[i].Known == KnownField.ContentLength)
            {
                f.Known = KnownField.Dropped;
                return true;
            }
        }

        f.Known = KnownField.ContentLength;
        return true;
    }

    /// <summary>
    /// Reads a number, or a list of equal numbers. Returns -1 if the value is neither, or differs from an earlier
    /// header's.
    /// </summary>
    /// <param name="digits">The part to forward. It has no leading zeros, which some parsers take for octal.</param>
    internal static long ReadContentLength(ReadOnlySpan<byte> value, long earlier, out Range digits)
    {
        digits = default;
        foreach (var range in value.Split((byte)','))
        {
            var part = Trim(value[range]);
            int significant = Math.Max(1, part.TrimStart((byte)'0').Length);
            if (significant > 18 || part.ContainsAnyExceptInRange((byte)'0', (byte)'9')
                || !System.Buffers.Text.Utf8Parser.TryParse(part, out long length, out _)
                || (earlier >= 0 && earlier != length))
            {
                return -1;
            }

            if (range.Start.Value == 0)
            {
                digits = (part.Length - significant)..part.Length;
            }

            earlier = length;
        }

        return earlier;
    }

    private void Token(ReadOnlySpan<byte> token)
    {
        if (System.Text.Ascii.EqualsIgnoreCase(token, "close"u8))
        {
            Close = true;
        }
        else if (System.Text.Ascii.EqualsIgnoreCase(token, "keep-alive"u8))
        {
            KeepAlive = true;
        }
        else if (!token.IsEmpty)
        {
            OtherTokens = true;
            UpgradeToken |= System.Text.Ascii.EqualsIgnoreCase(token, "upgrade"u8);
        }
    }

    /// <summary>
    /// Drops Content-Length and Transfer-Encoding, which responses 1xx and 204 must not have (RFC 9112, 6.2 and 6.3).
    /// </summary>
    public void DropFraming()
    {
        for (int i = 0; i < Count; i++)
        {
            if (Fields[i].Known is KnownField.ContentLength or KnownField.TransferEncoding)
            {
                Fields[i].Known = KnownField.Dropped;
            }
        }
    }

    /// <summary>
    /// Gives a response a Content-Length of 0. Called when the client would expect a body, but none will come.
    /// </summary>
    public void HasNoBody()
    {
        DropFraming();
        IsEmpty = true;
    }

    private void DropLength()
    {
        for (int i = 0; i < Count; i++)
        {
            if (Fields[i].Known == KnownField.ContentLength)
            {
                Fields[i].Known = KnownField.Dropped;
                ContentLength = -1;
                Close = true;
            }
        }
    }

    // The Host field, and targets that name a host: absolute ones, and those of CONNECT.

    /// <summary>
    /// Checks that a host named in the target matches the Host field (RFC 9112, 3.2.2), and removes the scheme's
    /// default port from both. The target of CONNECT must have a port, and keeps it.
    /// </summary>
    private ParseResult CheckAuthority(byte* data)
    {
        var target = new ReadOnlySpan<byte>(data + Target, TargetLength);
        bool connect = new ReadOnlySpan<byte>(data + Method, MethodLength).SequenceEqual("CONNECT"u8);
        if (!FitsMethod(target, new(data + Method, MethodLength)))
        {
            return Bad("malformed request target", Target);
        }

        if (target[0] is (byte)'/' or (byte)'*' || (Relaxed && connect))
        {
            return ParseResult.Complete;
        }

        var parts = new TargetParts(target);
        int from = parts.AuthorityAt;
        int end = parts.AuthorityEnd;
        from += target[from..end].IndexOf((byte)'@') + 1;
        var authority = target[from..end];
        if (target[end..].StartsWith((byte)'?') || (!Relaxed && !IsAuthority(authority)))
        {
            return Bad("malformed authority", Target + from);
        }

        int port = PortAt(authority);
        if (connect && (port >= authority.Length - 1
            || authority[(port + 1)..].ContainsAnyExceptInRange((byte)'0', (byte)'9')))
        {
            return Bad("CONNECT without a port");
        }

        bool own = (parts.IsAbsolute || connect) && IsDefaultPort(authority[port..], connect, parts.Scheme);
        int plain = own ? port : authority.Length;
        for (int i = 0; i < Count; i++)
        {
            if (Fields[i].Known != KnownField.Host)
            {
                continue;
            }

            var host = Value(data, Fields[i]);
            bool hasDefaultPort = plain < authority.Length;
            bool startsWithSameName = hasDefaultPort
                && System.Text.Ascii.EqualsIgnoreCase(host[..Math.Min(host.Length, plain)], authority[..plain]);
            if (startsWithSameName
                && (host.Length == plain || System.Text.Ascii.EqualsIgnoreCase(host, authority)
                    || (!connect && IsDefaultPort(host[plain..], connect, parts.Scheme))))
            {
                // Rewrite Host as the target spells it, without the port.
                authority[..plain].CopyTo(new Span<byte>(data + Fields[i].Value, plain));
                Fields[i].ValueLength = plain;
            }
            else if (!System.Text.Ascii.EqualsIgnoreCase(host, authority[..plain]))
            {
                bool isPortRedundant = connect
                    ? host.EndsWith((byte)':')
                    : IsDefaultPort(host[PortAt(host)..], connect, parts.Scheme);
                if (isPortRedundant && System.Text.Ascii.EqualsIgnoreCase(host[..PortAt(host)], authority[..plain]))
                {
                    continue;
                }

                if (Relaxed)
                {
                    return ParseResult.Complete;
                }

                return Bad("Host differs from the target's authority");
            }
        }

        if (plain < authority.Length && !connect)
        {
            TakeFromTarget(data, from + plain, authority.Length - plain);
        }

        return ParseResult.Complete;
    }

    /// <summary>
    /// Removes bytes from the target. In HTTP/1 lines, the text before them is shifted right, and the gap at the start
    /// is filled with line feeds, which the parser skips.
    /// </summary>
    private void TakeFromTarget(byte* data, int at, int count)
    {
        if (IsPacked)
        {
            Buffer.MemoryCopy(data + Target + at + count, data + Target + at, TargetLength, TargetLength - at - count);
            TargetLength -= count;
            ((PackedHeaders*)data)->SecondLength = TargetLength;
            return;
        }

        int before = Target + at - Method;
        Buffer.MemoryCopy(data + Method, data + Method + count, before, before);
        new Span<byte>(data + Method, count).Fill((byte)'\n');
        Method += count;
        Target += count;
        TargetLength -= count;
    }
}
