using System.Globalization;
using Buoy.Balancer.Control.Cli;
using Buoy.Balancer.Expressions.Patterns;
using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// Records changes of maps and ACLs in the journal, keyed by list, version and pattern. Elements that rules write come
/// from traffic, and stay on their node.
/// </summary>
internal sealed class ListChanges(PatternStore store)
{
    public static Func<Change>? Describe(CliContext c, string[] words)
    {
        var store = c.Plane.State.Config.Patterns;
        string? payload = c.Session.Payload;
        if (words is not [var verb, _, _, ..])
        {
            return null;
        }

        bool isVersioned = words[2].StartsWith('@');
        if (words[(isVersioned ? 3 : 2)..] is not [var given, .. var rest] || store.Find(given) is not { } list)
        {
            return null;
        }

        uint version = isVersioned && uint.TryParse(words[2].AsSpan(1), out uint n) ? n : list.Current.Number;
        if (version > list.NextGeneration)
        {
            return null;
        }

        string name = NameOf(list), key = KeyOf(name, version);
        string[] versioned = [verb, words[1], $"@{version}", name, .. rest];
        var change = (verb, rest) switch
        {
            ("add", _) when payload is not null && words[1] == "map" =>
                new Change(key + Journal.KeyOf(""), versioned) { Appends = true, Payload = payload },
            ("add", [var pattern, ..]) => new(key + Journal.KeyOf(pattern), versioned) { Appends = true },
            ("del" or "set", [['#', ..] id, .. var value]) => ChangeById(list, key, id, value, isSet: verb == "set"),
            ("del", [var pattern, ..]) => new(key + Journal.KeyOf(pattern), [.. words[..2], name, .. rest]),
            ("set", [var pattern, ..]) => new(key + Journal.KeyOf(pattern, "value"), [.. words[..2], name, .. rest]),
            ("clear", _) => new(key, versioned),
            ("commit", _) => new(Journal.KeyOf("list", name), versioned) { Until = key },
            ("prepare", _) =>
                new(Journal.KeyOf("list", name, "next"), ["_prepare", "", $"@{list.NextGeneration + 1}", name]),
            _ => null,
        };
        return change is null ? null : () => change;
    }

    /// <summary>
    /// Describes a <c>del</c> or <c>set</c> that names its element by id. Returns null if none has it.
    /// </summary>
    private static Change? ChangeById(PatternReference list, string key, string id, string[] value, bool isSet)
    {
        if (CliMaps.Number(id) is not { } order || list.Locate(order) is not { } element)
        {
            return null;
        }

        var (pattern, nth) = element;
        string[] words = ["_element", NameOf(list), pattern, $"{nth}", .. value.Take(isSet ? 1 : 0)];
        return new(key + Journal.KeyOf(pattern), words) { Appends = true };
    }

    /// <summary>
    /// Creates the list version that a command names. The entry that prepared this version may have been replaced by a
    /// later one.
    /// </summary>
    public void Prepare(string[] words)
    {
        if (words is [_, _, ['@', .. var digits], var name, ..] && store.Find(name) is { } list
            && uint.TryParse(digits, out uint version))
        {
            list.Prepare(version);
        }
    }

    /// <summary>Runs <c>_element LIST PATTERN NTH [VALUE]</c>. Each process numbers elements in its own way.</summary>
    public CliReply Edit(string[] words)
    {
        if (store.Find(words[1]) is { } list
            && list.IdOf(words[2], int.Parse(words[3], CultureInfo.InvariantCulture)) is { } id
            && (words.Length > 4 ? list.Set(id, words[4], out _) : list.Delete(id)))
        {
            return CliReply.Done;
        }

        return CliReply.Error("Key not found.");
    }

    /// <summary>Runs <c>_content LIST VERSION [PATTERN VALUE]...</c>.</summary>
    public CliReply Fill(string[] words)
    {
        if (store.Find(words[1]) is not { } list)
        {
            return CliReply.Error("Unknown map or ACL.");
        }

        uint version = uint.Parse(words[2], CultureInfo.InvariantCulture);
        list.Prepare(version);
        var ofRules = list.Elements(version).Where(static e => e.Line == PatternElement.OfRule).ToList();
        list.Clear(version);
        for (int i = 3; i + 1 < words.Length; i += 2)
        {
            _ = list.Add(words[i], list.HasValues ? words[i + 1] : null, version);
        }

        ofRules.ForEach(e => list.Add(e.Key, e.WrittenValue, version, line: e.Line));
        return CliReply.Done;
    }

    /// <summary>
    /// Called for an entry that is older than the list's file. Returns true if the entry must run anyway, because later
    /// commands name the versions that it creates. A commit then gets the file's content.
    /// </summary>
    public bool KeepVersions(string key, string[] words)
    {
        if (words is ["commit", _, ['@', .. var digits], var name, ..] && store.Find(name) is { } committed)
        {
            _ = Fill(["_content", name, digits, .. Content(committed, committed.Current.Number).Words[3..]]);
            return true;
        }

        return Find(key) is { } found && found.Version > found.List.Current.Number;
    }

    /// <summary>
    /// Returns the list and version that an entry's key refers to, or null if it refers to something else.
    /// </summary>
    public (PatternReference List, uint Version)? Find(string key)
    {
        if (key.Split(Journal.Separator, 4) is ["list", var name, var digits, _]
            && uint.TryParse(digits, out uint version) && store.Find(name) is { } list)
        {
            return (list, version);
        }

        return null;
    }

    /// <summary>Whether the pattern that an entry's key refers to is in the current version of its list.</summary>
    public bool Contains(string key) => Find(key) is { } found && found.Version == found.List.Current.Number
        && found.List.IdOf(key.Split(Journal.Separator)[3], 0) is not null;

    public static Change Content(PatternReference list, uint version) => new(KeyOf(NameOf(list), version),
    [
        "_content", NameOf(list), $"{version}",
        .. list.Elements(version).Where(static e => e.Line != PatternElement.OfRule)
            .SelectMany(static e => (string[])[e.Pattern, e.Sample ?? ""]),
    ]);

    public static string NameOf(PatternReference list) => list.File.Length > 0 ? list.File : $"#{list.Id}";

    public static string KeyOf(string name, uint version) => Journal.KeyOf("list", name, $"{version:D10}");
}
