using System.Globalization;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Health;

/// <summary>What the bytes so far amount to.</summary>
internal enum HttpReadOutcome
{
    /// <summary>The head is not whole.</summary>
    More,

    /// <summary>Not HTTP.</summary>
    Bad,

    /// <summary>The head is there, of the body at least a part.</summary>
    Head,
}

/// <summary>
/// The reply to a health check (RFC 9112), strictly read: status line, headers, body with its framing.
/// </summary>
internal sealed class HttpCheckReply(int maxHeaders, bool isRelaxed = false)
{
    private readonly List<(string Name, string Value)> _headers = [];
    private ReadOnlyMemory<byte> _body;
    private int _headEnd = -1;
    private long _length = -1;
    private bool _chunked;

    /// <summary>Names in lower case.</summary>
    public IReadOnlyList<(string Name, string Value)> Fields => _headers;

    /// <summary>Minor version.</summary>
    public int Minor { get; private set; }

    public int Status { get; private set; }

    public string Reason { get; private set; } = "";

    /// <summary>Nothing more of the body will come, or fits.</summary>
    public bool Complete { get; private set; }

    /// <summary>The body so far, without framing.</summary>
    public ReadOnlySpan<byte> Body => _body.Span;

    /// <summary>Reads all bytes so far anew. The body may point into them.</summary>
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

    /// <summary>Is there such a header, and one of its values (or, full, the whole value) like this?</summary>
    public bool HasHeader(HeaderPattern name, HeaderPattern? value, bool full, CheckSamples? samples)
    {
        string wantedName = name.Text.Evaluate(samples), wanted = value?.Text.Evaluate(samples) ?? "";
        foreach (var h in _headers)
        {
            if (!name.Matches(h.Name, wantedName, ignoreCase: true))
            {
                continue;
            }

            if (value is null || (full ? value.Matches(h.Value, wanted, false)
                : h.Value.Split(',').Any(v => value.Matches(v.Trim(' ', '\t'), wanted, false))))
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
                // Empty lines before an answer do not count (RFC 9112 2.2).
                continue;
            }

            if (line.Length == 0)
            {
                break;
            }

            string text = ByteText.Of(line);
            if (lines.Count > 1 && text[0] is ' ' or '\t')
            {
                // A folded line is one line with spaces in place of its ends (RFC 9112 5.2).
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

        if (line.Length < 12 || !line.StartsWith("HTTP/", StringComparison.Ordinal) || !char.IsAsciiDigit(line[5])
            || line[6] != '.' || !char.IsAsciiDigit(line[7]) || line[8] != ' '
            || !int.TryParse(line.AsSpan(9, 3), NumberStyles.None, CultureInfo.InvariantCulture, out int code)
            || (line.Length > 12 && line[12] != ' ') || code < 100)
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
