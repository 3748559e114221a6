using System.Runtime.CompilerServices;
using System.Text;

namespace Buoy.Balancer.State;

/// <summary>
/// What the counts need of a request at its end, when its headers are gone. All zero means that none has come.
/// </summary>
internal struct RequestMark
{
    private const int MaxText = 35, MaxMethod = 10;

    public int Site;
    private byte _length;
    private TextBytes _text;

    public readonly bool IsSet => _length > 0;

    /// <summary>It keeps only the start of the path. The rest often names a person or a token.</summary>
    public void Set(int site, ReadOnlySpan<byte> method, ReadOnlySpan<byte> path)
    {
        Site = site;
        method = method[..Math.Min(method.Length, MaxMethod)];
        method.CopyTo(_text);
        _text[method.Length] = (byte)' ';
        path = path[..Math.Min(path.Length, MaxText - method.Length - 1)];
        path.CopyTo(_text[(method.Length + 1)..]);
        _length = (byte)(method.Length + 1 + path.Length);
    }

    /// <summary>Returns the method and the path's first segment, as in "GET /reports/…".</summary>
    public readonly string Example()
    {
        ReadOnlySpan<byte> text = _text;
        if (Encoding.ASCII.GetString(text[.._length]).Split(' ', 2) is not [var method, var path])
        {
            return "";
        }

        if (path is not ['/', .. var rest])
        {
            return method;
        }

        string segment = string.Concat(rest.TakeWhile(static c => c is > ' ' and <= '~' && !"/?#;&=".Contains(c)));
        bool goesOn = segment.Length < rest.Length ? rest[segment.Length] != '?' : _length == MaxText;
        string slash = rest.ElementAtOrDefault(segment.Length) == '/' ? "/" : "";
        return $"{method} /{segment}{slash}{(goesOn ? "…" : "")}";
    }

    [InlineArray(MaxText)]
    private struct TextBytes
    {
        private byte _first;
    }
}
