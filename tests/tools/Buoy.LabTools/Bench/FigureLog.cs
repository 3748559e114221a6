using System.Globalization;

namespace Buoy.Integration.Tests.Bench;

/// <summary>Reports a cell of a table in docs/dev/figures.md to the lab's figures.py, if that has started us.</summary>
internal static class FigureLog
{
    public static void Record(string table, string row, string column, IEnumerable<double> rounds)
    {
        if (Environment.GetEnvironmentVariable("BUOY_FIGURES") is { Length: > 0 } path)
        {
            var values = rounds.Select(static value => value.ToString(CultureInfo.InvariantCulture));
            File.AppendAllLines(path, [string.Join('\t', [table, row, column, .. values])]);
        }
    }

    /// <summary>Round by round, since both sides of one round met the same state of the machine.</summary>
    public static IEnumerable<double> Ratios<T>(List<T> ours, List<T> theirs, Func<T, double> of) =>
        ours.Zip(theirs, (a, b) => of(a) / of(b));
}
