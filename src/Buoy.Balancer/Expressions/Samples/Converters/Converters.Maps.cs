using Buoy.Balancer.Expressions.Patterns;

namespace Buoy.Balancer.Expressions.Samples.Converters;

/// <summary>
/// <c>map</c>, <c>map_METHOD</c> and <c>map_METHOD_OUTPUT</c> (manual 7.3.1), which look the sample up in a map file.
/// </summary>
internal static unsafe class MapConverters
{
    /// <summary>A map as one converter uses it.</summary>
    /// <param name="Otherwise">
    /// The default value for when nothing matches. If it is null, there is no sample then.
    /// </param>
    /// <param name="Replace">Whether the value refers to groups of the match, as in map_regm.</param>
    private sealed record Map(PatternSet Set, MapValue? Otherwise, bool Replace);

    public static IEnumerable<ConverterEntry> Entries()
    {
        MatchMethod[] methods =
        [
            MatchMethod.Str, MatchMethod.Beg, MatchMethod.Sub, MatchMethod.Dir, MatchMethod.Dom, MatchMethod.End,
            MatchMethod.Reg, MatchMethod.Int, MatchMethod.Ip,
        ];
        yield return Entry("map", MatchMethod.Str, MapOutput.Text);
        yield return Entry("map_regm", MatchMethod.Regm, MapOutput.Text);
        foreach (var m in methods)
        {
            yield return Entry($"map_{m.Text()}", m, MapOutput.Text);
            yield return Entry($"map_{m.Text()}_int", m, MapOutput.Integer);
            yield return Entry($"map_{m.Text()}_ip", m, MapOutput.Address);
            yield return new($"map_{m.Text()}_key", "string", m.Input(), SampleType.Str, Key,
                (arguments, context) => Check(arguments, context, m, MapOutput.Text));
        }
    }

    private static ConverterEntry Entry(string name, MatchMethod method, MapOutput output) => new(
        name, output == MapOutput.Integer ? "string[,integer]" : "string[,string]", method.Input(), output switch
        {
            MapOutput.Integer => SampleType.Sint,
            MapOutput.Address => SampleType.Address,
            _ => SampleType.Str,
        },
        Lookup, (arguments, context) => Check(arguments, context, method, output));

    private static string? Check(
        SampleArguments arguments, SampleContext context, MatchMethod method, MapOutput output)
    {
        string file = arguments[0]?.Text ?? "";
        if (context.Patterns.Open(file, values: true, context.Place, out string error) is not { } reference
            || reference.AddSet(method, ignoreCase: false, output, resolve: false, out error) is not { } set)
        {
            return error;
        }

        reference.AddUser(map: true, "map", context.Place);
        MapValue? otherwise = null;
        if (arguments[1] is { } given)
        {
            otherwise = MapValue.Read(given.Text, output);
            if (otherwise is null)
            {
                return $"map: cannot parse default ip <{given.Text}>";
            }
        }

        arguments.Data = new Map(set, otherwise, method == MatchMethod.Regm);
        return null;
    }

    private static bool Key(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        ((Map)arguments.Data!).Set.Find(sample) is { } entry && sample.SetCopy(scope, entry.Element.Key);

    private static bool Lookup(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        var map = (Map)arguments.Data!;
        var entry = map.Set.Find(sample);
        var value = entry is null ? map.Otherwise : entry.Value;
        if (value is null)
        {
            // An entry added by add-acl has no value, and yields 1.
            sample.SetInteger(1);
            return entry is not null;
        }

        switch (map.Set.Output)
        {
            case MapOutput.Integer:
                sample.SetInteger(value.Integer);
                return true;
            case MapOutput.Address:
                sample.SetAddress(value.Address);
                return true;
            default:
                if (map.Replace && entry is not null)
                {
                    return Replaced(scope, entry, value, ref sample);
                }

                return sample.SetCopy(scope, value.Text);
        }
    }

    private static bool Replaced(SampleScope scope, PatternEntry entry, MapValue value, ref Sample sample)
    {
        Span<ByteGroup> groups = stackalloc ByteGroup[ByteRegex.MaxGroups];
        int count = entry.Regex!.Match(sample.Bytes, 0, groups);
        if (count == 0 || !Substitution.IsValid(value.Text))
        {
            return false;
        }

        var draft = new ScratchText(scope);
        return draft.Keep(Substitution.Write(value.Text, sample.Bytes, groups[..count], draft.Space), ref sample);
    }
}
