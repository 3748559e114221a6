namespace Buoy.Features.Apply.Commits;

/// <summary>
/// Joins two commits of which neither knows the other. Changes of different files are both kept. Of two changes of one
/// file, that with quorum wins, and then the later one. The other becomes a conflict. It is pure.
/// </summary>
internal sealed class CommitMerge
{
    private readonly List<FileMark> _won = [], _lost = [];

    public CommitMerge(Commit head, Commit rival)
    {
        Rival = rival;
        var sides = new[] { head, rival }.OrderBy(static side => side.History.Root)
            .ThenByDescending(side => News(side, side == head ? rival : head).Any(static mark => mark.HadQuorum))
            .ThenByDescending(static side => side.Id).ToList();
        Primary = sides[0];
        Secondary = sides[1];
        var ours = News(Primary, Secondary).ToDictionary(static mark => mark.Path);
        foreach (var theirs in News(Secondary, Primary))
        {
            var other = ours.GetValueOrDefault(theirs.Path);
            bool wins = other is null
                || (theirs.HadQuorum, theirs.Commit).CompareTo((other.HadQuorum, other.Commit)) > 0;
            if (wins)
            {
                _won.Add(theirs);
            }

            if (other is not null && other.Digest != theirs.Digest)
            {
                _lost.Add(wins ? other : theirs);
            }
        }
    }

    public Commit Rival { get; }

    /// <summary>The side whose files the merge begins with.</summary>
    public Commit Primary { get; }

    public Commit Secondary { get; }

    public FileRecipe Recipe =>
        new(Primary.Version, Secondary.Version) { Paths = _won.ConvertAll(static mark => mark.Path) };

    /// <summary>That of the merged files, apart from what it has seen.</summary>
    public CommitHistory History
    {
        get
        {
            var marks = _won.Concat(Primary.History.InEffect()).DistinctBy(static mark => mark.Path).ToList();
            var takenBack = Primary.History.Marks.Concat(Secondary.History.Marks)
                .Where(mark => mark.IsTakenBack && !marks.Contains(mark with { IsTakenBack = false }));
            return Primary.History with
            {
                Marks = [.. marks, .. takenBack.Distinct()],
                WholeAt = Math.Max(Primary.History.WholeAt, Secondary.History.WholeAt),
                Conflicts = [.. Conflicts, .. FileConflict.Of(_lost)],
            };
        }
    }

    private IEnumerable<FileConflict> Conflicts =>
        Primary.History.Conflicts.Concat(Secondary.History.Conflicts).DistinctBy(static conflict => conflict.Commit);

    /// <summary>Returns a commit with changes that the head lacks, or null.</summary>
    public static Commit? RivalIn(IReadOnlyList<Commit> commits) =>
        Commit.HeadOf(commits) is { } head ? RivalsOf(head, commits).FirstOrDefault() : null;

    public static IEnumerable<Commit> RivalsOf(Commit head, IEnumerable<Commit> commits) =>
        commits.Where(other => IsRival(head, other)).OrderByDescending(static other => other.Id);

    /// <summary>Returns the history for the case that the merged files fail, and only one side is kept.</summary>
    public CommitHistory KeepingOnly(CommitHistory kept)
    {
        var inEffect = kept.InEffect().Select(static mark => (mark.Path, mark.Digest)).ToHashSet();
        var lost = News(Primary, Secondary).Concat(News(Secondary, Primary))
            .Where(mark => !inEffect.Contains((mark.Path, mark.Digest)));
        return kept with { Conflicts = [.. Conflicts, .. FileConflict.Of(lost)] };
    }

    private static bool IsRival(Commit head, Commit other)
    {
        if (other.IsFirst() || head.History.Includes(other.Node, other.Id))
        {
            return false;
        }

        if (other.History.Root != head.History.Root)
        {
            return true;
        }

        var inEffect = head.History.InEffect().Select(static mark => (mark.Path, mark.Digest)).ToHashSet();
        bool hasOtherConflict = other.History.Conflicts.Any(conflict =>
            conflict.Lost.Any(mark => !head.History.Includes(mark.Node, mark.Commit)));
        return hasOtherConflict || News(other, head).Any(mark => !inEffect.Contains((mark.Path, mark.Digest)));
    }

    /// <summary>Returns the changes of one side that the other has never had, or has taken back.</summary>
    private static IEnumerable<FileMark> News(Commit side, Commit other)
    {
        var takenBack = other.History.Marks.Where(static mark => mark.IsTakenBack)
            .Select(static mark => mark.Commit).ToHashSet();
        return side.History.InEffect()
            .Where(mark => !other.History.Includes(mark.Node, mark.Commit) || takenBack.Contains(mark.Commit));
    }
}
