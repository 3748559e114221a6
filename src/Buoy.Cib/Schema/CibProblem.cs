namespace Buoy.Cib.Schema;

/// <summary>A rule that a CIB breaks.</summary>
/// <param name="Element">The element's name.</param>
/// <param name="Id">Its id, null where it has none.</param>
/// <param name="Rule">What is wrong and what was expected.</param>
/// <param name="Line">
/// The line on which the element begins in the parsed text, or 0 if it was not parsed from text.
/// </param>
public sealed record CibProblem(string Element, string? Id, string Rule, int Line)
{
    /// <summary>One line for a person: <c>line 12: primitive vip: attribute class is missing</c>.</summary>
    public override string ToString()
    {
        string linePrefix = Line > 0 ? $"line {Line}: " : "";
        string idSuffix = Id is null ? "" : " " + Id;
        return $"{linePrefix}{Element}{idSuffix}: {Rule}";
    }
}
