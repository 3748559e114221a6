using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Rules;

/// <summary>
/// A copy of the request line as it was received, for <c>capture.req.*</c>. Rules may change the request, and it is
/// gone when the response arrives.
/// </summary>
internal sealed class CapturedRequest
{
    private readonly RetainedText _text = new();
    private int _method;
    private int _uri;

    /// <summary>True if a request line is stored.</summary>
    public bool Present { get; private set; }

    public int Minor { get; private set; }

    public ReadOnlySpan<byte> Method => _text.Bytes[.._method];

    public ReadOnlySpan<byte> Uri => _text.Bytes.Slice(_method + 1, _uri);

    /// <summary>The request line, or null if none is stored.</summary>
    public RetainedText? Text => Present ? _text : null;

    /// <param name="m">The request.</param>
    /// <param name="major">The client's major HTTP version, such as 2 for HTTP/2.</param>
    public void Keep(HttpMessage m, int major)
    {
        _method = m.MethodLength;
        _uri = m.UriLength;
        Minor = m.Minor;
        Present = true;
        m.WriteRequestLine(major, _text);
    }

    public void Forget() => Present = false;
}
