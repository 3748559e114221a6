using System.Xml;
using Buoy.Cib.Schema;

namespace Buoy.Cib;

/// <summary>The rules of structure that every CIB must keep, and older ones brought up to date.</summary>
public sealed partial class CibDocument
{
    /// <summary>
    /// What is wrong with the configuration, one line each with element, id and rule; empty when nothing is, or when
    /// <c>validate-with="none"</c> asks for no check.
    /// </summary>
    public IReadOnlyList<string> Validate() => [.. Problems().Select(p => p.ToString())];

    /// <summary>As <see cref="Validate"/>, in parts.</summary>
    public IReadOnlyList<CibProblem> Problems()
    {
        string? schema = (string?)Root.Attribute("validate-with");
        if (schema == "none")
        {
            return [];
        }

        // A CIB made by hand may lack what the cluster itself adds to the outermost element.
        if (Root.Element("configuration") is not { } configuration)
        {
            return [new CibProblem("cib", null, "element configuration is missing inside", 0)];
        }

        return CibSchema.Validate(configuration, CibSchema.VersionOf(schema) is { Major: < 3 });
    }

    /// <summary>Brings a CIB of an older schema to the newest one. False where it is that already.</summary>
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
