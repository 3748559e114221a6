using System.Xml.Linq;

namespace Buoy.Cib;

/// <summary>Limits on depth. Readers of a CIB recurse, and no process survives an overflow of its stack.</summary>
public static class CibNesting
{
    public const int MaxLevels = 100;

    public static string TooDeepText => $"elements are nested more than {MaxLevels} levels deep";

    /// <summary>
    /// Returns a message about the first element that is nested too deeply, or null if there is none.
    /// </summary>
    public static string? TooDeep(XElement root)
    {
        if (root.Descendants().FirstOrDefault(static e => e.Ancestors().Skip(MaxLevels).Any()) is { } deep)
        {
            return $"{PlaceOf(deep)}: {TooDeepText}";
        }

        return null;
    }

    /// <summary>Returns a message for each rule whose references form a cycle or too long a chain.</summary>
    public static IEnumerable<string> RuleProblems(XElement cib)
    {
        var rules = cib.Descendants("rule").Where(static r => r.Attribute("id") is not null).ToList();
        var byId = rules.ToLookup(static r => r.Id);
        var inner = rules.ToDictionary(static r => r, r => r.Elements("rule")
            .SelectMany(e => e.IdRef is { } id ? byId[id] : [e]).ToList());

        // Each round removes the rules that contain no remaining one.
        var left = rules.ToHashSet();
        for (int level = 0; level < MaxLevels; level++)
        {
            left.ExceptWith([.. left.Where(r => !inner[r].Exists(left.Contains))]);
        }

        return rules.Where(left.Contains).Select(static r =>
            $"{PlaceOf(r)}: its id-refs lead in a circle, or through more than {MaxLevels} rules");
    }

    /// <summary>Describes the nearest enclosing element that has an id, for messages.</summary>
    public static string PlaceOf(XElement e)
    {
        if (e.AncestorsAndSelf().Attributes("id").FirstOrDefault() is { } id)
        {
            return $"{id.Parent!.Name} '{id.Value}'";
        }

        return "cib";
    }
}
