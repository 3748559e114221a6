using System.Buffers;
using System.Buffers.Binary;
using System.Buffers.Text;

namespace Buoy.Http.Http2;

/// <summary>What a field block stands for.</summary>
public enum HeadKind : byte
{
    Request,
    Answer,
    Trailers,
}

/// <summary>
/// Makes a message's head as HTTP/1.1 has it out of the fields of a block, and sees to it that nothing comes out of
/// them that a reader could take for something else (RFC 9113, 8.2 and 8.3). One for all connections of a shard.
/// </summary>
public sealed class MessageHead(int limit)
{
    /// <summary>Pseudo-fields, a bit each.</summary>
    [Flags]
    private enum Pseudo
    {
        None = 0,
        Method = 1,
        Scheme = 2,
        Authority = 4,
        Path = 8,
        Protocol = 16,
        Status = 32,
    }

    /// <summary>
    /// Of a head. Fields are written behind as many bytes, the request line and the host before them once they are
    /// known.
    /// </summary>
    private readonly int _limit = limit;

    private static readonly SearchValues<byte> TokenBytes = SearchValues.Create(
        "!#$%&'*+-.^_`|~0123456789abcdefghijklmnopqrstuvwxyz"u8);

    private static readonly SearchValues<byte> MethodBytes = SearchValues.Create(
        "!#$%&'*+-.^_`|~0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"u8);

    private readonly byte[] _text = new byte[(2 * limit) + 1024];
    private readonly byte[] _pseudo = new byte[limit];
    private readonly byte[] _cookies = new byte[limit];
    private readonly byte[] _host = new byte[limit];
    private int _at;
    private int _pseudoLength;
    private int _cookiesLength;
    private int _hostLength;
    private bool _hasHost;
    private Pseudo _seen;
    private Range _method;
    private Range _scheme;
    private Range _authority;
    private Range _path;
    private Range _protocol;
    private bool _regular;
    private HeadKind _kind;

    /// <summary>Fields came that did not fit: what is there of the head is longer than any may be.</summary>
    public bool IsTooLong { get; private set; }

    /// <summary>A rule of the protocol is broken: the stream is refused.</summary>
    public bool IsMalformed { get; private set; }

    /// <summary>An answer's status.</summary>
    public int Status { get; private set; }

    /// <summary>What Content-Length says, -1 = there is none.</summary>
    public long Length { get; private set; }

    public bool IsHead => _pseudo.AsSpan(_method).SequenceEqual("HEAD"u8);

    public bool IsConnect { get; private set; }

    /// <summary>The scheme is https.</summary>
    public bool IsSecure => _pseudo.AsSpan(_scheme).SequenceEqual("https"u8);

    /// <summary>RFC 8441: a WebSocket is asked for.</summary>
    public bool IsWebSocket { get; private set; }

    /// <summary>A connection to a host is asked for (RFC 9113, 8.5).</summary>
    private bool IsTunnel => IsConnect && !IsWebSocket;

    public void Begin(HeadKind kind)
    {
        _at = _limit;
        _pseudoLength = _cookiesLength = _hostLength = 0;
        _hasHost = _regular = IsTooLong = IsMalformed = IsConnect = IsWebSocket = false;
        _seen = Pseudo.None;
        _kind = kind;
        Length = -1;
        Status = 0;
    }

    public void Add(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        if (IsMalformed)
        {
            return;
        }

        // RFC 9113, 8.2.1: what would end a line, or be taken off by whoever reads it.
        if (value.ContainsAny((byte)0, (byte)'\r', (byte)'\n')
            || (!value.IsEmpty && (value[0] is (byte)' ' or (byte)'\t' || value[^1] is (byte)' ' or (byte)'\t')))
        {
            IsMalformed = true;
        }
        else if (!name.IsEmpty && name[0] == ':')
        {
            IsMalformed = _regular || _kind == HeadKind.Trailers || !AddPseudo(name, value);
        }
        else if (name.IsEmpty || name.ContainsAnyExcept(TokenBytes))
        {
            IsMalformed = true;
        }
        else
        {
            _regular = true;
            AddField(name, value);
        }
    }

    private bool AddPseudo(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        var which = name[1..] switch
        {
            [(byte)'m', ..] when name.SequenceEqual(":method"u8) => Pseudo.Method,
            [(byte)'s', ..] when name.SequenceEqual(":scheme"u8) => Pseudo.Scheme,
            [(byte)'a', ..] when name.SequenceEqual(":authority"u8) => Pseudo.Authority,
            [(byte)'p', ..] when name.SequenceEqual(":path"u8) => Pseudo.Path,
            [(byte)'p', ..] when name.SequenceEqual(":protocol"u8) => Pseudo.Protocol,
            [(byte)'s', ..] when name.SequenceEqual(":status"u8) => Pseudo.Status,
            _ => Pseudo.None,
        };
        if (which == Pseudo.None || (_seen & which) != 0
            || (which == Pseudo.Status) != (_kind == HeadKind.Answer))
        {
            return false;
        }

        if (which == Pseudo.Status)
        {
            _seen |= which;
            Status = value.Length == 3 && Utf8Parser.TryParse(value, out int status, out int used) && used == 3
                ? status : 0;
            return Status >= 100;
        }

        _seen |= which;
        if (value.Length > _pseudo.Length - _pseudoLength)
        {
            IsTooLong = true;
            value = default;
        }

        value.CopyTo(_pseudo.AsSpan(_pseudoLength));
        var range = _pseudoLength..(_pseudoLength + value.Length);
        _pseudoLength += value.Length;
        _ = which switch
        {
            Pseudo.Method => _method = range,
            Pseudo.Scheme => _scheme = range,
            Pseudo.Authority => _authority = range,
            Pseudo.Path => _path = range,
            _ => _protocol = range,
        };
        return true;
    }

    private void AddField(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        switch (name.Length)
        {
            case 2 when name.SequenceEqual("te"u8):
                IsMalformed = !System.Text.Ascii.EqualsIgnoreCase(value, "trailers"u8);
                break;
            case 4 when name.SequenceEqual("host"u8) && _kind == HeadKind.Request:
                IsMalformed = _hasHost && !Host.SequenceEqual(value);
                _hasHost = true;
                _hostLength = Keep(value, _host, 0);
                return;
            case 6 when name.SequenceEqual("cookie"u8) && _kind == HeadKind.Request:
                // RFC 9113, 8.2.3.
                _cookiesLength = _cookiesLength == 0 ? Keep(value, _cookies, 0)
                    : Keep(value, _cookies, Keep("; "u8, _cookies, _cookiesLength));
                return;
            case 7 when name.SequenceEqual("upgrade"u8):
            case 10 when name.SequenceEqual("connection"u8) || name.SequenceEqual("keep-alive"u8):
            case 16 when name.SequenceEqual("proxy-connection"u8):
            case 17 when name.SequenceEqual("transfer-encoding"u8):
                IsMalformed = true;
                return;
            case 14 when name.SequenceEqual("content-length"u8):
                if (_kind == HeadKind.Trailers)
                {
                    return;
                }

                bool number = Utf8Parser.TryParse(value, out long length, out int used) && used == value.Length
                    && !value.ContainsAnyExceptInRange((byte)'0', (byte)'9');
                bool second = Length >= 0;
                IsMalformed = !number || (second && length != Length);
                Length = length;
                if (second)
                {
                    return;
                }

                break;
        }

        Line(name, value);
    }

    private ReadOnlySpan<byte> Host => _host.AsSpan(0, _hostLength);

    private int Keep(ReadOnlySpan<byte> value, byte[] into, int at)
    {
        if (value.Length > into.Length - at)
        {
            IsTooLong = true;
            return at;
        }

        value.CopyTo(into.AsSpan(at));
        return at + value.Length;
    }

    private void Line(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        if (_at + name.Length + value.Length + 4 > 2 * _limit)
        {
            IsTooLong = true;
            return;
        }

        Put(name);
        Put(": "u8);
        Put(value);
        Put("\r\n"u8);
    }

    private void Put(ReadOnlySpan<byte> text)
    {
        text.CopyTo(_text.AsSpan(_at));
        _at += text.Length;
    }

    /// <summary>The trailers' lines, without the empty one behind them.</summary>
    public ReadOnlySpan<byte> Trailers => _text.AsSpan(_limit, _at - _limit);

    /// <summary>
    /// The block is over: the request as HTTP/1.1 writes it, its target with scheme and host; empty where it is
    /// malformed. Where it is too long, more than any head may have.
    /// </summary>
    /// <param name="ended">No body follows.</param>
    /// <param name="key">Makes the key of a WebSocket.</param>
    public ReadOnlySpan<byte> Finish(bool ended, ulong key)
    {
        if (IsMalformed || !IsComplete())
        {
            IsMalformed = true;
            return default;
        }

        EndFields(ended, key);
        int start = IsTooLong ? -1 : Front();
        if (start >= 0)
        {
            return _text.AsSpan(start, _at - start);
        }

        // As much of it as shows that it is too long: who reads it refuses it, as one in HTTP/1.1.
        IsTooLong = true;
        _text.AsSpan(0, 2 * _limit).Fill((byte)'a');
        "GET /"u8.CopyTo(_text);
        return _text.AsSpan(0, 2 * _limit);
    }

    /// <summary>
    /// The block is over: the answer as HTTP/1.1 writes it; empty where it is malformed, or longer than any may be.
    /// </summary>
    /// <param name="ended">No body follows.</param>
    /// <param name="bodiless">None may, whatever the fields say.</param>
    /// <param name="accept">It opens a WebSocket: the answer to its client's key; null = it does not.</param>
    public ReadOnlySpan<byte> FinishAnswer(bool ended, bool bodiless, string? accept)
    {
        if (IsMalformed || IsTooLong || Status is 0 or 101)
        {
            IsMalformed = true;
            return default;
        }

        if (accept is not null)
        {
            Status = 101;
            Line("connection"u8, "upgrade"u8);
            Line("upgrade"u8, "websocket"u8);
            Line("sec-websocket-accept"u8, System.Text.Encoding.ASCII.GetBytes(accept));
        }
        else if (Status >= 200 && !bodiless && Length < 0)
        {
            Put(ended ? "content-length: 0\r\n"u8 : "transfer-encoding: chunked\r\n"u8);
        }

        Put("\r\n"u8);
        int end = _at;
        var first = "HTTP/1.1 000 \r\n"u8;
        _at = _limit - first.Length;
        Put(first);
        _ = Utf8Formatter.TryFormat(Status, _text.AsSpan(_limit - first.Length + 9), out _);
        _at = end;
        return _text.AsSpan(_limit - first.Length, end - _limit + first.Length);
    }

    /// <summary>RFC 9113, 8.3.1 and 8.5; RFC 8441, 4.</summary>
    private bool IsComplete()
    {
        var method = _pseudo.AsSpan(_method);
        if ((_seen & Pseudo.Method) == 0 || method.IsEmpty || method.ContainsAnyExcept(MethodBytes))
        {
            return false;
        }

        IsConnect = method.SequenceEqual("CONNECT"u8);
        var authority = _pseudo.AsSpan(_authority);
        if ((_seen & Pseudo.Authority) != 0 && !IsHostAndPort(authority))
        {
            return false;
        }

        if ((_seen & Pseudo.Protocol) != 0)
        {
            IsWebSocket = _pseudo.AsSpan(_protocol).SequenceEqual("websocket"u8);
            if (!IsConnect || !IsWebSocket || (_seen & Pseudo.Authority) == 0)
            {
                return false;
            }
        }
        else if (IsConnect)
        {
            return (_seen & ~Pseudo.Method) == Pseudo.Authority && !authority.IsEmpty;
        }

        var scheme = _pseudo.AsSpan(_scheme);
        var path = _pseudo.AsSpan(_path);
        return (_seen & (Pseudo.Scheme | Pseudo.Path)) == (Pseudo.Scheme | Pseudo.Path)
            && !scheme.IsEmpty && !scheme.ContainsAnyExcept(MethodBytes)
            && (IsTooLong || (!path.IsEmpty && !path.ContainsAnyInRange((byte)0, (byte)' ')
                && !path.ContainsAny((byte)'#', (byte)0x7f)
                && (path[0] == '/' || (path.SequenceEqual("*"u8) && method.SequenceEqual("OPTIONS"u8)))));
    }

    private static bool IsHostAndPort(ReadOnlySpan<byte> text) =>
        !text.ContainsAnyInRange((byte)0, (byte)' ') && !text.ContainsAny("/?#@\\\x7f"u8);

    private void EndFields(bool ended, ulong key)
    {
        if (IsWebSocket)
        {
            Put("connection: upgrade\r\nupgrade: websocket\r\nsec-websocket-key: "u8);
            Span<byte> nonce = stackalloc byte[16];
            BinaryPrimitives.WriteUInt64LittleEndian(nonce, key);
            BinaryPrimitives.WriteUInt64LittleEndian(nonce[8..], key * 0x9E3779B97F4A7C15);
            _ = Base64.EncodeToUtf8(nonce, _text.AsSpan(_at), out _, out int written);
            _at += written;
            Put("\r\n"u8);
        }
        else if (!ended && !IsConnect && Length < 0)
        {
            Put("transfer-encoding: chunked\r\n"u8);
        }

        if (_cookiesLength > 0)
        {
            Line("cookie"u8, _cookies.AsSpan(0, _cookiesLength));
        }

        Put("\r\n"u8);
    }

    /// <summary>
    /// Writes the request line and the host directly before the fields. Where they begin; -1 = they do not fit.
    /// </summary>
    private int Front()
    {
        var host = (_seen & Pseudo.Authority) != 0 ? _pseudo.AsSpan(_authority) : Host;
        var method = IsWebSocket ? "GET"u8 : _pseudo.AsSpan(_method);
        var target = IsTunnel ? host : _pseudo.AsSpan(_path);
        var scheme = IsTunnel || host.IsEmpty || target[0] != '/' ? default : _pseudo.AsSpan(_scheme);
        int length = method.Length + 1 + target.Length + " HTTP/1.1\r\n"u8.Length
            + (scheme.IsEmpty ? 0 : scheme.Length + 3 + host.Length) + (host.IsEmpty ? 0 : host.Length + 8);
        if (length > _limit)
        {
            return -1;
        }

        int end = _at;
        _at = _limit - length;
        Put(method);
        Put(" "u8);
        if (!scheme.IsEmpty)
        {
            Put(scheme);
            Put("://"u8);
            Put(host);
        }

        Put(target);
        Put(" HTTP/1.1\r\n"u8);
        if (!host.IsEmpty)
        {
            Put("host: "u8);
            Put(host);
            Put("\r\n"u8);
        }

        _at = end;
        return _limit - length;
    }
}
