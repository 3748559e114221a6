namespace Buoy.Http;

/// <summary>Writes a header section: the start line, the fields with lower-case names, and the terminator.</summary>
/// <param name="into">The address at which writing begins.</param>
/// <param name="packed">True to write the <see cref="PackedHeaders"/> form, false to write HTTP/1 lines.</param>
public unsafe ref struct HeaderWriter(byte* into, bool packed = false)
{
    private byte* _at = into;
    private readonly byte* _start = into;
    private readonly bool _packed = packed;

    /// <summary>The field that is being written, and the length of its name.</summary>
    private byte* _field;
    private int _nameLength;

    /// <summary>Bytes written.</summary>
    public readonly int Length => (int)(_at - _start);

    public void Raw(byte* data, int length)
    {
        Buffer.MemoryCopy(data, _at, length, length);
        _at += length;
    }

    public void Raw(scoped ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(new Span<byte>(_at, bytes.Length));
        _at += bytes.Length;
    }

    /// <param name="version">The HTTP version. It is written only in HTTP/1 lines; the packed form has none.</param>
    public void RequestLine(
        scoped ReadOnlySpan<byte> method, scoped ReadOnlySpan<byte> target, scoped ReadOnlySpan<byte> version) =>
        StartLine(method, target, version, response: false);

    /// <inheritdoc cref="RequestLine"/>
    public void StatusLine(scoped ReadOnlySpan<byte> version, int status, scoped ReadOnlySpan<byte> reason) =>
        StartLine(
            version, [(byte)('0' + (status / 100)), (byte)('0' + (status / 10 % 10)), (byte)('0' + (status % 10))],
            reason, response: true);

    private void StartLine(
        scoped ReadOnlySpan<byte> a, scoped ReadOnlySpan<byte> b, scoped ReadOnlySpan<byte> c, bool response)
    {
        if (_packed)
        {
            var first = response ? b : a;
            var second = response ? c : b;
            _at += PackedHeaders.Size;
            Raw(first);
            Raw(second);
            *(PackedHeaders*)_start =
                new() { FirstLength = first.Length, SecondLength = second.Length, Fields = Length };
            return;
        }

        Raw(a);
        *_at++ = (byte)' ';
        Raw(b);
        *_at++ = (byte)' ';
        Raw(c);
        LineEnd();
    }

    public void Field(scoped ReadOnlySpan<byte> name, scoped ReadOnlySpan<byte> value)
    {
        BeginField(name);
        Raw(value);
        EndField();
    }

    /// <summary>Writes a field's name. Whatever is written until <see cref="EndField"/> is its value.</summary>
    public void BeginField(scoped ReadOnlySpan<byte> name)
    {
        _field = _at;
        _nameLength = name.Length;
        if (_packed)
        {
            _at += PackedHeaders.RecordSize;
        }

        Raw(name);
        if (!_packed)
        {
            *(ushort*)_at = ':' | (' ' << 8);
            _at += 2;
        }
    }

    public void EndField()
    {
        if (!_packed)
        {
            LineEnd();
            return;
        }

        int valueLength = (int)(_at - _field) - PackedHeaders.RecordSize - _nameLength;
        bool fits = _nameLength <= PackedHeaders.MaxName && valueLength <= PackedHeaders.MaxValue;

        // An empty record stands for a field that is too long. HttpHead refuses it.
        *(uint*)_field = fits ? PackedHeaders.Record(_nameLength, valueLength) : 0;
        if (!fits)
        {
            _at = _field + PackedHeaders.RecordSize;
        }
    }

    /// <summary>Writes stored fields, such as trailers.</summary>
    /// <param name="without">Fields with this name are left out.</param>
    public void Fields(scoped FieldReader fields, scoped ReadOnlySpan<byte> without = default)
    {
        while (fields.Next(out var name, out var value))
        {
            if (!System.Text.Ascii.EqualsIgnoreCase(name, without))
            {
                Field(name, value);
            }
        }
    }

    /// <summary>Writes a packed request as HTTP/1.1 lines.</summary>
    public void Request(scoped StoredHeaders request)
    {
        RequestLine(request.First, request.Second, "HTTP/1.1"u8);
        Fields(request.Fields);
        End();
    }

    /// <summary>
    /// Writes all fields except the dropped ones. The tokens close and keep-alive are removed from Connection, because
    /// the proxy sets them itself.
    /// </summary>
    public void Fields(HttpHead head, byte* data, List<(int Field, int From, int Length, byte[] With)>? edits = null)
    {
        var fields = head.Fields;
        for (int i = 0; i < head.Count; i++)
        {
            ref readonly var f = ref fields[i];
            if (f.Known == KnownField.Dropped || (f.Known == KnownField.Connection && !head.OtherTokens))
            {
                continue;
            }

            if (f.Known == KnownField.Connection)
            {
                Connection(HttpHead.Value(data, f));
                continue;
            }

            BeginField(HttpHead.Name(data, f));
            if (edits is null || !Edited(edits, i, data, f))
            {
                Raw(data + f.Value, f.ValueLength);
            }

            EndField();
        }
    }

    private bool Edited(
        List<(int Field, int From, int Length, byte[] With)> edits, int field, byte* data, in HeaderField f)
    {
        foreach (var (edited, from, length, with) in edits)
        {
            if (edited == field)
            {
                Raw(data + f.Value, from);
                Raw(with);
                Raw(data + f.Value + from + length, f.ValueLength - from - length);
                return true;
            }
        }

        return false;
    }

    public void End()
    {
        if (_packed)
        {
            ((PackedHeaders*)_start)->Length = Length;
        }
        else
        {
            LineEnd();
        }
    }

    private void LineEnd()
    {
        *(ushort*)_at = '\r' | ('\n' << 8);
        _at += 2;
    }

    /// <summary>
    /// Writes part of a body as a chunk (RFC 9112, 7.1). Empty data is skipped, because an empty chunk would end the
    /// body.
    /// </summary>
    public void Chunk(ReadOnlySpan<byte> data)
    {
        if (!data.IsEmpty)
        {
            _ = System.Buffers.Text.Utf8Formatter.TryFormat((uint)data.Length, new(_at, 8), out int digits, 'x');
            _at += digits;
            LineEnd();
            Raw(data);
            LineEnd();
        }
    }

    public void LastChunk(FieldReader trailers)
    {
        Raw("0\r\n"u8);
        Fields(trailers);
        LineEnd();
    }

    /// <summary>
    /// Writes a Connection field without the tokens close and keep-alive, or nothing if no other token remains.
    /// </summary>
    public void Connection(ReadOnlySpan<byte> value)
    {
        BeginField("connection"u8);
        value.CopyTo(new Span<byte>(_at, value.Length));
        int kept = TokenList.RemovePersistence(_at, value.Length);
        _at += kept;
        if (kept == 0)
        {
            _at = _field;
            return;
        }

        EndField();
    }
}
