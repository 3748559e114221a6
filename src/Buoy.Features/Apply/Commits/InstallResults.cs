namespace Buoy.Features.Apply.Commits;

/// <summary>Sorts what the online nodes have made of an apply into errors and warnings. Pure.</summary>
internal sealed class InstallResults(ApplyRun run, IReadOnlyList<NodeResult> nodes)
{
    /// <summary>A line for each node that does not run the files.</summary>
    public IReadOnlyList<string> Errors { get; } =
        [.. from node in nodes let error = ErrorOf(run, node) where error is not null select $"{node.Name}: {error}"];

    public IReadOnlyList<string> Warnings { get; } = [.. nodes.SelectMany(WarningsOf)];

    /// <summary>For waiting balancers whose failure is no reason to go back.</summary>
    public IEnumerable<string> StandbyWarnings =>
        from node in nodes
        where node.Result?.StandbyError is not null
        select $"the waiting balancer on {node.Name} cannot load the files: {node.Result!.StandbyError}";

    private static IEnumerable<string> WarningsOf(NodeResult node)
    {
        if (node.Result?.Kept is { } kept)
        {
            yield return $"{node.Name} {kept}";
        }

        if (node.Result?.DiskNote is { } note)
        {
            yield return $"{node.Name} {note}";
        }
    }

    private static string? ErrorOf(ApplyRun run, NodeResult node)
    {
        if (run.Lagging?.Contains(node.Name) == true)
        {
            return null;
        }

        if (node.Result is not { } result)
        {
            return "it does not respond";
        }

        bool isExcused = run.IsForced || run.Failure is not null || run.BrokenStandbys?.Contains(node.Name) == true;
        if (result.Error is not null || isExcused)
        {
            return result.Error;
        }

        return result.StandbyError;
    }
}
