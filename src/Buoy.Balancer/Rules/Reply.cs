using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Http;

namespace Buoy.Balancer.Rules;

/// <summary>
/// A response that the balancer generates itself, for actions such as return and deny, for an errorfile or for
/// http-error. Immutable. It is written into a message, so that http-after-response rules can change it.
/// </summary>
internal sealed unsafe class Reply
{
    private static readonly SampleArgument ContentLengthName = new(ArgumentType.Text, "content-length");
    private static readonly SampleArgument ContentTypeName = new(ArgumentType.Text, "content-type");

    /// <summary>
    /// The reply of an empty errorfile such as <c>/dev/null</c>. The connection is closed without a response.
    /// </summary>
    public static Reply Nothing { get; } = new() { Status = 0 };

    /// <summary>The status code, or 0 if no response is sent.</summary>
    public required int Status { get; init; }

    public string? Reason { get; init; }

    public int Minor { get; init; } = 1;

    /// <summary>The headers given with <c>hdr</c>, each as a lower-case name and a log format.</summary>
    public IReadOnlyList<(SampleArgument Name, IFormatString Value)> Headers { get; init; } = [];

    /// <summary>The headers from an errorfile, which are sent unchanged.</summary>
    public IReadOnlyList<(SampleArgument Name, SampleArgument Value)> FixedHeaders { get; init; } = [];

    public SampleArgument? ContentType { get; init; }

    /// <summary>The fixed body. A body that is a log format is in <see cref="BodyFormat"/> instead.</summary>
    public SampleArgument? Body { get; init; }

    public IFormatString? BodyFormat { get; init; }

    /// <summary>True for a complete response, as from an errorfile. No Content-Length is added to it.</summary>
    public bool Complete { get; init; }

    /// <summary>True if the errorfile asks to close the connection after the response.</summary>
    public bool Closes { get; init; }

    private static readonly System.Collections.Concurrent.ConcurrentDictionary<byte[], Reply> Files = new();

    /// <summary>
    /// Returns the reply of an errorfile that the configuration accepted. Each file is parsed only once.
    /// </summary>
    public static Reply OfErrorFile(byte[] content) =>
        Files.GetOrAdd(content, OfFile);

    /// <summary>
    /// Parses an errorfile without caching the result. An empty or invalid file gives <see cref="Nothing"/>.
    /// </summary>
    public static Reply OfFile(byte[] content) => content.Length == 0 ? Nothing : FromFile(content) ?? Nothing;

    /// <summary>
    /// Parses a complete HTTP response, or returns null if it is invalid. Header names become lower-case, and headers
    /// about the connection are removed.
    /// </summary>
    public static Reply? FromFile(byte[] content)
    {
        var head = new HttpHead();
        byte[] copy = [.. content];
        fixed (byte* p = copy)
        {
            if (head.ParseResponse(p, copy.Length) != ParseResult.Complete)
            {
                return null;
            }

            var fields = new List<(SampleArgument, SampleArgument)>();
            for (int i = 0; i < head.Count; i++)
            {
                var f = head.Fields[i];
                if (f.Known is KnownField.Connection or KnownField.Dropped)
                {
                    continue;
                }

                fields.Add((new(ArgumentType.Text, ByteText.Of(HttpHead.Name(p, f))),
                    new(ArgumentType.Text, ByteText.Of(HttpHead.Value(p, f)))));
            }

            return new Reply
            {
                Status = head.Status, Reason = ByteText.Of(new(p + head.Target, head.TargetLength)), Minor = head.Minor,
                FixedHeaders = fields, Complete = true, Closes = head.Close,
                Body = new(ArgumentType.Text, ByteText.Of(copy.AsSpan(head.Length))),
            };
        }
    }

    /// <summary>Creates the redirect of an <c>errorloc</c>.</summary>
    public static Reply Location(int status, string url) => new()
    {
        Status = status,
        Reason = status == 302 ? "Found" : StatusTexts.Reason(status),
        Complete = true,
        FixedHeaders =
        [
            (new(ArgumentType.Text, "cache-control"), new(ArgumentType.Text, "no-cache")),
            (ContentLengthName, new(ArgumentType.Text, "0")),
            (new(ArgumentType.Text, "location"), new(ArgumentType.Text, url)),
        ],
        Body = new(ArgumentType.Text, ""),
    };

    /// <summary>
    /// Writes the reply into the scope's response. Returns false if one of its texts cannot be built.
    /// </summary>
    public bool Write(RuleRun run)
    {
        var m = run.Scope.Response;
        m.Clear();
        m.Status = Status;
        m.Minor = Minor;
        m.Closes = Closes;
        if (Status == 0)
        {
            m.Present = true;
            return true;
        }

        string reason = Reason ?? StatusTexts.Reason(Status);
        Span<byte> text = reason.Length <= 256 ? stackalloc byte[reason.Length] : new byte[reason.Length];
        _ = ByteText.Bytes(reason, text);
        byte* p = run.Keep(text);
        if (p == null)
        {
            return false;
        }

        m.SetReason(p, reason.Length);
        for (int i = 0; i < FixedHeaders.Count; i++)
        {
            var (name, value) = FixedHeaders[i];
            m.Add(name.Data, name.Length, value.Data, value.Length, Known(name.Bytes));
        }

        for (int i = 0; i < Headers.Count; i++)
        {
            var (name, format) = Headers[i];
            var known = Known(name.Bytes);
            if (known is KnownField.ContentLength or KnownField.TransferEncoding)
            {
                // These headers are derived from the body.
                continue;
            }

            byte* value = run.Format(format, out int length);
            if (value == null || (length > 0 && !m.Add(name.Data, name.Length, value, length, known)))
            {
                return false;
            }
        }

        // The response is marked as present last, so that the reply's own log formats do not see it.
        bool written = WriteBody(run, m);
        m.Present = true;
        return written;
    }

    private bool WriteBody(RuleRun run, HttpMessage m)
    {
        byte* body = null;
        int length = 0;
        if (BodyFormat is not null)
        {
            body = run.Format(BodyFormat, out length);
            if (body == null)
            {
                return false;
            }
        }
        else if (Body is not null)
        {
            body = Body.Data;
            length = Body.Length;
        }

        m.SetBody(body, length, complete: true);
        if (Complete)
        {
            return true;
        }

        if (Status is not (204 or < 200))
        {
            Span<byte> digits = stackalloc byte[11];
            _ = System.Buffers.Text.Utf8Formatter.TryFormat(length, digits, out int n);
            byte* p = run.Keep(digits[..n]);
            if (p == null || !m.Add(ContentLengthName.Data, ContentLengthName.Length, p, n, KnownField.ContentLength))
            {
                return false;
            }
        }

        return ContentType is null || length == 0
            || m.Add(ContentTypeName.Data, ContentTypeName.Length, ContentType.Data, ContentType.Length);
    }

    private static KnownField Known(ReadOnlySpan<byte> name)
    {
        if (name.SequenceEqual("content-length"u8))
        {
            return KnownField.ContentLength;
        }

        if (name.SequenceEqual("transfer-encoding"u8))
        {
            return KnownField.TransferEncoding;
        }

        if (name.SequenceEqual("connection"u8))
        {
            return KnownField.Connection;
        }

        return KnownField.Other;
    }
}
