using System.Text;

namespace Buoy.Http;

/// <summary>
/// A path that a rule guards. Servers differ in what they decode, merge and resolve, so no single normal form is safe.
/// This finds each spelling that one of them may read as that path, or as one below it.
/// </summary>
public sealed class GuardedPath
{
    private const int MaxOnStack = 1024;

    private readonly List<byte[]> _segments = [];

    public GuardedPath(ReadOnlySpan<byte> path)
    {
        var decoded = Decode(path, new byte[path.Length]);
        foreach (var range in decoded.SplitAny(Separators))
        {
            if (NameOf(decoded[range]) is [_, ..] name)
            {
                _segments.Add(name.ToArray());
            }
        }
    }

    /// <summary>Windows and the URL parser of Node.js take a backslash for a slash.</summary>
    private static ReadOnlySpan<byte> Separators => "/\\"u8;

    public bool IsReachedBy(ReadOnlySpan<byte> path)
    {
        var decoded = Decode(path, path.Length <= MaxOnStack ? stackalloc byte[path.Length] : new byte[path.Length]);

        // The URL parsers of PHP and Node.js take the first segment of "//x/admin" for a host.
        bool mayHaveHost = decoded is [_, (byte)'/' or (byte)'\\', ..];

        // Which segments a server removes for these depends on what it has decoded and merged before.
        bool mayLoseSegments = mayHaveHost || decoded.Contains((byte)';') || HasParentSegment(decoded);
        int found = 0;
        foreach (var range in decoded.SplitAny(Separators))
        {
            var name = NameOf(decoded[range]);
            if (found == _segments.Count || name.IsEmpty)
            {
                continue;
            }

            if (IsSame(name, _segments[found]))
            {
                found++;
            }
            else if (!mayLoseSegments)
            {
                return false;
            }
        }

        return found == _segments.Count;
    }

    private static bool HasParentSegment(ReadOnlySpan<byte> path)
    {
        foreach (var range in path.SplitAny(Separators))
        {
            if (path[range].SequenceEqual(".."u8))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Servlet containers drop what follows a semicolon, and Windows drops final dots and blanks.</summary>
    private static ReadOnlySpan<byte> NameOf(ReadOnlySpan<byte> segment) =>
        (segment.IndexOfAny(";\0"u8) is >= 0 and int end ? segment[..end] : segment).TrimEnd(". "u8);

    /// <summary>The comparison without case fails for all bytes outside ASCII, also for equal ones.</summary>
    private static bool IsSame(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other) =>
        one.SequenceEqual(other) || Ascii.EqualsIgnoreCase(one, other);

    /// <summary>A percent sign that begins no escape stays, so that such a path cannot pass unjudged.</summary>
    private static ReadOnlySpan<byte> Decode(ReadOnlySpan<byte> path, Span<byte> into)
    {
        int length = 0;
        for (int i = 0; i < path.Length; i++)
        {
            into[length] = path[i];
            if (path[i..] is [(byte)'%', var high, var low, ..]
                && char.IsAsciiHexDigit((char)high) && char.IsAsciiHexDigit((char)low))
            {
                Convert.FromHexString(path.Slice(i + 1, 2), into[length..], out _, out _);
                i += 2;
            }

            length++;
        }

        return into[..length];
    }
}
