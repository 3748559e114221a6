using Buoy.Agents;
using Buoy.Control;
using Buoy.Features.Apply.Sharing;
using Buoy.Linux.Files;

namespace Buoy.Features.Apply;

/// <summary>Lays stored versions out for candidates, and has those asked. It runs on the worker's thread.</summary>
internal sealed class CandidateTrials(IApplyTrial trial, FileStore store, BalancerSetup setup, LocalFiles local)
{
    private readonly CandidateJob _job = new(setup.Arguments);

    /// <summary>Whatever goes wrong here, the apply goes on as without a trial.</summary>
    /// <param name="served">The version that this node's balancer serves, if it is known.</param>
    public CandidateReport Compare(string? served, string next, string socket, IReadOnlyList<ProbeOrigin> probes)
    {
        if (served is null)
        {
            return new("the files that are being served are not stored");
        }

        return Run(() => _job with
        {
            ServedTree = LayOut(served, "served"),
            Tree = LayOut(next, "new"),
            SampleSocket = socket,
            Probes = probes,
        });
    }

    /// <param name="version">Null asks the files on the disk.</param>
    public CandidateReport Explain(string? version, UrlRequest url) =>
        Run(() => _job with { Tree = version is null ? null : LayOut(version, "new"), Url = url });

    private CandidateReport Run(Func<CandidateJob> prepare)
    {
        try
        {
            RemoveTrees();
            try
            {
                return trial.AskCandidates(prepare());
            }
            finally
            {
                RemoveTrees();
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return new(e.Message);
        }
    }

    private void RemoveTrees()
    {
        if (Directory.Exists(store.Trials))
        {
            Directory.Delete(store.Trials, recursive: true);
        }
    }

    /// <summary>Returns a tree with those files of the version that differ from the disk's.</summary>
    private string LayOut(string version, string name)
    {
        string tree = Path.Combine(Directory.CreateDirectory(store.Trials, FilePermissions.UserBits).FullName, name);
        var set = store.Open(version);
        set = set with { Items = [.. set.Items.Where(item => !local.Contains(item.Path))] };
        var present = set.Items.Where(static item => item.Kind == FileKind.Directory && Directory.Exists(item.Path))
            .SelectMany(static item => Directory.GetFiles(item.Path)).Where(path => !local.Contains(path));
        var changes = new FilePlan(set, writable: []).Changes(present);
        if (changes.Find(static change => change.Item is { Kind: FileKind.File, Content: null }) is { } missing)
        {
            throw new IOException($"this node has not stored the key in {missing.Item.Path}");
        }

        FileInstaller.LayOut(changes, tree, flush: false);
        return tree;
    }
}
