using System.Globalization;

namespace Buoy.Features.Sites.Editing;

/// <summary>A server's part of its backend's clients, and the weights that give it. It does no I/O.</summary>
/// <param name="Percent">Null for as much as most of the other servers get.</param>
internal sealed record ServerShare(double? Percent)
{
    private const int MaxWeight = 256;

    public static ServerShare Even { get; } = new(Percent: null);

    /// <summary>Throws <see cref="FormatException"/> with a message for the user.</summary>
    public static ServerShare Parse(string typed)
    {
        if (typed == "even")
        {
            return Even;
        }

        const NumberStyles Style = NumberStyles.AllowDecimalPoint;
        if (typed is [.. var number, '%'] && double.TryParse(number, Style, CultureInfo.InvariantCulture, out double p)
            && p is >= 0 and < 100)
        {
            return new(p);
        }

        throw new FormatException($"the share is '{typed}', expected one from 0% to below 100%, such as 5%, or 'even'");
    }

    /// <summary>
    /// Returns the server's weight and the others'. Those keep their proportions, and their values if that is exact
    /// enough. Throws <see cref="FormatException"/> if no weights give the share.
    /// </summary>
    public (int Own, int[] Others) Weights(int[] others)
    {
        int[] serving = [.. others.Where(static weight => weight > 0)];
        if (Percent is not { } percent)
        {
            var usual = serving.CountBy(static weight => weight).OrderBy(static same => (same.Value, same.Key));
            return (usual.Select(static same => same.Key).LastOrDefault(1), others);
        }

        if (serving.Length == 0)
        {
            throw new FormatException("the backend has no other server with a weight, so this one gets all clients");
        }

        if (percent == 0)
        {
            return (0, others);
        }

        int unit = serving.Aggregate(static (a, b) => (int)System.Numerics.BigInteger.GreatestCommonDivisor(a, b));
        var candidates = (from factor in Enumerable.Range(1, MaxWeight / (serving.Max() / unit)).Prepend(unit)
                          let scaled = Array.ConvertAll(others, weight => weight / unit * factor)
                          let own = (int)Math.Clamp(Math.Round(scaled.Sum() * percent / (100 - percent)), 1, MaxWeight)
                          select (Own: own, Others: scaled, Got: 100.0 * own / (own + scaled.Sum()))).ToList();
        double tolerance = Math.Min(0.5, Math.Min(percent, 100 - percent) / 20);
        if (candidates.Find(c => Math.Abs(c.Got - percent) <= tolerance) is { Others: not null } found)
        {
            return (found.Own, found.Others);
        }

        double nearest = candidates.MinBy(c => Math.Abs(c.Got - percent)).Got;
        throw new FormatException(FormattableString.Invariant(
            $"weights end at {MaxWeight}, so the nearest possible share is {nearest:0.##}%"));
    }
}
