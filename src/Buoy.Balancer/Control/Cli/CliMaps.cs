using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Control.Cli;

/// <summary>
/// Maps and lists of patterns at run time (management manual 9.3): show, get, add, del, set, clear, prepare and commit
/// of <c>map</c> and <c>acl</c>.
/// </summary>
internal static class CliMaps
{
    /// <summary>Lists the maps or ACLs or, if one is named, its elements with their id, pattern and value.</summary>
    public static CliReply Show(CliContext context, string[] words, bool map)
    {
        int at = 2;
        uint? version = Version(words, ref at, out bool wrong);
        var s = new StringBuilder();
        if (words.Length <= at)
        {
            s.Append("# id (file) description\n");
            foreach (var r in Store(context).References.Where(r => map ? r.UsedByMap : r.UsedByAcl))
            {
                s.Append(CultureInfo.InvariantCulture, $"{r.Id} ({r.File}) {r.Description}. ")
                    .Append(CultureInfo.InvariantCulture, $"curr_ver={r.Current.Number} next_ver={r.NextGeneration} ")
                    .Append(CultureInfo.InvariantCulture, $"entry_cnt={r.Count}\n");
            }

            return new CliReply(s.ToString());
        }

        if (wrong || Find(context, words[at], map) is not { } reference)
        {
            return Unknown(map);
        }

        return CliReply.Of(Stats.Listing.Of("", reference.Elements(version), AppendElement));
    }

    private static void AppendElement(StringBuilder text, PatternElement element)
    {
        // The twelve digits of an id. A format with a width takes several times as long.
        Span<byte> id = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(id, element.Order);
        Span<char> digits = stackalloc char[12];
        _ = Convert.TryToHexStringLower(id[2..], digits, out _);
        text.Append("0x").Append(digits).Append(' ').AppendBytes(element.Key);
        if (element.WrittenValue is { } value)
        {
            text.Append(' ').AppendBytes(value);
        }

        text.Append('\n');
    }

    /// <summary>
    /// Looks up a value and prints the result, one line for each pattern set that uses the map or ACL.
    /// </summary>
    public static CliReply Get(CliContext context, string[] words, bool map)
    {
        if (words.Length < 4)
        {
            return CliReply.Error($"Missing {Kind(map)} identifier and/or key.");
        }

        if (Store(context).Find(words[2]) is not { } reference)
        {
            return Unknown(map);
        }

        using var scope = new SampleScope();
        var s = new StringBuilder();
        foreach (var set in reference.Sets.DistinctBy(s => (s.Method, s.IgnoreCase, map ? s.Output : MapOutput.None)))
        {
            var sample = default(Sample);
            bool good = sample.SetCopy(scope, ByteText.Bytes(words[3]))
                && SampleCasts.Apply(scope, ref sample, set.Method.Input());
            var entry = good ? set.Find(sample) : null;
            string caseMode = set.IgnoreCase ? "insensitive" : "sensitive";
            string resultLabel = map ? ", found=" : ", match=";
            s.Append("type=").Append(set.Method.Text())
                .Append(", case=").Append(caseMode)
                .Append(resultLabel).Append(entry is null ? "no" : "yes");
            if (entry is not null)
            {
                bool tree = set.Index.IsTree && entry.Bits >= 0;
                string patternLabel = map ? ", key=\"" : ", pattern=\"";
                s.Append(", idx=").Append(tree ? "tree" : "list")
                    .Append(patternLabel).Append(entry.Element.Pattern).Append('"');
                if (map)
                {
                    s.Append(Value(set, entry));
                }
            }

            s.Append('\n');
        }

        return new CliReply(s.ToString());
    }

    /// <summary>Adds an element, or one per line of a payload.</summary>
    public static CliReply Add(CliContext context, string[] words, bool map)
    {
        int at = 2;
        uint? version = Version(words, ref at, out bool wrong);
        string? payload = map ? context.Session.Payload : null;
        bool enough = words.Length > at && (payload is not null || words.Length > at + (map ? 2 : 1));
        if (!enough)
        {
            if (map)
            {
                return CliReply.Error(
                    "'add map' expects a map, and then a key with its value or a payload of such lines");
            }

            return CliReply.Error(HaproxyTexts.AddAclUsage);
        }

        if (wrong || Store(context).Find(words[at]) is not { } reference)
        {
            return Unknown(map);
        }

        if (!map && reference.HasValues)
        {
            return CliReply.Error("This list is also a map, so each entry needs a value. Use 'add map'.");
        }

        if (payload is null)
        {
            string? error = reference.Add(words[at + 1], map ? words[at + 2] : null, version);
            return error is null ? CliReply.Done : CliReply.Error(error.TrimEnd('.') + ".");
        }

        foreach (string line in payload.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            string text = line.TrimStart(' ', '\t');
            int blank = text.AsSpan().IndexOfAny(' ', '\t');
            string key = blank < 0 ? text : text[..blank];
            string value = blank < 0 ? "" : text[blank..].TrimStart(' ', '\t');
            if (value.Length == 0)
            {
                return CliReply.Error($"Missing value for key '{key}'.");
            }

            if (reference.Add(key, value, version) is { } error)
            {
                return CliReply.Error(error.TrimEnd('.') + ".");
            }
        }

        return CliReply.Done;
    }

    /// <summary>Deletes elements by pattern or number.</summary>
    public static CliReply Delete(CliContext context, string[] words, bool map)
    {
        if (words.Length < 4)
        {
            return CliReply.Error($"This command expects two parameters: {Kind(map)} identifier and key.");
        }

        if (Find(context, words[2], map) is not { } reference)
        {
            return Unknown(map);
        }

        bool found = words[3].StartsWith('#') ? Number(words[3]) is { } id && reference.Delete(id)
            : reference.Delete(words[3]);
        return found ? CliReply.Done : CliReply.Error("Key not found.");
    }

    /// <summary>Sets the value of elements by pattern or number.</summary>
    public static CliReply Set(CliContext context, string[] words)
    {
        if (words.Length < 5)
        {
            return CliReply.Error(HaproxyTexts.SetMapUsage);
        }

        if (Store(context).Find(words[2]) is not { } reference)
        {
            return Unknown(map: true);
        }

        string? error = null;
        bool good = words[3].StartsWith('#')
            ? Number(words[3]) is { } id && reference.Set(id, words[4], out error)
            : reference.Set(words[3], words[4], out error);
        if (good)
        {
            return CliReply.Done;
        }

        return CliReply.Error((error ?? "entry not found") + ".");
    }

    public static CliReply Clear(CliContext context, string[] words, bool map)
    {
        int at = 2;
        uint? version = Version(words, ref at, out bool wrong);
        if (words.Length <= at)
        {
            return CliReply.Error($"Missing {Kind(map)} identifier.");
        }

        if (wrong || Find(context, words[at], map) is not { } reference)
        {
            return Unknown(map);
        }

        reference.Clear(version);
        return CliReply.Done;
    }

    public static CliReply Prepare(CliContext context, string[] words, bool map)
    {
        if (words.Length < 3 || Find(context, words[2], map) is not { } reference)
        {
            return Unknown(map);
        }

        return CliReply.Note(FormattableString.Invariant($"New version created: {reference.Prepare()}"));
    }

    public static CliReply Commit(CliContext context, string[] words, bool map)
    {
        int at = 2;
        if (Version(words, ref at, out bool wrong) is not { } version || wrong)
        {
            return CliReply.Error("Missing version number.");
        }

        if (words.Length <= at || Find(context, words[at], map) is not { } reference)
        {
            return Unknown(map);
        }

        if (reference.Commit(version))
        {
            return CliReply.Done;
        }

        return CliReply.Error("Version number out of range.");
    }

    private static PatternStore Store(CliContext context) => context.Plane.State.Config.Patterns;

    private static PatternReference? Find(CliContext context, string name, bool map)
    {
        if (Store(context).Find(name) is { } r && (map ? r.UsedByMap : r.UsedByAcl))
        {
            return r;
        }

        return null;
    }

    private static string Kind(bool map) => map ? "map" : "ACL";

    private static CliReply Unknown(bool map) =>
        CliReply.Error(HaproxyTexts.UnknownList(Kind(map)));

    /// <summary>Reads an optional <c>@VERSION</c> argument. Returns null if there is none.</summary>
    private static uint? Version(string[] words, ref int at, out bool wrong)
    {
        wrong = false;
        if (at >= words.Length || !words[at].StartsWith('@'))
        {
            return null;
        }

        wrong = !uint.TryParse(words[at++].AsSpan(1), NumberStyles.None, CultureInfo.InvariantCulture,
            out uint version);
        return version;
    }

    /// <summary>Parses an element id written as <c>#0x…</c>. Returns null if it is not a hexadecimal number.</summary>
    internal static long? Number(string word)
    {
        if (!long.TryParse(word.Replace("#0x", "", StringComparison.Ordinal), NumberStyles.AllowHexSpecifier,
            CultureInfo.InvariantCulture, out long id))
        {
            return null;
        }

        return id;
    }

    private static string Value(PatternSet set, PatternEntry entry) => (set.Output, entry.Value) switch
    {
        (MapOutput.None, _) or (_, null) => ", value=none",
        (MapOutput.Integer, { } v) => FormattableString.Invariant($", value=\"{v.Integer}\", type=\"sint\""),
        (MapOutput.Address, { } v) =>
            $", value=\"{new System.Net.IPAddress(v.Address)}\", type=\"{(v.Address.Length == 4 ? "ipv4" : "ipv6")}\"",
        (_, { } v) => $", value=\"{ByteText.Of(v.Text)}\", type=\"str\"",
    };
}
