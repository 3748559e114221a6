using System.Globalization;
using System.Text;
using Buoy.Http.Http2;

namespace Buoy.Http.FastCgi;

/// <summary>
/// Reads an application's records, and writes its CGI response (RFC 3875, section 6) as HTTP/1.1. A response with a
/// Content-Length is complete at its last byte. Any other needs END_REQUEST, so that the client notices if a worker
/// dies.
/// </summary>
/// <param name="reasonOf">The reason phrase of a status.</param>
/// <param name="onErrors">Gets what the application writes to STDERR.</param>
public sealed class FastCgiResponse(
    int headerLimit, Func<int, string> reasonOf, Action<ReadOnlySpan<byte>>? onErrors, SpareBuffers? spare = null)
{
    private static readonly NumberFormatInfo Numbers = NumberFormatInfo.InvariantInfo;

    private readonly ByteQueue _headers = new(spare), _output = new(spare);
    private readonly byte[] _record = new byte[FastCgiRecords.HeaderSize];
    private int _recordFilled, _content, _padding;
    private bool _hasHeaders, _isBodiless, _takesChunks;

    /// <summary>
    /// The bytes of the body that are still to come according to Content-Length, or -1 if there is no such header.
    /// </summary>
    private long _left = -1;

    public bool IsComplete { get; private set; }

    /// <summary>The records or the response are malformed.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>The part of the response that is ready to be forwarded.</summary>
    public ReadOnlySpan<byte> Output => _output.Bytes;

    public void Skip(int bytes) => _output.Skip(bytes);

    public void Begin(bool isHead, bool takesChunks)
    {
        _isBodiless = isHead;
        _takesChunks = takesChunks;
    }

    /// <summary>Returns its buffers to the pool.</summary>
    public void Clear()
    {
        _headers.Clear();
        _output.Clear();
    }

    /// <summary>Takes bytes of the connection. Those after END_REQUEST are discarded.</summary>
    public void Read(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty && !IsComplete && !HasFailed)
        {
            int taken;
            if (_recordFilled < _record.Length)
            {
                taken = Math.Min(bytes.Length, _record.Length - _recordFilled);
                bytes[..taken].CopyTo(_record.AsSpan(_recordFilled));
                _recordFilled += taken;
                _content = (_record[4] << 8) | _record[5];
                _padding = _record[6];
                HasFailed = _record[0] != 1;
            }
            else if (_content > 0)
            {
                taken = Math.Min(bytes.Length, _content);
                _content -= taken;
                TakeContent(bytes[..taken]);
            }
            else
            {
                taken = Math.Min(bytes.Length, _padding);
                _padding -= taken;
            }

            bytes = bytes[taken..];
            if (_recordFilled == _record.Length && _content + _padding == 0 && !HasFailed)
            {
                EndRecord();
            }
        }
    }

    /// <summary>The current record's type, or null for a management record or one of another request.</summary>
    private RecordType? Type => _record is [_, var type, 0, 1, ..] ? (RecordType)type : null;

    private void EndRecord()
    {
        _recordFilled = 0;
        if (Type == RecordType.EndRequest)
        {
            IsComplete = _hasHeaders;
            HasFailed = !_hasHeaders;
            _output.Append(_hasHeaders && IsChunked ? "0\r\n\r\n"u8 : default);
        }
    }

    private bool IsChunked => _left < 0 && _takesChunks && !_isBodiless;

    private void TakeContent(ReadOnlySpan<byte> content)
    {
        if (Type == RecordType.Errors)
        {
            onErrors?.Invoke(content);
        }

        while (Type == RecordType.Output && !content.IsEmpty && !HasFailed)
        {
            if (_hasHeaders)
            {
                TakeBody(content);
                return;
            }

            int lineFeed = content.IndexOf((byte)'\n');
            int line = lineFeed >= 0 ? lineFeed + 1 : content.Length;
            _headers.Append(content[..line]);
            content = content[line..];
            HasFailed = _headers.Length > headerLimit;
            if (!HasFailed && _headers.Bytes is [.., 10, 10] or [.., 10, 13, 10] or [10] or [13, 10])
            {
                HasFailed = !WriteHeaders(_headers.Bytes);
                _headers.Clear();
            }
        }
    }

    private void TakeBody(ReadOnlySpan<byte> content)
    {
        if (IsChunked)
        {
            _ = content.Length.TryFormat(_output.Reserve(8), out int digits, "x", Numbers);
            _output.Add(digits);
            WriteLine(default);
            WriteLine(content);
        }
        else if (!_isBodiless)
        {
            // Output beyond the length is mostly a blank line after a script's "?>".
            if (_left >= 0 && _left < content.Length)
            {
                content = content[..(int)_left];
            }

            if (_left >= 0)
            {
                _left -= content.Length;
            }

            _output.Append(content);
        }
    }

    private bool WriteHeaders(ReadOnlySpan<byte> lines)
    {
        ReadOnlySpan<byte> status = default;
        bool redirects = false;
        int count = 0;
        for (var fields = new FieldReader(lines, packed: false); fields.Next(out var name, out var value); count++)
        {
            if (Ascii.EqualsIgnoreCase(name, "status"u8))
            {
                status = value;
            }

            redirects |= Ascii.EqualsIgnoreCase(name, "location"u8);
            if (name.ContainsAnyExceptInRange((byte)' ', (byte)'~') || value.ContainsAny((byte)'\r', (byte)0)
                || (Ascii.EqualsIgnoreCase(name, "content-length"u8)
                    && !long.TryParse(value, NumberStyles.None, Numbers, out _left)))
            {
                return false;
            }
        }

        if (status.IsEmpty)
        {
            status = redirects ? "302 Found"u8 : "200 OK"u8;
        }

        if (count != lines.Count((byte)'\n') - 1 || status is not ([_, _, _] or [_, _, _, (byte)' ', ..])
            || !int.TryParse(status[..3], NumberStyles.None, Numbers, out int code) || code is < 100 or 101)
        {
            return false;
        }

        _output.Append("HTTP/1.1 "u8);
        _output.Append(status);
        WriteLine(status.Length > 3 ? default : Encoding.ASCII.GetBytes(" " + reasonOf(code)));
        for (var fields = new FieldReader(lines, packed: false); fields.Next(out var name, out var value);)
        {
            // The web server, not the application, chooses the framing (RFC 3875, 6.3.4). A name with a blank cannot be
            // sent.
            if (!Ascii.EqualsIgnoreCase(name, "status"u8) && !Ascii.EqualsIgnoreCase(name, "transfer-encoding"u8)
                && !name.Contains((byte)' '))
            {
                _output.Append(name);
                _output.Append(": "u8);
                WriteLine(value);
            }
        }

        _hasHeaders = code >= 200;
        _isBodiless |= code is 204 or 304;
        if (!_hasHeaders)
        {
            _left = -1;
        }

        WriteLine(_hasHeaders && IsChunked ? "transfer-encoding: chunked\r\n"u8 : default);
        return true;
    }

    private void WriteLine(ReadOnlySpan<byte> text)
    {
        _output.Append(text);
        _output.Append("\r\n"u8);
    }
}
