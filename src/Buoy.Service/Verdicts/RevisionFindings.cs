using Buoy.Cib;
using Buoy.Control;
using static Buoy.Service.Verdicts.Finding;

namespace Buoy.Service.Verdicts;

/// <summary>What the revisions of the balancer's files add to the status.</summary>
internal sealed class RevisionFindings(ClusterOverview o)
{
    private readonly IReadOnlyList<RevisionReport> _reports = o.Facts.Membership.Sharing?.Revisions ?? [];

    public IEnumerable<Finding> Problems => _reports.SelectMany(LostRenewals);

    /// <summary>
    /// If a failure began with a revision, its advice names that revision and the way back. Advice to apply files is
    /// replaced, because the newest files are the harmful ones. A pod gets its files from outside.
    /// </summary>
    public List<Finding> WithWayBack(List<Finding> found)
    {
        // Failures are not told apart by balancer, so of several changes the last one is named.
        var report = _reports.Where(static r => r.Suspicion is not null).MaxBy(static r => r.Suspicion!.Suspect.At);
        if (report?.Suspicion is not { } suspicion || !found.Exists(IsFailure))
        {
            return found;
        }

        var suspect = suspicion.Suspect;
        string command = CommandOf(report, suspicion);
        string advice = $"If the change was not intended: {command}. Clients or probes began to fail with revision "
            + $"{suspect.Number} ({suspect.Origin(o.Now.Offset)}).";
        return found.ConvertAll(finding => finding.Reason switch
        {
            Reason.FilesDiffer or Reason.NotReplicated or Reason.StandbyFails => finding with { Advice = advice },
            _ when IsFailure(finding) => finding with { Advice = $"{advice} {finding.Advice}".TrimEnd() },
            _ => finding,
        });
    }

    private string CommandOf(RevisionReport report, RevisionSuspicion suspicion)
    {
        if (o.Facts.IsPod)
        {
            return "restore the previous manifest and files on all nodes";
        }

        string option = suspicion.IsUndo ? "--undo" : $"--revision {suspicion.WayBack}";
        return _reports.Count > 1 ? $"buoy apply {option} {report.Resource}" : $"buoy apply {option}";
    }

    private static bool IsFailure(Finding finding) => !finding.IsIntended
        && finding.Reason is Reason.ProbeFails or Reason.ClientsFail or Reason.NoListener or Reason.BackendDown;

    private IEnumerable<Finding> LostRenewals(RevisionReport report)
    {
        var inUse = o.Balancers.Where(b => b.Balancer.Resource == report.Resource && o.ActiveNames.Contains(b.Node))
            .SelectMany(static b => b.Balancer.Certificates ?? []).Where(static c => c.Part is null).ToList();
        return from lost in report.LostRenewals
               where inUse.Exists(c => c.File == lost.File) && !inUse.Exists(c => IsAsLate(c, lost))
               select Warning(Reason.RenewalFails, $"The renewal of {lost.File} is not in effect",
                   "An apply that went back had a certificate that lasts until "
                       + $"{CibTime.FromUnix(lost.NotAfter):yyyy-MM-dd HH:mm} UTC, and an earlier one is served.",
                   "Correct the rest of that change, on the node where it was made. Then: buoy apply");
    }

    private static bool IsAsLate(CertificateDiagnostics certificate, CertificateRenewal lost) =>
        certificate.File == lost.File && certificate.NotAfter >= lost.NotAfter;
}
