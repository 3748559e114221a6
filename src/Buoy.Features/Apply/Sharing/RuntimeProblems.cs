using Buoy.Control;
using Buoy.Replication;

namespace Buoy.Features.Apply.Sharing;

/// <summary>
/// Describes the differences in the balancers' runtime state that repairs did not remove, in one line for each node.
/// </summary>
internal static class RuntimeProblems
{
    private const int MaxNamed = 3;

    public static IEnumerable<SharingProblem> Of(string resource, BalancerRoster roster, Func<uint, string> nameOf)
    {
        if (roster.Coordinator is not { } reference)
        {
            return [];
        }

        return from parts in roster.Lasting
            let named = string.Join(", ", parts.Order(StringComparer.Ordinal).Take(MaxNamed))
            let more = parts.Count() > MaxNamed ? $" and {parts.Count() - MaxNamed} more" : ""
            select new SharingProblem(resource, nameOf(parts.Key), "runtime",
                $"differs from {nameOf(reference)} at run time: {named}{more}");
    }
}
