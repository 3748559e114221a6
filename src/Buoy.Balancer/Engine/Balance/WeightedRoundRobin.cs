namespace Buoy.Balancer.Engine.Balance;

/// <summary>
/// The two orders in which HAProxy cycles through servers of different weights. They are computed when weights change,
/// so that a pick is a single step.
/// </summary>
internal static class WeightedRoundRobin
{
    /// <summary>The length of the longest cycle. Weights that add up to more are scaled down.</summary>
    private const int MaxCycle = 65536;

    /// <summary>
    /// Returns the order for static-rr and map-based hashing. Every step credits each server with its weight. The first
    /// server whose credit reaches the sum of all weights is chosen, or else the first whose credit is not negative.
    /// The chosen server pays that sum.
    /// </summary>
    public static int[] Map(IReadOnlyList<Candidate> servers)
    {
        var weights = Weights(servers, out int sum);
        int[][] groups = [.. Enumerable.Range(0, weights.Length).GroupBy(k => weights[k]).Select(g => g.ToArray())];
        var paid = new long[weights.Length];
        var turn = new int[sum];
        for (int i = 0; i < sum; i++)
        {
            int payer = FirstWith(sum, i + 1);
            if (payer == int.MaxValue)
            {
                payer = FirstWith(0, i + 1);
            }

            paid[payer] += sum;
            turn[i] = servers[payer].Server;
        }

        return turn;

        // Among servers of equal weight, an earlier one never has more credit than a later one, so a binary search
        // works in each group.
        int FirstWith(int min, long steps)
        {
            int first = int.MaxValue;
            foreach (int[] group in groups)
            {
                long max = (steps * weights[group[0]]) - min;
                int low = paid[group[^1]] > max ? group.Length : 0, high = group.Length;
                while (low < high)
                {
                    int middle = (low + high) / 2;
                    if (paid[group[middle]] > max)
                    {
                        low = middle + 1;
                    }
                    else
                    {
                        high = middle;
                    }
                }

                if (low < group.Length)
                {
                    first = Math.Min(first, group[low]);
                }
            }

            return first;
        }
    }

    /// <summary>
    /// Returns the order for roundrobin. Servers enter the cycle heaviest first, at each step at which no server that
    /// has already entered is due. A server is due again after the cycle's length divided by its weight (in whole
    /// steps, and the remainder is carried over). Among due servers the earliest goes first, then the one with the
    /// smallest remainder minus weight, then the one that has waited longest. The order repeats from the second cycle
    /// on.
    /// </summary>
    /// <param name="loop">
    /// The index at which the order continues after its end. The first cycle may differ from all later ones.
    /// </param>
    public static int[] Dynamic(IReadOnlyList<Candidate> servers, out int loop)
    {
        var weights = Weights(servers, out int sum);
        int n = weights.Length;
        int[] entering = [.. Enumerable.Range(0, n).OrderByDescending(i => weights[i])];
        var queue = new PriorityQueue<int, (int Due, int Left, int Since)>();
        var due = new int[n];
        var rest = new int[n];
        var turn = new int[2 * sum];
        int entered = 0;
        for (int at = 0; at < turn.Length; at++)
        {
            int next;
            if (entered < n && !(queue.TryPeek(out _, out var first) && first.Due <= at))
            {
                next = entering[entered++];
                due[next] = at;
            }
            else
            {
                next = queue.Dequeue();
            }

            turn[at] = servers[next].Server;
            due[next] += sum / weights[next];
            rest[next] += sum % weights[next];
            if (rest[next] >= weights[next])
            {
                rest[next] -= weights[next];
                due[next]++;
            }

            queue.Enqueue(next, (due[next], rest[next] - weights[next], at));
        }

        bool same = turn.AsSpan(0, sum).SequenceEqual(turn.AsSpan(sum));
        loop = same ? 0 : sum;
        return same ? turn[..sum] : turn;
    }

    private static int[] Weights(IReadOnlyList<Candidate> servers, out int sum)
    {
        long total = servers.Sum(s => (long)s.Weight);
        int divisor = 1;
        long scale = 1;
        if (total > MaxCycle / 4)
        {
            divisor = servers.Aggregate(0, (a, s) => Gcd(a, s.Weight));
            scale = ((total / divisor) + MaxCycle - 1) / MaxCycle;
        }

        int[] weights = [.. servers.Select(s => (int)Math.Max(1, s.Weight / divisor / scale))];
        sum = weights.Sum();
        return weights;
    }

    private static int Gcd(int a, int b) => b == 0 ? a : Gcd(b, a % b);
}
