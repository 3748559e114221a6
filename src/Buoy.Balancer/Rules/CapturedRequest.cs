using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Rules;

/// <summary>
/// The request line as it came: rules change it, and it is gone when the answer comes (<c>capture.req.*</c>).
/// </summary>
internal sealed class CapturedRequest
{
    private readonly RetainedText _text = new();
    private int _method;
    private int _uri;

    /// <summary>There is one.</summary>
    public bool Present { get; private set; }

    public int Minor { get; private set; }

    public ReadOnlySpan<byte> Method => _text.Bytes[.._method];

    public ReadOnlySpan<byte> Uri => _text.Bytes.Slice(_method + 1, _uri);

    /// <summary>The line; null = there is none.</summary>
    public RetainedText? Text => Present ? _text : null;

    /// <param name="m">The request.</param>
    /// <param name="major">2 = the client speaks HTTP/2.</param>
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
