using System.Globalization;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Logging;

/// <summary>
/// A received syslog message (RFC 5424, RFC 3164, or one with an incomplete header), split into fields so that it can
/// be sent in another format. Absent fields are null.
/// </summary>
/// <param name="Priority">Facility × 8 + level, or -1 if the message has none.</param>
/// <param name="Iso">True if the message has the format of RFC 5424, with an ISO time stamp.</param>
/// <param name="Time">The time stamp as written.</param>
/// <param name="Id">RFC 5424's MSGID.</param>
/// <param name="Data">RFC 5424's STRUCTURED-DATA.</param>
internal sealed record SyslogMessage(
    int Priority, bool Iso, string? Time, string? Host, string? Tag, string? Pid, string? Id, string? Data, string Text)
{
    /// <summary>The severity, 0 … 7. As in HAProxy, a message without a priority has the highest severity, 0.</summary>
    public int Level => Priority < 0 ? 0 : Priority & 7;

    /// <summary>Splits a message into its fields. Never throws: a message that fits no format is all text.</summary>
    public static SyslogMessage Parse(ReadOnlySpan<byte> bytes)
    {
        string text = ByteText.Of(bytes).TrimEnd('\n', '\0');
        int priority = -1;
        int close = text.IndexOf('>');
        if (text.StartsWith('<') && close is > 1 and < 5
            && int.TryParse(text.AsSpan(1, close - 1), NumberStyles.None, CultureInfo.InvariantCulture, out int p))
        {
            priority = p;
            text = text[(close + 1)..];
        }

        if (priority >= 0 && text.StartsWith("1 ", StringComparison.Ordinal))
        {
            return Structured(priority, text[2..]);
        }

        if (priority >= 0 && Bsd(priority, text) is { } bsd)
        {
            return bsd;
        }

        return new SyslogMessage(priority, false, null, null, null, null, null, null, text);
    }

    private static SyslogMessage Structured(int priority, string text)
    {
        string rest = text;
        string?[] fields = new string?[5];
        for (int i = 0; i < fields.Length; i++)
        {
            int space = rest.IndexOf(' ');
            string word = space < 0 ? rest : rest[..space];
            rest = space < 0 ? "" : rest[(space + 1)..];
            fields[i] = word is "-" or "" ? null : word;
        }

        int end = DataEnd(rest);
        string data = rest[..end];
        string message = end < rest.Length ? rest[(end + 1)..] : "";
        return new SyslogMessage(
            priority, true, fields[0], fields[1], fields[2], fields[3], fields[4],
            data is "-" or "" ? null : data, message);
    }

    /// <summary>Returns the index of the space after the structured data, or the length of the text.</summary>
    private static int DataEnd(string text)
    {
        bool quoted = false;
        int depth = 0;
        for (int i = 0; i < text.Length; i++)
        {
            char c = text[i];
            if (quoted)
            {
                if (c == '\\')
                {
                    i++;
                }

                quoted = c != '"';
            }
            else if (c == '"' && depth > 0)
            {
                quoted = true;
            }
            else if (c is '[' or ']')
            {
                depth += c == '[' ? 1 : -1;
            }
            else if (c == ' ' && depth <= 0)
            {
                return i;
            }
        }

        return text.Length;
    }

    /// <summary>
    /// Parses <c>Mmm dd hh:mm:ss host tag[pid]: text</c>. Returns null if the text does not start with such a
    /// timestamp.
    /// </summary>
    private static SyslogMessage? Bsd(int priority, string text)
    {
        const int TimeLength = 15;
        if (text.Length <= TimeLength)
        {
            return null;
        }

        bool hasTimestamp = text[3] == ' ' && text[6] == ' ' && text[9] == ':' && text[12] == ':';
        if (!hasTimestamp || text[TimeLength] != ' ')
        {
            return null;
        }

        string time = text[..TimeLength];
        string rest = text[(TimeLength + 1)..];
        int space = rest.IndexOf(' ');
        if (space < 0)
        {
            return new SyslogMessage(priority, false, time, null, null, null, null, null, rest);
        }

        // As in HAProxy, the first word is the host even if it looks like a tag.
        string host = rest[..space];
        rest = rest[(space + 1)..];
        int end = rest.IndexOf(": ", StringComparison.Ordinal);
        if (end < 0 || rest[..end].Contains(' '))
        {
            return new SyslogMessage(priority, false, time, host, null, null, null, null, rest);
        }

        string tag = rest[..end];
        string? pid = null;
        int open = tag.IndexOf('[');
        if (open >= 0 && tag.EndsWith(']'))
        {
            pid = tag[(open + 1)..^1];
            tag = tag[..open];
        }

        return new SyslogMessage(priority, false, time, host, tag, pid, null, null, rest[(end + 2)..]);
    }

    /// <summary>
    /// Returns the message in a target's format. An empty format keeps the one in which it was received.
    /// </summary>
    /// <param name="facility">Used where the message has none.</param>
    public string Write(string format, int facility, int level, DateTimeOffset now)
    {
        int priority = Priority < 0 ? (facility * 8) + level : (Priority & ~7) | level;
        bool hasOrigin = Host is not null || Tag is not null || Pid is not null;
        bool hasHeader = hasOrigin || Time is not null || Id is not null || Data is not null;
        string form;
        if (format.Length > 0)
        {
            form = format;
        }
        else if (hasHeader)
        {
            form = Iso ? "rfc5424" : "rfc3164";
        }
        else
        {
            form = Priority >= 0 ? "priority" : "raw";
        }

        var local = Linux.LocalTime.At(now);
        string iso;
        string bsd;
        if (Time is null)
        {
            iso = Iso && form == "rfc5424" ? "-" : IsoText(local);
            bsd = BsdText(local);
        }
        else if (Iso)
        {
            iso = Time;
            bsd = FromIso(Time) ?? BsdText(local);
        }
        else
        {
            iso = FromBsd(Time, local);
            bsd = Time;
        }

        string name = "";
        if (Tag is not null)
        {
            name = Pid is null ? $"{Tag}: " : $"{Tag}[{Pid}]: ";
        }

        string id = Id ?? "-";
        string data = Data ?? "-";
        return form switch
        {
            "rfc5424" => $"<{priority}>1 {iso} {Host ?? "-"} {Tag ?? "-"} {Pid ?? "-"} {id} {data} {Text}",
            "rfc3164" => $"<{priority}>{bsd} {Host ?? "localhost"} {name}{Text}",
            "local" => $"<{priority}>{bsd} {name}{Text}",
            "short" => $"<{level}>{Text}",
            "timed" => $"<{level}>{iso} {Text}",
            "iso" => $"{iso} {Text}",
            "priority" => $"<{priority}>{Text}",
            _ => Text,
        } + "\n";
    }

    private static string IsoText(DateTimeOffset at) =>
        at.ToString("yyyy-MM-ddTHH:mm:ss.ffffffzzz", CultureInfo.InvariantCulture);

    private static string BsdText(DateTimeOffset at) =>
        string.Create(CultureInfo.InvariantCulture, $"{at:MMM} {at.Day,2} {at:HH:mm:ss}");

    /// <summary>Converts a BSD timestamp to ISO, with the current year and an unknown time zone.</summary>
    private static string FromBsd(string time, DateTimeOffset now)
    {
        if (DateTime.TryParseExact(
            time, ["MMM  d HH:mm:ss", "MMM dd HH:mm:ss"], CultureInfo.InvariantCulture, DateTimeStyles.None,
            out var at))
        {
            return string.Create(CultureInfo.InvariantCulture, $"{now.Year:D4}-{at:MM-dd}T{at:HH:mm:ss}-00:00");
        }

        return IsoText(now);
    }

    /// <summary>Converts an ISO timestamp to BSD, ignoring its time zone. Returns null if it is invalid.</summary>
    private static string? FromIso(string time)
    {
        const int Seconds = 19;
        if (time.Length >= Seconds && DateTime.TryParseExact(
            time[..Seconds], "yyyy-MM-ddTHH:mm:ss", CultureInfo.InvariantCulture, DateTimeStyles.None, out var at))
        {
            return string.Create(CultureInfo.InvariantCulture, $"{at:MMM} {at.Day,2} {at:HH:mm:ss}");
        }

        return null;
    }
}
