using System.Globalization;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Health;

/// <summary>The result of parsing the bytes received so far.</summary>
internal enum HttpReadOutcome
{
    /// <summary>The headers are not complete yet.</summary>
    More,

    /// <summary>The reply is not valid HTTP.</summary>
    Bad,

    /// <summary>The headers are complete. The body may still be incomplete.</summary>
    Head,
}

/// <summary>
/// A strict parser for the HTTP reply to a health check (RFC 9112): the status line, the headers, and the framed body.
/// </summary>
internal sealed class HttpCheckReply(int maxHeaders, bool isRelaxed = false)
{
    private readonly List<(string Name, string Value)> _headers = [];
    private ReadOnlyMemory<byte> _body;
    private int _headEnd = -1;
    private long _length = -1;
    private bool _chunked;

    /// <summary>The headers, with their names in lower case.</summary>
    public IReadOnlyList<(string Name, string Value)> Fields => _headers;

    /// <summary>The minor HTTP version.</summary>
    public int Minor { get; private set; }

    public int Status { get; private set; }

    public string Reason { get; private set; } = "";

    /// <summary>Whether the body has ended, or the buffer is full.</summary>
    public bool Complete { get; private set; }

    /// <summary>The body so far, without framing.</summary>
    public ReadOnlySpan<byte> Body => _body.Span;

    /// <summary>Parses the reply, given all bytes received so far. <see cref="Body"/> may point into them.</summary>
    public HttpReadOutcome Read(ReadOnlyMemory<byte> data, bool closed, bool full)
    {
        if (_headEnd < 0)
        {
            var outcome = ReadHead(data.Span, closed || full);
            if (outcome != HttpReadOutcome.Head)
            {
                return outcome;
            }
        }

        Complete = closed || full;
        ReadBody(data[_headEnd..]);
        return HttpReadOutcome.Head;
    }

    /// <summary>
    /// Returns true if a header has a matching name and a matching item in its comma-separated value. With
    /// <paramref name="full"/>, the whole value is matched instead.
    /// </summary>
    public bool HasHeader(HeaderPattern name, HeaderPattern? value, bool full, CheckSamples? samples)
    {
        string wantedName = name.Text.Evaluate(samples), wanted = value?.Text.Evaluate(samples) ?? "";
        foreach (var h in _headers)
        {
            if (!name.Matches(h.Name, wantedName, ignoreCase: true))
            {
                continue;
            }

            if (value is null)
            {
                return true;
            }

            bool matches = full
                ? value.Matches(h.Value, wanted, false)
                : h.Value.Split(',').Any(v => value.Matches(v.Trim(' ', '\t'), wanted, false));
            if (matches)
            {
                return true;
            }
        }

        return false;
    }

    private HttpReadOutcome ReadHead(ReadOnlySpan<byte> data, bool ended)
    {
        int at = 0;
        var lines = new List<string>();
        while (true)
        {
            int end = data[at..].IndexOf((byte)'\n');
            if (end < 0)
            {
                bool hopeless = ended || (lines.Count == 0 && !isRelaxed && !CouldBeHttp(data[at..]));
                return hopeless ? HttpReadOutcome.Bad : HttpReadOutcome.More;
            }

            var line = data.Slice(at, end);
            at += end + 1;
            if (line.Length > 0 && line[^1] == '\r')
            {
                line = line[..^1];
            }

            if (line.Length == 0 && lines.Count == 0)
            {
                // Empty lines before the status line are ignored (RFC 9112 2.2).
                continue;
            }

            if (line.Length == 0)
            {
                break;
            }

            string text = ByteText.Of(line);
            if (lines.Count > 1 && text[0] is ' ' or '\t')
            {
                // A folded line continues the previous one, with spaces in place of the line break (RFC 9112 5.2).
                lines[^1] += "  " + text;
                continue;
            }

            lines.Add(text);
            if (lines.Count == 1 && !StatusLine(lines[0]))
            {
                return HttpReadOutcome.Bad;
            }
        }

        if (lines.Count == 0 || lines.Count > maxHeaders + 1 || !Headers(lines))
        {
            return HttpReadOutcome.Bad;
        }

        _headEnd = at;
        return HttpReadOutcome.Head;
    }

    private static bool CouldBeHttp(ReadOnlySpan<byte> data)
    {
        var start = "HTTP/"u8;
        int n = Math.Min(start.Length, data.Length);
        return data[..n].SequenceEqual(start[..n]);
    }

    private bool StatusLine(string line)
    {
        if (line.Split(' ', 2) is [var version, var rest])
        {
            line = $"{(isRelaxed ? version.Replace("RTSP/", "HTTP/", StringComparison.Ordinal) : version)} "
                + rest.TrimStart(' ');
        }

        if (line.Length < 12 || !line.StartsWith("HTTP/", StringComparison.Ordinal))
        {
            return false;
        }

        bool hasVersion = char.IsAsciiDigit(line[5]) && line[6] == '.' && char.IsAsciiDigit(line[7]) && line[8] == ' ';
        bool endsAfterCode = line.Length == 12 || line[12] == ' ';
        if (!hasVersion || !endsAfterCode
            || !int.TryParse(line.AsSpan(9, 3), NumberStyles.None, CultureInfo.InvariantCulture, out int code)
            || code < 100)
        {
            return false;
        }

        Status = code;
        Minor = line[7] - '0';
        Reason = line.Length > 13 ? line[13..] : "";
        return true;
    }

    private bool Headers(List<string> lines)
    {
        foreach (string line in lines.Skip(1))
        {
            int colon = line.IndexOf(':');
            if (colon <= 0 || (!isRelaxed && line.AsSpan(0, colon).ContainsAny(' ', '\t')))
            {
                return false;
            }

            string name = line[..colon].ToLowerInvariant(), value = line[(colon + 1)..].Trim(' ', '\t');
            _headers.Add((name, value));
            if (name == "content-length")
            {
                if (value.Split(',', StringSplitOptions.TrimEntries).Distinct().ToList() is not [var one]
                    || !long.TryParse(one, NumberStyles.None, CultureInfo.InvariantCulture, out long length)
                    || (_length >= 0 && _length != length))
                {
                    return false;
                }

                _length = length;
            }
            else if (name == "transfer-encoding")
            {
                _chunked = value.Equals("chunked", StringComparison.OrdinalIgnoreCase);
            }
        }

        return true;
    }

    private void ReadBody(ReadOnlyMemory<byte> data)
    {
        if (Status is 204 or 304 or < 200)
        {
            Complete = true;
            _body = default;
        }
        else if (_chunked)
        {
            ReadChunks(data.Span);
        }
        else if (_length >= 0)
        {
            _body = data[..(int)Math.Min(_length, data.Length)];
            Complete |= _body.Length == _length;
        }
        else
        {
            _body = data;
        }
    }

    private void ReadChunks(ReadOnlySpan<byte> data)
    {
        var body = new List<byte>();
        while (true)
        {
            int end = data.IndexOf((byte)'\n');
            if (end < 0)
            {
                break;
            }

            string size = ByteText.Of(data[..end]).Split(';')[0].Trim();
            data = data[(end + 1)..];
            if (!int.TryParse(size, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out int n) || n <= 0)
            {
                Complete = true;
                break;
            }

            int have = Math.Min(n, data.Length);
            body.AddRange(data[..have]);
            if (data.Length < n + 2)
            {
                break;
            }

            data = data[(n + 2)..];
        }

        _body = body.ToArray();
    }
}
