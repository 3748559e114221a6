using System.Xml;
using Buoy.Cib.Schema;

namespace Buoy.Cib;

/// <summary>Validates a CIB against the schema, and upgrades CIBs of older schemas.</summary>
public sealed partial class CibDocument
{
    /// <summary>
    /// Returns one line for each problem of the configuration, with element, id and rule. The list is empty if there
    /// are none, or if <c>validate-with="none"</c> turns the check off.
    /// </summary>
    public IReadOnlyList<string> Validate() => [.. Problems().Select(p => p.ToString())];

    /// <summary>Returns the problems of <see cref="Validate"/> as records.</summary>
    public IReadOnlyList<CibProblem> Problems()
    {
        string? schema = (string?)Root.Attribute("validate-with");
        if (schema == "none")
        {
            return [];
        }

        // Only the configuration is validated, because a hand-written CIB may omit the attributes that the cluster
        // itself adds to the cib element.
        if (Root.Element("configuration") is not { } configuration)
        {
            return [new CibProblem("cib", null, "element configuration is missing inside", 0)];
        }

        return CibSchema.Validate(configuration, CibSchema.VersionOf(schema) is { Major: < 3 });
    }

    /// <summary>Upgrades a CIB of an older schema to the newest one. Returns false if it needs no upgrade.</summary>
    public bool Upgrade()
    {
        string? schema = (string?)Root.Attribute("validate-with");
        if (schema == ValidateWith || CibSchema.VersionOf(schema) > CibSchema.Newest)
        {
            return false;
        }

        if (CibSchema.VersionOf(schema) is not { Major: >= 3 })
        {
            SchemaUpgrade.Renew(Root);
        }

        Root.SetAttributeValue("validate-with", ValidateWith);
        return true;
    }

    /// <summary>Whether a text is an XML id (NCName).</summary>
    public static bool IsId(string id) => id.Length > 0 && (char.IsLetter(id[0]) || id[0] == '_')
        && id.All(c => char.IsLetterOrDigit(c) || XmlConvert.IsNCNameChar(c));

    /// <summary>Whether a text is a score: a whole number, or INFINITY with a sign or without.</summary>
    public static bool IsScore(string score) =>
        score.TrimStart('+', '-') is "INFINITY" or "infinity" || long.TryParse(score, out _);
}
