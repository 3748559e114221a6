using System.Globalization;
using Buoy.Linux.Sockets;

namespace Buoy.Membership.Configuration;

/// <content>
/// Reads values as Corosync does. The number 0 stands for the default. An unknown keyword is an error if Corosync
/// rejects it, and otherwise means what it means to Corosync. A key that has no effect is named in a warning.
/// </content>
internal sealed partial class CorosyncConfigReader
{
    /// <summary>The upper limit of times and counts. Corosync stores them as unsigned 32-bit numbers.</summary>
    private const int MaxSize = 1_000_000_000;

    /// <summary>Warns of unknown keys and sections. They have no effect, as in Corosync, but may be typos.</summary>
    private void WarnOfUnknown(
        ConfigSection section, IReadOnlyCollection<string> keys, IReadOnlyCollection<string> sections)
    {
        foreach (var entry in section.Entries.Where(e => !keys.Contains(e.Key)))
        {
            string? near = keys.FirstOrDefault(k => IsTypo(k, entry.Key));
            Warn(entry.Line, $"key '{entry.Key}' in {section.Name} has no effect here: it is not known"
                + (near is null ? "" : $"; did you mean {near}?"));
        }

        foreach (var inner in section.Sections.Where(s => !sections.Contains(s.Name)))
        {
            Warn(inner.Line, $"section '{inner.Name}' in {section.Name} has no effect here: it is not known");
        }
    }

    /// <summary>Returns true if the names differ by one missing, extra or changed letter.</summary>
    private static bool IsTypo(string known, string given)
    {
        int same = known.Zip(given).TakeWhile(p => p.First == p.Second).Count();
        string a = known[same..], b = given[same..];
        return (a.Length - b.Length) switch
        {
            1 => a[1..] == b,
            -1 => a == b[1..],
            0 => a.Length > 0 && a[1..] == b[1..],
            _ => false,
        };
    }

    private int Number(ConfigSection s, string key, int fallback, int min, int max = MaxSize)
    {
        if (s.Find(key) is not { } entry)
        {
            return fallback;
        }

        if (int.TryParse(entry.Value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int value)
            && value >= min && value <= max)
        {
            return value;
        }

        throw Error(entry.Line, $"{key}: {entry.Value}",
            max == MaxSize ? $"a number of {min} or more" : $"a number of {min} to {max}");
    }

    /// <summary>Reads a number for which 0 means the default.</summary>
    private int NumberOrDefault(ConfigSection s, string key, int fallback, int min, int max = MaxSize)
    {
        if (s.Find(key) is { } entry && entry.Value.Length > 0 && entry.Value.Trim('0', '+').Length == 0)
        {
            return fallback;
        }

        return Number(s, key, fallback, min, max);
    }

    /// <summary>
    /// Reads a number that Corosync accepts at any size. A value outside the usable range is clamped, with a warning.
    /// </summary>
    private int ClampedNumber(ConfigSection s, string key, int fallback, int min, int max)
    {
        int value = NumberOrDefault(s, key, fallback, 0);
        if (value == fallback)
        {
            return fallback;
        }

        int used = Math.Clamp(value, min, max);
        if (value != used)
        {
            Warn(s.Find(key)!.Line, $"{key}: {value} is taken as {used}");
        }

        return used;
    }

    /// <summary>Reads an on/off option of quorum {}, which is written as a number.</summary>
    private bool Switch(ConfigSection s, string key, bool fallback) =>
        s.Find(key) is null ? fallback : Number(s, key, 0, 0, 255) != 0;

    /// <summary>
    /// Reads an on/off option of totem {}. Only the given keyword inverts the default, and any other value keeps it.
    /// </summary>
    private bool TotemSwitch(ConfigSection s, string key, string word, bool fallback)
    {
        if (s.Find(key) is not { } entry)
        {
            return fallback;
        }

        if (!YesNo.Contains(entry.Value) || (entry.Value != word && IsYes(entry.Value) == IsYes(word)))
        {
            Warn(entry.Line,
                $"{key}: {entry.Value} means {(fallback ? "yes" : "no")}, as to Corosync; only '{word}' changes it");
        }

        return entry.Value == word ? !fallback : fallback;
    }

    private static bool IsYes(string word) => word is "yes" or "on";

    private bool Flag(ConfigSection s, string key, bool fallback, params string[] words)
    {
        if (s.Find(key) is { } entry)
        {
            return IsYes(OneOf(entry, words));
        }

        return fallback;
    }

    private string? Address(ConfigSection s, string key)
    {
        if (s.Find(key) is not { } entry)
        {
            return null;
        }

        if (UdpAddress.Parse(entry.Value) is not null)
        {
            return entry.Value;
        }

        throw Error(entry.Line, $"{key}: {entry.Value}", "an address");
    }

    private string OneOf(ConfigEntry entry, params string[] allowed)
    {
        if (!allowed.Contains(entry.Value))
        {
            throw Error(entry.Line, $"{entry.Key}: {entry.Value}", string.Join(", ", allowed));
        }

        return entry.Value;
    }

    private void Warn(int line, string what) => _warnings.Add($"{file}:{line}: {what}");

    private CorosyncConfigException Error(int line, string found, string expected) => new(file, line, found, expected);
}
