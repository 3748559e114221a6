namespace Buoy.Features.Sites.Editing;

/// <summary>The files leave more than one reasonable edit, or none that is safe. The operator must choose.</summary>
internal sealed class AmbiguousEditException(string why) : Exception(why)
{
    /// <summary>What to do by hand, as a text that follows "By hand,".</summary>
    public string Advice { get; init; } = "";

    public IReadOnlyList<string> Lines { get; init; } = [];

    /// <summary>Runs an edit, and gives its refusal the lines that the operator needs.</summary>
    public static void Advising(string advice, IEnumerable<string> lines, Action edit)
    {
        try
        {
            edit();
        }
        catch (AmbiguousEditException e) when (e.Advice == "")
        {
            throw new AmbiguousEditException(e.Message) { Advice = advice, Lines = [.. lines] };
        }
    }
}
