using System.Globalization;

namespace Buoy.Control;

/// <summary>The values of <see cref="Revision.How"/>. They are stored and printed, so none is ever renamed.</summary>
public static class RevisionCause
{
    public const string Apply = "apply", Undo = "undo", Return = "revision", Rollback = "rollback";
    public const string Reload = "reload", Restart = "restart", Failover = "failover";

    /// <summary>A job has made the same change in a file and through the runtime API.</summary>
    public const string Runtime = "runtime";

    public const string Merge = "merge";
}

/// <summary>Stored as numbers. Where two nodes disagree about a revision, the higher value counts.</summary>
public enum ProbeVerdict
{
    Untested,
    Failed,
    Passed,
}

/// <summary>A set of a balancer's files that has served clients.</summary>
/// <param name="Id">A stamp of the cluster's journal. It orders the revisions, and never changes.</param>
/// <param name="Node">Where it was committed. Empty if that is not known.</param>
/// <param name="How">One of <see cref="RevisionCause"/>.</param>
/// <param name="Content">A digest of the files' paths and contents.</param>
public sealed record Revision(long Id, DateTimeOffset At, string Node, string How, string Content)
{
    /// <summary>It can rise when partitions merge that have both used it.</summary>
    public int Number { get; init; }

    public string? User { get; init; }

    /// <summary>Names the files in the nodes' stores. Null if they could not be kept.</summary>
    public string? Version { get; init; }

    /// <summary>A digest of the files' modes and owners.</summary>
    public string? Permissions { get; init; }

    /// <summary>False for what an earlier release has recorded, until a commit has taken it over.</summary>
    public bool IsCommitted { get; init; }

    /// <summary>It came unasked, and has changed only lists, certificates and the like. An undo keeps it.</summary>
    public bool IsData { get; init; }

    /// <summary>The first few files that differ from the revision before. Null if that is not known.</summary>
    public IReadOnlyList<string>? Changed { get; init; }

    public int ChangedCount { get; init; }

    /// <summary>The size of the files that differ, which is what this revision adds to a store.</summary>
    public long Bytes { get; init; }

    public ProbeVerdict Probes { get; init; }

    /// <summary>It has passed its probes, or has served for a while without a sign of failure.</summary>
    public bool IsGood { get; init; }

    /// <summary>Clients or probes began to fail with it, or went on failing.</summary>
    public bool WasSuspect { get; init; }

    /// <summary>The apply that loaded it went back by itself.</summary>
    public bool WentBack { get; init; }

    /// <summary>Null unless no node served for a while before it had proved good.</summary>
    public DateTimeOffset? FirstServed { get; init; }

    public DateTimeOffset ServesSince() => FirstServed ?? At;

    /// <summary>For instance "reload on lb1 at 2026-03-02 03:12:40".</summary>
    public string Origin(TimeSpan offset)
    {
        string by = User is null ? "" : $" by {User}";
        string on = Node == "" ? "" : $" on {Node}";
        return string.Create(
            CultureInfo.InvariantCulture, $"{How}{by}{on} at {At.ToOffset(offset):yyyy-MM-dd HH:mm:ss}");
    }

    /// <summary>Names the changed files for people.</summary>
    public string DescribeChanges()
    {
        if (Version is null)
        {
            return "(its files were not kept)";
        }

        if (Changed is null)
        {
            return "unknown";
        }

        if (ChangedCount == 0)
        {
            return "modes or owners";
        }

        string more = ChangedCount > Changed.Count ? $" and {ChangedCount - Changed.Count} more" : "";
        return string.Join(", ", Changed) + more;
    }
}

/// <summary>The revisions of one balancer, the oldest first, and what the status must say of them.</summary>
public sealed record RevisionReport(string Resource, IReadOnlyList<Revision> Revisions)
{
    /// <summary>Null unless clients or probes fail, and began to do so with a revision.</summary>
    public RevisionSuspicion? Suspicion { get; init; }

    /// <summary>The status warns of each for as long as an earlier certificate is served in its place.</summary>
    public IReadOnlyList<CertificateRenewal> LostRenewals { get; init; } = [];

    /// <summary>The recent commits that were refused with nobody watching, or for their harm.</summary>
    public IReadOnlyList<RefusalReport>? Refusals { get; init; }
}

/// <param name="WayBack">The number of the revision that served before the failure.</param>
public sealed record RevisionSuspicion(Revision Suspect, int WayBack)
{
    /// <summary>A plain undo leads there too.</summary>
    public bool IsUndo { get; init; }
}

/// <param name="How">One of <see cref="RevisionCause"/>.</param>
/// <param name="Reason">It quotes nothing of the files.</param>
/// <param name="WasLoaded">The commit has gone back, and so has a revision.</param>
public sealed record RefusalReport(DateTimeOffset At, string How, string Reason, bool WasLoaded);

/// <summary>A certificate of an apply that would have replaced one in use.</summary>
/// <param name="File">The file of the certificate in use.</param>
/// <param name="NotAfter">The end of the new certificate, in seconds since 1970.</param>
public sealed record CertificateRenewal(string File, long NotAfter);
