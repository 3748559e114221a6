using System.Buffers;
using System.Buffers.Text;
using System.Runtime.InteropServices;

namespace Buoy.Http.Http2;

/// <summary>What a field block stands for.</summary>
public enum FieldBlockKind : byte
{
    Request,
    Answer,
    Trailers,
}

/// <summary>
/// Checks the fields of a block (RFC 9113, 8.2 and 8.3) and stores them as a <see cref="PackedHeaders"/>. It adds no
/// field about the body's length, because the stream's <see cref="Framing"/> covers that. All connections of a shard
/// share one.
/// </summary>
public sealed class HeaderValidator(int limit)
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
    /// The maximum size of the headers. Fields are written from this offset on, so that the start line and Host can be
    /// put before them once they are known.
    /// </summary>
    private readonly int _limit = limit;

    private static readonly SearchValues<byte> TokenBytes = SearchValues.Create(
        "!#$%&'*+-.^_`|~0123456789abcdefghijklmnopqrstuvwxyz"u8);

    private static readonly SearchValues<byte> MethodBytes = SearchValues.Create(
        "!#$%&'*+-.^_`|~0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"u8);

    private readonly byte[] _packed = new byte[2 * limit];
    private readonly byte[] _pseudo = new byte[limit];
    private readonly byte[] _cookies = new byte[limit];
    private readonly byte[] _host = new byte[limit];
    private int _at;
    private int _pseudoLength;
    private int _cookiesLength;
    private int _hostLength;
    private bool _hasHost;
    private bool _hasKey;
    private Pseudo _seen;
    private Range _method;
    private Range _scheme;
    private Range _authority;
    private Range _path;
    private Range _protocol;
    private bool _regular;
    private FieldBlockKind _kind;

    /// <summary>Whether some fields did not fit.</summary>
    public bool IsTooLong { get; private set; }

    /// <summary>Whether the block breaks a rule of the protocol, so that the stream must be refused.</summary>
    public bool IsMalformed { get; private set; }

    /// <summary>The status of a response.</summary>
    public int Status { get; private set; }

    /// <summary>The value of Content-Length, or -1 if there is none.</summary>
    public long Length { get; private set; }

    public bool IsHead => _pseudo.AsSpan(_method).SequenceEqual("HEAD"u8);

    public bool IsConnect { get; private set; }

    /// <summary>The scheme is https.</summary>
    public bool IsSecure => _pseudo.AsSpan(_scheme).SequenceEqual("https"u8);

    /// <summary>Whether the request asks for another protocol, such as WebSocket (RFC 8441).</summary>
    public bool IsUpgrade { get; private set; }

    /// <summary>The Sec-WebSocket-Key that was generated here, or null if the request needs none.</summary>
    public byte[]? GeneratedKey { get; private set; }

    /// <summary>Whether the request is a plain CONNECT to a host (RFC 9113, 8.5).</summary>
    private bool IsTunnel => IsConnect && !IsUpgrade;

    public void Begin(FieldBlockKind kind)
    {
        _at = _limit;
        _hostLength = 0;
        _cookiesLength = 0;
        _pseudoLength = 0;
        IsUpgrade = false;
        IsConnect = false;
        IsMalformed = false;
        IsTooLong = false;
        _regular = false;
        _hasKey = false;
        _hasHost = false;
        GeneratedKey = null;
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

        // A value must not contain NUL, CR or LF, which would end a line in HTTP/1 (RFC 9113, 8.2.1).
        if (value.ContainsAny((byte)0, (byte)'\r', (byte)'\n'))
        {
            IsMalformed = true;
        }
        else if (!name.IsEmpty && name[0] == ':')
        {
            IsMalformed = _regular || _kind == FieldBlockKind.Trailers || !AddPseudo(name, value);
        }
        else if (name.IsEmpty || name.ContainsAnyExcept(TokenBytes))
        {
            IsMalformed = true;
        }
        else
        {
            // Blanks around a value may be refused, but sites send them and work behind HAProxy.
            _regular = true;
            AddRegular(name, HttpHead.Trim(value));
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
        bool fitsKind = (which == Pseudo.Status) == (_kind == FieldBlockKind.Answer);
        if (which == Pseudo.None || (_seen & which) != 0 || !fitsKind)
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
        switch (which)
        {
            case Pseudo.Method:
                _method = range;
                break;
            case Pseudo.Scheme:
                _scheme = range;
                break;
            case Pseudo.Authority:
                _authority = range;
                break;
            case Pseudo.Path:
                _path = range;
                break;
            default:
                _protocol = range;
                break;
        }

        return true;
    }

    private void AddRegular(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        switch (name.Length)
        {
            case 2 when name.SequenceEqual("te"u8):
                IsMalformed = !System.Text.Ascii.EqualsIgnoreCase(value, "trailers"u8);
                break;
            case 4 when name.SequenceEqual("host"u8) && _kind == FieldBlockKind.Request:
                IsMalformed = _hasHost && !Host.SequenceEqual(value);
                _hasHost = true;
                _hostLength = Keep(value, _host, 0);
                return;
            case 6 when name.SequenceEqual("cookie"u8) && _kind == FieldBlockKind.Request:
                // Several cookie fields are joined into one (RFC 9113, 8.2.3).
                _cookiesLength = _cookiesLength == 0 ? Keep(value, _cookies, 0)
                    : Keep(value, _cookies, Keep("; "u8, _cookies, _cookiesLength));
                return;
            case 7 when name.SequenceEqual("upgrade"u8):
            case 10 when name.SequenceEqual("connection"u8) || name.SequenceEqual("keep-alive"u8):
            case 16 when name.SequenceEqual("proxy-connection"u8):
            case 17 when name.SequenceEqual("transfer-encoding"u8):
                IsMalformed = true;
                return;
            case 17 when name.SequenceEqual("sec-websocket-key"u8):
                _hasKey = true;
                break;
            case 14 when name.SequenceEqual("content-length"u8):
                if (_kind == FieldBlockKind.Trailers)
                {
                    return;
                }

                bool second = Length >= 0;
                Length = HttpHead.ReadContentLength(value, Length, out var digits);
                IsMalformed = Length < 0;
                value = value[digits];
                if (second)
                {
                    return;
                }

                break;
        }

        Field(name, value);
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

    private void Field(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        if (name.Length > PackedHeaders.MaxName || value.Length > PackedHeaders.MaxValue
            || _at + PackedHeaders.RecordSize + name.Length + value.Length > 2 * _limit)
        {
            IsTooLong = true;
            return;
        }

        MemoryMarshal.Write(_packed.AsSpan(_at), PackedHeaders.Record(name.Length, value.Length));
        _at += PackedHeaders.RecordSize;
        Put(name);
        Put(value);
    }

    private void Put(ReadOnlySpan<byte> text)
    {
        text.CopyTo(_packed.AsSpan(_at));
        _at += text.Length;
    }

    /// <summary>The packed records of a block of trailers.</summary>
    public ReadOnlySpan<byte> Trailers => _packed.AsSpan(_limit, _at - _limit);

    /// <summary>
    /// Ends the block and returns the packed request, whose target includes scheme and host. Returns an empty span if
    /// the request is malformed or too long.
    /// </summary>
    /// <param name="key">The seed from which a WebSocket key is generated.</param>
    public ReadOnlySpan<byte> Finish(ulong key)
    {
        if (IsMalformed || !IsComplete())
        {
            IsMalformed = true;
            return default;
        }

        EndFields(key);
        int start = IsTooLong ? -1 : PrependStartAndHost();
        return start < 0 ? default : _packed.AsSpan(start, _at - start);
    }

    /// <summary>
    /// Ends the block and returns the packed response, or an empty span if it is malformed or too long.
    /// </summary>
    /// <param name="upgraded">The stream, if the response switches it to the protocol that it asked for.</param>
    public ReadOnlySpan<byte> FinishResponse(Http2Stream? upgraded)
    {
        if (IsMalformed || IsTooLong || Status is 0 or 101)
        {
            IsMalformed = true;
            return default;
        }

        if (upgraded is not null)
        {
            Status = 101;
            Field("connection"u8, "upgrade"u8);
            Field("upgrade"u8, upgraded.Upgrade);
            if (upgraded.WebSocketAccept is { } accept)
            {
                Field("sec-websocket-accept"u8, accept);
            }
        }

        if (IsTooLong)
        {
            IsMalformed = true;
            return default;
        }

        const int Digits = 3, Start = PackedHeaders.Size + Digits;
        var all = _packed.AsSpan((_limit - Start).._at);
        MemoryMarshal.Write(all, new PackedHeaders { Length = all.Length, FirstLength = Digits, Fields = Start });
        _ = Utf8Formatter.TryFormat(Status, all[PackedHeaders.Size..], out _);
        return all;
    }

    /// <summary>
    /// Whether the request has the required pseudo-fields, with valid values (RFC 9113, 8.3.1 and 8.5; RFC 8441, 4).
    /// </summary>
    private bool IsComplete()
    {
        var method = _pseudo.AsSpan(_method);
        if ((_seen & Pseudo.Method) == 0 || method.IsEmpty || method.ContainsAnyExcept(MethodBytes))
        {
            return false;
        }

        IsConnect = method.SequenceEqual("CONNECT"u8);
        var authority = _pseudo.AsSpan(_authority);
        if ((_seen & Pseudo.Authority) != 0 && !RequestTarget.IsAuthority(authority))
        {
            return false;
        }

        if ((_seen & Pseudo.Protocol) != 0)
        {
            IsUpgrade = true;
            if (!IsConnect || !MayUpgradeTo(_pseudo.AsSpan(_protocol)) || (_seen & Pseudo.Authority) == 0)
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
        bool hasSchemeAndPath = (_seen & (Pseudo.Scheme | Pseudo.Path)) == (Pseudo.Scheme | Pseudo.Path);
        if (!hasSchemeAndPath || scheme.IsEmpty || scheme.ContainsAnyExcept(MethodBytes))
        {
            return false;
        }

        // The path may not have been stored, so it is not checked.
        if (IsTooLong)
        {
            return true;
        }

        if (path.IsEmpty || path.ContainsAnyInRange((byte)0, (byte)' ') || path.ContainsAny((byte)'#', (byte)0x7f))
        {
            return false;
        }

        return path[0] == '/' || (path.SequenceEqual("*"u8) && method.SequenceEqual("OPTIONS"u8));
    }

    /// <summary>
    /// Whether a protocol is a name with an optional version. HTTP itself is refused, because requests in such a tunnel
    /// would bypass all rules.
    /// </summary>
    internal static bool MayUpgradeTo(ReadOnlySpan<byte> protocol)
    {
        int slash = protocol.IndexOf((byte)'/');
        var name = slash < 0 ? protocol : protocol[..slash];
        return !name.IsEmpty && !name.ContainsAnyExcept(MethodBytes)
            && !protocol[(slash + 1)..].ContainsAnyExcept(MethodBytes)
            && !TokenList.CarriesHttp(name);
    }

    private void EndFields(ulong seed)
    {
        if (IsUpgrade)
        {
            Field("connection"u8, "upgrade"u8);
            Field("upgrade"u8, _pseudo.AsSpan(_protocol));
            if (!_hasKey && System.Text.Ascii.EqualsIgnoreCase(_pseudo.AsSpan(_protocol), "websocket"u8))
            {
                GeneratedKey = WebSocketKey.From(seed);
                Field("sec-websocket-key"u8, GeneratedKey);
            }
        }

        if (_cookiesLength > 0)
        {
            Field("cookie"u8, _cookies.AsSpan(0, _cookiesLength));
        }
    }

    /// <summary>
    /// Writes the start line and Host directly before the fields. Returns the offset at which they begin, or -1 if they
    /// do not fit.
    /// </summary>
    private int PrependStartAndHost()
    {
        var host = (_seen & Pseudo.Authority) != 0 ? _pseudo.AsSpan(_authority) : Host;
        var method = IsUpgrade ? "GET"u8 : _pseudo.AsSpan(_method);
        var target = IsTunnel ? host : _pseudo.AsSpan(_path);
        var scheme = IsTunnel || host.IsEmpty || target[0] != '/' ? default : _pseudo.AsSpan(_scheme);
        int targetLength = target.Length + (scheme.IsEmpty ? 0 : scheme.Length + "://"u8.Length + host.Length);
        int fields = PackedHeaders.Size + method.Length + targetLength;
        int start = _limit - fields - (host.IsEmpty ? 0 : PackedHeaders.RecordSize + "host"u8.Length + host.Length);
        if (start < 0)
        {
            return -1;
        }

        int end = _at;
        MemoryMarshal.Write(_packed.AsSpan(start), new PackedHeaders
        {
            Length = end - start, FirstLength = method.Length, SecondLength = targetLength, Fields = fields,
        });
        _at = start + PackedHeaders.Size;
        Put(method);
        if (!scheme.IsEmpty)
        {
            Put(scheme);
            Put("://"u8);
            Put(host);
        }

        Put(target);
        if (!host.IsEmpty)
        {
            Field("host"u8, host);
        }

        _at = end;
        return IsTooLong ? -1 : start;
    }
}
