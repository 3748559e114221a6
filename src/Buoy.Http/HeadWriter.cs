namespace Buoy.Http;

/// <summary>Writes a parsed head anew: names lower-case, hop-by-hop tokens replaced, fields added at the end.</summary>
public unsafe ref struct HeadWriter(byte* into)
{
    private byte* _at = into;
    private readonly byte* _start = into;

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

    public void Text(string ascii) => _at += System.Text.Encoding.ASCII.GetBytes(ascii, new(_at, ascii.Length));

    /// <summary>
    /// All fields but those that the proxy decides on; of Connection the tokens other than close and keep-alive remain.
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

            Raw(data + f.Name, f.NameLength);
            *(ushort*)_at = ':' | (' ' << 8);
            _at += 2;
            if (edits is null || !Edited(edits, i, data, f))
            {
                Raw(data + f.Value, f.ValueLength);
            }

            *(ushort*)_at = '\r' | ('\n' << 8);
            _at += 2;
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

    public void End() => Raw("\r\n"u8);

    /// <summary>Part of a body as a chunk (RFC 9112, 7.1). None if it is empty: that would end the body.</summary>
    public void Chunk(ReadOnlySpan<byte> data)
    {
        if (!data.IsEmpty)
        {
            _ = System.Buffers.Text.Utf8Formatter.TryFormat((uint)data.Length, new(_at, 8), out int digits, 'x');
            _at += digits;
            End();
            Raw(data);
            End();
        }
    }

    /// <param name="trailers">Field lines, each with its line end.</param>
    public void LastChunk(ReadOnlySpan<byte> trailers)
    {
        Raw("0\r\n"u8);
        Raw(trailers);
        End();
    }

    /// <summary>A Connection field without the tokens that this side decides on.</summary>
    public void Connection(ReadOnlySpan<byte> value)
    {
        byte* field = _at;
        Raw("connection: "u8);
        value.CopyTo(new Span<byte>(_at, value.Length));
        int kept = HttpHead.TakeOwnTokens(_at, value.Length);
        _at += kept;
        if (kept == 0)
        {
            _at = field;
            return;
        }

        Raw("\r\n"u8);
    }
}
