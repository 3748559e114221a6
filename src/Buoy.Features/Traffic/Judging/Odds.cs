using Buoy.Metrics.Traffic;

namespace Buoy.Features.Traffic.Judging;

/// <summary>So many of <paramref name="Total"/> requests have ended badly.</summary>
internal readonly record struct Tally(double Bad, double Total)
{
    public double Share => Total > 0 ? Bad / Total : 0;

    public static Tally Of(IEnumerable<ClientResult> results, OutcomeKind kind) => results.Aggregate(
        default(Tally), (sum, result) => sum + new Tally(result.Kind == kind ? result.Count : 0, result.Count));

    public static Tally operator +(Tally a, Tally b) => new(a.Bad + b.Bad, a.Total + b.Total);

    public static Tally operator -(Tally a, Tally b) => new(a.Bad - b.Bad, a.Total - b.Total);

    /// <summary>Whether the share is so many times the other one, or higher by half of all requests.</summary>
    public bool IsFarAbove(Tally usual, double factor) => Share >= Math.Min(factor * usual.Share, usual.Share + 0.5);
}

/// <summary>Tells a change from bad luck.</summary>
internal static class Odds
{
    /// <summary>Larger samples are scaled down. They leave no doubt anyway.</summary>
    private const double MaxBad = 1000;

    /// <summary>
    /// Returns the chance that so many of the bad requests of both samples fall into the first one, if both have the
    /// same rate. This is the conditional binomial test, which errs on the side of chance.
    /// </summary>
    public static double OfChance(Tally now, Tally usual)
    {
        if (now.Bad < 1 || usual.Total <= 0)
        {
            return 1;
        }

        double scale = Math.Min(1, MaxBad / now.Bad);
        long bad = (long)(now.Bad * scale);
        long all = bad + (long)Math.Ceiling(usual.Bad * scale);
        double p = now.Total / (now.Total + usual.Total);
        if (bad <= all * p)
        {
            return 1;
        }

        double logOfTerm = (bad * Math.Log(p)) + ((all - bad) * Math.Log(1 - p));
        for (long i = 0; i < bad; i++)
        {
            logOfTerm += Math.Log((double)(all - i) / (i + 1));
        }

        double sum = 0;
        double term = Math.Exp(logOfTerm);
        for (long k = bad; k <= all && term > sum * 1e-6; k++)
        {
            sum += term;
            term *= (all - k) / (k + 1.0) * p / (1 - p);
        }

        return sum;
    }
}
