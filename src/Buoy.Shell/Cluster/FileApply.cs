using System.Net;
using Buoy.Cib;
using Buoy.Control;
using static Buoy.Shell.Cluster.SharedFiles;

namespace Buoy.Shell.Cluster;

/// <summary>One run of <c>buoy apply</c>; pair.md, "Files", has its steps. Throws <see cref="CibException"/>.</summary>
public sealed class FileApply(ControlConnection daemon, TextWriter output, TextWriter errors)
{
    private const string Unchanged = "nothing was changed\n";
    private const string TlsAdvice = "; to go back: buoy apply --undo";
    private const int ClockToleranceSeconds = 5;

    private readonly SharedFiles _files = new(daemon, output);
    private bool _hasKeptCopy;

    public bool IsUndo { get; init; }

    /// <summary>Neither newer files, nor a waiting balancer or a probe that fails, stop it.</summary>
    public bool IsForced { get; init; }

    public bool IsDryRun { get; init; }

    public IApplyTrial? Validator { get; init; }

    public void Run(string? resource)
    {
        var (request, packed) = _files.Pack(IsUndo ? FileCommand.Previous : FileCommand.Pack,
            new(resource) { WithKeys = true, ExpectedAddresses = IsForced ? null : ExpectedAddresses() });
        request = request with { Times = IsForced ? null : packed.Times, IsDryRun = IsDryRun };
        var staged = Stage(request);
        output.Write($"The configuration is valid on {Names(staged)}.\n");
        if (IsDryRun)
        {
            output.Write("This was a dry run, so nothing was changed.\n");
            return;
        }

        // Files that all nodes run already are still recorded once, for a later undo and for offline nodes.
        bool isIdle = staged.TrueForAll(static r => r.IsCurrent);
        bool isRecorded = isIdle && packed.IsApplied && _files.Offline(request, staged) is [];
        var loaded = isRecorded ? staged : Load(request, staged, packed.IsApplied);
        output.Write(isIdle ? "Nothing differs, so nothing was written or reloaded.\n" : "");
        string connections = isIdle ? ReloadText.NoneEnded : ReloadText.Connections;
        output.Write($"{request.Resource} has the files on {Names(loaded)}; {connections}.\n");
        foreach (string node in _files.Offline(request, loaded))
        {
            output.Write($"{node} is offline and gets them when it returns.\n");
        }
    }

    /// <summary>
    /// Those that some resource may bring at a failover, and those that the active balancer has bound already. An old
    /// mistake must not block the renewal of a certificate.
    /// </summary>
    private List<string> ExpectedAddresses()
    {
        var ring = daemon.Membership();
        var cib = new LiveCibSource(daemon).Query();
        var view = new Service.StatusView(cib, DateTimeOffset.Now);
        var managed = from resource in new CibResources(cib.Root).Primitives
                      from parameter in resource.Parameters.SelectMany(static values => values)
                      from word in parameter.Value.Split(' ', '/')
                      where IPAddress.IsValid(word)
                      select $"{IPAddress.Parse(word)}";
        var bound = from node in ring.Evidence ?? []
                    from balancer in node.Balancers
                    where ResourceQueries.NodesOf(view, balancer.Resource).Contains(node.Node)
                    from bind in balancer.Binds ?? []
                    select bind.Address;
        return [.. managed.Except(ring.Members.SelectMany(static m => m.Addresses)).Union(bound)
            .Except([$"{IPAddress.Any}", $"{IPAddress.IPv6Any}"])];
    }

    private List<FileResponse> Stage(FileRequest request)
    {
        var began = DateTimeOffset.UtcNow;
        var staged = _files.Call(FileCommand.Stage, request);
        if (staged.Exists(static r => r.Error?.StartsWith(FileCommand.NoBalancer, StringComparison.Ordinal) == true))
        {
            // A node that has just joined learns of the balancer through its probe.
            daemon.Call(ControlCommand.WaitIdle, null, ("timeout", "60"));
            staged = _files.Call(FileCommand.Stage, request);
        }

        Warn(ClockWarnings(staged, began, DateTimeOffset.UtcNow));
        if (IsUndo && !IsForced)
        {
            RefuseOverAnEdit(new ServedFiles(staged));
        }

        staged.ForEach(r => output.Write(r.Difference));
        bool lacksAddress = staged.Exists(static r => r.Error?.Contains("Cannot assign requested address") == true);
        _ = Require(staged, (lacksAddress ? "if a failover brings that address, use --force\n" : "") + Unchanged);

        // After a dry run an undo would take the previous apply back, and after an undo it would repeat the mistake.
        Warn(staged.SelectMany(static r => r.Warnings ?? [])
            .Select(warning => IsUndo || IsDryRun ? warning.Replace(TlsAdvice, "") : warning));
        return staged;
    }

    private static IEnumerable<string> ClockWarnings(
        List<FileResponse> staged, DateTimeOffset began, DateTimeOffset ended) =>
        from r in staged
        where r.Time is not null
        let seconds = Math.Max((r.Time!.Value - ended).TotalSeconds, (began - r.Time!.Value).TotalSeconds)
        where seconds > ClockToleranceSeconds
        select $"the clock of {r.Node} differs from this node's by {seconds:0} s, so an older change can count as the "
            + "newer one. Synchronize the clocks";

    /// <summary>After a refused apply the operator means the edit, and not the good change before it.</summary>
    private static void RefuseOverAnEdit(ServedFiles served)
    {
        if (served.Edited is { } edited)
        {
            throw new CibException(ControlStatus.Error,
                $"{edited.Use!.Edited} on {edited.Node} has an edit that was never applied, and is not in effect\n"
                + (served.Intact is { } node ? $"to drop that edit, run this on {node}: buoy apply\n" : "")
                + "to take the last apply back as well: buoy apply --undo --force\n" + Unchanged.TrimEnd());
        }
    }

    private List<FileResponse> Load(FileRequest request, List<FileResponse> staged, bool isRepeated)
    {
        var (served, before) = (new ServedFiles(staged), _files.Call(FileCommand.Previous, request)[0]);
        var wayBack = request with
        {
            Version = served.Current ?? before.InEffect ?? served.Snapshot, Previous = before.Version ?? "",
        };
        bool isIdle = staged.TrueForAll(static r => r.IsCurrent);
        var trial = isIdle ? null : Validator;
        trial?.Before(request.Resource!);
        string? undone = served.Latest ?? (isRepeated ? before.Version ?? "" : null);
        var loaded = Commit(request with { Previous = undone ?? (isIdle ? null : served.Snapshot) })
            .ConvertAll(r => IsNewFailure(r) ? r with { Error = r.Error ?? r.StandbyError } : r);
        if (loaded.Exists(static r => r.Error is not null))
        {
            _ = Require(loaded, Revert(wayBack));
        }

        if (trial is not null)
        {
            Judge(trial, request, wayBack);
        }

        Warn(from r in loaded
             where r.StandbyError is not null
             select $"the waiting balancer on {r.Node} cannot load the files: {r.StandbyError}");
        return loaded;

        bool IsNewFailure(FileResponse r)
        {
            // A waiting balancer loads its node's files by itself, so its error may come from this very edit.
            bool keepsConfiguration = !staged.Exists(static s => s.ChangesConfiguration);
            bool failedBefore = staged.Find(s => s.Node == r.Node) is { StandbyError: not null } own
                && (own.Difference.Length > 0 || own.HasFailedBeforeEdit || keepsConfiguration);
            return r.StandbyError is { } error && !IsForced && !failedBefore
                && !request.ExpectedAddresses!.Any(a => error.Contains($"requested address) for [{a}:")
                    || error.Contains($"requested address) for [[{a}]"));
        }
    }

    private void Judge(IApplyTrial trial, FileRequest request, FileRequest wayBack)
    {
        string broken = trial.After();
        if (broken == "" || IsForced)
        {
            Warn(broken.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(static line => $"{line}. To go back: buoy apply --undo").Concat(trial.Warnings));
            return;
        }

        string? inEffect = _files.Call(FileCommand.Previous, request)[0].InEffect;
        if (inEffect is not null && inEffect != request.Version)
        {
            throw new CibException(ControlStatus.Error, broken + "another apply has replaced this one");
        }

        string outcome = Revert(wayBack);
        if (wayBack.Version is not null)
        {
            outcome += trial.AfterRevert() + (_hasKeptCopy && !IsUndo
                ? "if the change is intended, copy the kept files back and run: buoy apply --force"
                : "if the change is intended, this brings it back: buoy apply --undo --force");
        }

        throw new CibException(ControlStatus.Error, (broken + outcome).TrimEnd());
    }

    /// <summary>Returns what became of the cluster, for people.</summary>
    private string Revert(FileRequest previous)
    {
        if (previous.Version is null)
        {
            return "no node had the previous files any more, so the new ones stay; correct them and apply again\n";
        }

        var reverted = Commit(previous);
        _hasKeptCopy = reverted.Exists(static r => r.Warnings?.Count > 0);
        return reverted.TrueForAll(static r => r.Error is null) ? "all nodes are back on the previous files\n"
            : "the nodes run different files; crm status has the details\n";
    }

    private List<FileResponse> Commit(FileRequest request)
    {
        var responses = _files.Call(FileCommand.Commit, request);
        Warn(responses.SelectMany(static r => r.Warnings ?? []));
        return responses.Count > 0 ? responses
            : throw new CibException(ControlStatus.Error, "another apply has replaced this one");
    }

    private void Warn(IEnumerable<string> warnings)
    {
        foreach (string warning in warnings.Distinct())
        {
            try
            {
                errors.Write($"WARNING: {warning}\n");
            }
            catch (IOException)
            {
                // The terminal is gone, and a change that fails its probes must still go back.
            }
        }
    }
}
