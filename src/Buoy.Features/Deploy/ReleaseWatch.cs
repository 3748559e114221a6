using Buoy.Features.Daily;

namespace Buoy.Features.Deploy;

/// <summary>
/// Compares what the clients of a new release get with what those of the backend's other servers get. It does no I/O.
/// </summary>
/// <param name="server">BACKEND/SERVER.</param>
internal sealed class ReleaseWatch(string server)
{
    /// <summary>It is so small because the counts are judged after each look.</summary>
    private const double MaxChance = 1e-4;

    /// <summary>Any healthy server may fail this share of its requests.</summary>
    private const double UsualShare = 0.01;

    private readonly Dictionary<string, ListedServer> _last = [];

    public ServerCounts Own { get; private set; }

    public ServerCounts Others { get; private set; }

    /// <param name="lines">The servers of the backend.</param>
    /// <param name="isBack">Whether the new release serves. Before that only the others count.</param>
    public void Look(IEnumerable<ListedServer> lines, bool isBack)
    {
        foreach (var line in lines)
        {
            var added = Added(_last.GetValueOrDefault(line.Name), line);
            _last[line.Name] = line;
            if (line.Name != server)
            {
                Others += added;
            }
            else if (isBack)
            {
                Own += added;
            }
        }
    }

    /// <param name="isOver">No more clients will be counted, so a few must do.</param>
    public bool FailsMore(bool isOver) => IsUnlikely(Own.Failed, Others.Failed) || (isOver && MostlyFails());

    /// <summary>
    /// Whether it responds with 4xx far more often, as a release that has lost its pages does. A scanner causes those
    /// too, so it takes half of the requests.
    /// </summary>
    public bool RefusesMore() => 2 * Own.Refused >= Own.Requests && IsUnlikely(Own.Refused, Others.Refused);

    /// <summary>Another node's counters, and those after a reload, begin anew.</summary>
    private static ServerCounts Added(ListedServer? before, ListedServer now)
    {
        if (before is null || before.Node != now.Node)
        {
            return default;
        }

        var added = now.Counts - before.Counts;
        return added is { Requests: >= 0, Failed: >= 0, Refused: >= 0 } ? added : default;
    }

    private bool MostlyFails() =>
        Own.Failed >= 2 && 2 * Own.Failed >= Own.Requests && 4 * Others.Failed <= Others.Requests;

    /// <summary>Whether chance hardly explains so many bad results, neither beside the others' nor as such.</summary>
    private bool IsUnlikely(long bad, long othersBad)
    {
        double own = Math.Max(bad, Own.Requests), others = Math.Max(othersBad, Others.Requests);
        double common = (bad + othersBad) / Math.Max(1, own + others);
        if (bad <= own * Math.Max(UsualShare, common))
        {
            return false;
        }

        double besideOthers = Surprise(bad, own, common) + Surprise(othersBad, others, common);
        return Math.Exp(-Math.Min(besideOthers, Surprise(bad, own, UsualShare))) < MaxChance;
    }

    /// <summary>The logarithm of how much likelier the counts are with their own share than with this one.</summary>
    private static double Surprise(double bad, double total, double share)
    {
        static double Term(double count, double expected) => count > 0 ? count * Math.Log(count / expected) : 0;
        return Term(bad, total * share) + Term(total - bad, total * (1 - share));
    }
}
