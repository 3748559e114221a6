using Buoy.Control;
using Buoy.Features.Apply.Commits;
using Buoy.Replication;

namespace Buoy.Features.Apply;

/// <summary>
/// Shows the commits that have lost in a merge beside the conflicts of the CIB, with the same commands.
/// </summary>
internal sealed class FileConflicts(
    ApplyServices services, Func<IEnumerable<(string Name, ApplyFacts Facts)>> resources)
{
    public IEnumerable<ConflictReport> Reports =>
        from conflict in All
        let first = conflict.Conflict.Lost[0]
        select new ConflictReport(conflict.Conflict.Id(), Subject(conflict.Name, conflict.Conflict), first.Digest == "",
            services.NameOf(first.Node), first.User ?? "root", Journal.TimeOf(first.Commit).ToUnixTimeSeconds());

    private IEnumerable<(string Name, FileConflict Conflict)> All =>
        resources().SelectMany(static r => r.Facts.Conflicts, static (r, conflict) => (r.Name, conflict));

    /// <summary>Returns null if the controller must respond, because the request also concerns the CIB.</summary>
    public ControlResponse? Serve(ControlRequest request)
    {
        string id = request.Arguments.GetValueOrDefault("id", "");
        var found = All.Where(conflict => id == "all" || conflict.Conflict.Id() == id).ToList();
        if (request.Command == ControlCommand.DismissConflict)
        {
            found.ForEach(conflict => services.LogOf(conflict.Name).Dismiss([conflict.Conflict.Id()]));
        }

        if (id == "all" || found is not [var (name, only), ..])
        {
            return null;
        }

        return new(ControlStatus.Ok, request.Command == ControlCommand.ShowConflict ? Describe(name, only) : "");
    }

    private Revision? RevisionOf(string name, FileConflict conflict) =>
        services.LogOf(name).Revisions.All.FirstOrDefault(revision => revision.Id == conflict.Commit);

    private string Subject(string name, FileConflict conflict)
    {
        string files = ApplyTexts.Name([.. conflict.Lost.Select(static mark => mark.Path)]);
        return RevisionOf(name, conflict) is { } revision ? $"{files} (revision {revision.Number} of {name})" : files;
    }

    private string Describe(string name, FileConflict conflict) =>
        string.Concat(conflict.Lost.Select(static mark => $"{mark.Path}\n"))
        + (RevisionOf(name, conflict) is { } lost ? $"To see the files: buoy diff --revision {lost.Number}\n" : "");
}
