using System.CommandLine;

namespace Buoy;

/// <summary>Options of one of buoy's own words: its help says how it was called.</summary>
internal static class BuoyWord
{
    /// <summary>Reads what stands behind <c>buoy WORD</c>.</summary>
    public static ParseResult Parse(Command word, IReadOnlyList<string> args) =>
        new RootCommand { word }.Parse([word.Name, .. args]);
}
