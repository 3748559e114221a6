using System.Text;

namespace Buoy.Replication;

/// <summary>
/// A site of <c>buoy site pause</c>, as an entry of the daemons' journal. An empty entry stands for a resumed site.
/// <code>
/// paused, NAME   a line "1 UNTIL BACKEND...", and then the page
/// </code>
/// </summary>
/// <param name="Name">A host name in lower case. One that begins with <c>*.</c> stands for any first label.</param>
/// <param name="Until">In seconds since 1970, or null if only a resume ends it.</param>
/// <param name="Backends">Those that served the site just before. They may be down without an alarm.</param>
public sealed record SitePause(string Name, long? Until, IReadOnlyList<string> Backends, byte[] Page)
{
    public const string KeyPart = "paused";
    public const int MaxPageBytes = 256 << 10, MaxPauses = 200;

    private const string Format = "1", NoEnd = "-";

    public bool Holds(long now) => Until is null || now < Until;

    public static string KeyOf(string name) => Journal.KeyOf(KeyPart, name);

    /// <summary>Returns null for a resumed site, and for an entry of another kind or format.</summary>
    public static SitePause? Read(Frame entry)
    {
        int end = entry.Body.Span.IndexOf((byte)'\n');
        if (end < 0 || entry.Key.Split(Journal.Separator) is not [KeyPart, var name, ""]
            || Encoding.UTF8.GetString(entry.Body.Span[..end]).Split(' ') is not [Format, var until, .. var backends])
        {
            return null;
        }

        byte[] page = entry.Body[(end + 1)..].ToArray();
        return new(name, long.TryParse(until, out long seconds) ? seconds : null, backends, page);
    }

    public byte[] ToBytes()
    {
        string line = string.Join(' ', [Format, Until is null ? NoEnd : $"{Until}", .. Backends]);
        return [.. Encoding.UTF8.GetBytes(line), (byte)'\n', .. Page];
    }
}
