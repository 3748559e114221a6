using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Http;

namespace Buoy.Balancer.Rules;

/// <summary>
/// A response of the balancer itself: of return, deny and their kind, of an errorfile, of http-error. Immutable; it is
/// written into a message, so that http-after-response rules can change it.
/// </summary>
internal sealed unsafe class Reply
{
    private static readonly SampleArgument ContentLengthName = new(ArgumentType.Text, "content-length");
    private static readonly SampleArgument ContentTypeName = new(ArgumentType.Text, "content-type");

    /// <summary>An empty file, <c>/dev/null</c>: the connection ends without a word.</summary>
    public static Reply Nothing { get; } = new() { Status = 0 };

    /// <summary>0 = none is sent at all.</summary>
    public required int Status { get; init; }

    public string? Reason { get; init; }

    public int Minor { get; init; } = 1;

    /// <summary>Fields given with <c>hdr</c>: lower-case name and format.</summary>
    public IReadOnlyList<(SampleArgument Name, IFormatString Value)> Headers { get; init; } = [];

    /// <summary>Fields of a file, as they are.</summary>
    public IReadOnlyList<(SampleArgument Name, SampleArgument Value)> FixedHeaders { get; init; } = [];

    public SampleArgument? ContentType { get; init; }

    /// <summary>The body, or its format.</summary>
    public SampleArgument? Body { get; init; }

    public IFormatString? BodyFormat { get; init; }

    /// <summary>A complete response of a file: no length is added.</summary>
    public bool Complete { get; init; }

    /// <summary>The connection ends with it, as its file says.</summary>
    public bool Closes { get; init; }

    private static readonly System.Collections.Concurrent.ConcurrentDictionary<byte[], Reply> Files = new();

    /// <summary>The reply of an errorfile that the configuration accepted; read once.</summary>
    public static Reply OfErrorFile(byte[] content) =>
        Files.GetOrAdd(content, OfFile);

    /// <summary>The same, read anew; a file that is wrong answers nothing.</summary>
    public static Reply OfFile(byte[] content) => content.Length == 0 ? Nothing : FromFile(content) ?? Nothing;

    /// <summary>
    /// Reads a complete response; null where it is none. Field names become lower-case, fields about the connection
    /// are taken out.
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

    /// <summary>An errorloc: a redirect.</summary>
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

    /// <summary>Writes it into the scope's response; false where a text cannot be made.</summary>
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
        Span<byte> text = stackalloc byte[reason.Length];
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
                // The body says it.
                continue;
            }

            byte* value = run.Format(format, out int length);
            if (value == null || (length > 0 && !m.Add(name.Data, name.Length, value, length, known)))
            {
                return false;
            }
        }

        // Its own texts find no response yet.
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
