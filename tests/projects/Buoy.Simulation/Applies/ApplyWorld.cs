using Buoy.Control;
using Buoy.Replication;

namespace Buoy.Simulation.Applies;

/// <summary>
/// Two or three nodes on which operators and jobs edit, apply, undo and reload at once, between crashes, partitions and
/// full disks.
/// </summary>
internal sealed class ApplyWorld
{
    /// <summary>A version is the contents of its two files.</summary>
    public const string First = "good0+list0", Configuration = "/haproxy.cfg", List = "/list";

    private const int Steps = 25, FailoverMs = 600, SettleMs = 15_000, ApplyMs = 3000;

    private readonly Random _random;
    private readonly PriorityQueue<Action, (long At, long Order)> _events = new();
    private readonly HashSet<ApplyNode> _cutOff = [], _sending = [];
    private long _order;
    private int _versions;

    public ApplyWorld(int seed)
    {
        _random = new Random(seed);
        Nodes = [.. Enumerable.Range(1, 2 + (seed % 2)).Select(id => new ApplyNode(this, (uint)id))];
        Judge = new ApplyInvariants(this);
    }

    public List<ApplyNode> Nodes { get; }

    public ApplyInvariants Judge { get; }

    public List<string> Story { get; } = [];

    /// <summary>How often the membership has changed.</summary>
    public int Views { get; private set; }

    public long Now { get; private set; }

    public DateTimeOffset Time => DateTimeOffset.UnixEpoch.AddYears(50).AddMilliseconds(Now);

    public static bool IsBad(string version) => version.StartsWith("bad", StringComparison.Ordinal);

    public static bool IsBroken(string version) => version.StartsWith("broken", StringComparison.Ordinal);

    public static Dictionary<string, string> FilesOf(string version) =>
        new() { [Configuration] = version.Split('+')[0], [List] = version.Split('+')[1] };

    public static string VersionOf(Dictionary<string, string> files) => $"{files[Configuration]}+{files[List]}";

    public ApplyWorld Run()
    {
        Nodes.ForEach(static node => node.Start());
        ChangeView();
        Pass(2000);
        for (int step = 0; step < Steps; step++)
        {
            Act(Nodes[Draw(0, Nodes.Count)]);
            Pass(Draw(0, 3) == 0 ? Draw(1000, 4000) : Draw(0, 700));
            if (Draw(0, 6) == 0)
            {
                Settle();
            }
        }

        Settle();
        return this;
    }

    public int Draw(int min, int beyondMax) => _random.Next(min, beyondMax);

    public void After(int ms, Action action) => _events.Enqueue(action, (Now + ms, _order++));

    public void Note(string text) => Story.Add($"{Now}: {text}");

    public List<ApplyNode> PartitionOf(ApplyNode node) =>
        Nodes.FindAll(other => other.IsUp && _cutOff.Contains(other) == _cutOff.Contains(node));

    /// <summary>Each node of a pair may serve alone, so a partition gives two active nodes.</summary>
    public bool MayServe(ApplyNode node) => Nodes.Count == 2 || PartitionOf(node).Count >= 2;

    public ApplyNode? ActiveOf(ApplyNode node) => PartitionOf(node).Find(static other => other.IsActive);

    public bool IsFailingOver(ApplyNode node) => MayServe(node) && ActiveOf(node) is null
        && PartitionOf(node).Exists(static other => !IsBroken(other.Tree));

    public bool ProbePasses(ApplyNode node) => ActiveOf(node) is { } active && !IsBad(active.Tree);

    /// <summary>
    /// The ring: chunks arrive in order and a little later. A change of the view loses those under way.
    /// </summary>
    public void Transmit(ApplyNode sender)
    {
        if (!_sending.Add(sender))
        {
            return;
        }

        After(Draw(1, 30), () =>
        {
            _sending.Remove(sender);
            byte[] chunk = new byte[ReplicaHub.ChunkSize];
            int length = sender.IsUp ? sender.Hub.NextChunk(chunk) : 0;
            if (length > 0)
            {
                PartitionOf(sender).FindAll(node => node != sender)
                    .ForEach(node => node.Hub.OnChunk(sender.Id, chunk.AsSpan(0, length)));
                Transmit(sender);
            }
        });
    }

    private void Act(ApplyNode node)
    {
        int choice = Draw(0, 26);
        if (!node.IsUp)
        {
            Note($"{node.Name} starts");
            node.Start();
            ChangeView();
        }
        else if (choice < 10)
        {
            EditAndApply(node);
        }
        else if (choice < 12)
        {
            Note($"{node.Name} undoes");
            node.Request(new() { IsUndo = true });
        }
        else if (choice < 16)
        {
            node.Disk[List] = $"list{++_versions}";
            Note($"{node.Name} reloads {VersionOf(node.Disk)}");
            node.Request(new() { IsReload = true });
        }
        else if (choice < 17)
        {
            node.Disk[Configuration] = NewVersion();
            Note($"{node.Name} has the draft {node.Disk[Configuration]}");
        }
        else if (choice < 18)
        {
            node.IsDiskFull = !node.IsDiskFull;
            Note($"{node.Name} has a full disk: {node.IsDiskFull}");
        }
        else if (choice < 22)
        {
            Note($"{node.Name} crashes");
            node.Crash();
            ChangeView();
        }
        else
        {
            bool heals = _cutOff.Count > 0;
            Note(heals ? "the partition heals" : $"{node.Name} is cut off");
            _cutOff.Clear();
            _cutOff.UnionWith(heals ? [] : [node]);
            ChangeView();
        }
    }

    /// <summary>One operator on one node, or a tool that copies the file to all nodes and applies on each.</summary>
    private void EditAndApply(ApplyNode node)
    {
        string version = NewVersion();
        var request = new ApplyRequest { IsForced = Draw(0, 12) == 0, NeedsConsent = _versions % 5 == 0 };
        request = Draw(0, 3) == 0 ? new() { IsReload = true } : request;
        var targets = Draw(0, 3) == 0 ? PartitionOf(node) : [node];
        foreach (var target in targets)
        {
            target.Disk[Configuration] = version;
        }

        foreach (var target in targets)
        {
            Note($"{target.Name} commits {version} by {request.Cause()}, forced: {request.IsForced}");
            target.Request(request);
            Pass(Draw(0, 100));
        }
    }

    private string NewVersion() => Draw(0, 20) switch
    {
        < 11 => $"good{++_versions}",
        < 19 => $"bad{++_versions}",
        _ => $"broken{++_versions}",
    };

    private void ChangeView()
    {
        Views++;
        foreach (var node in Nodes.FindAll(static node => node.IsUp))
        {
            node.Hub.OnView([.. PartitionOf(node).Select(static member => member.Id)]);

            // Of two active nodes that meet, the first stays.
            if (!MayServe(node) || ActiveOf(node) != node)
            {
                node.IsActive = false;
            }
        }
    }

    private void FailOver()
    {
        foreach (var node in Nodes.FindAll(static node => node.IsUp && !IsBroken(node.Tree)))
        {
            if (IsFailingOver(node))
            {
                Note($"{node.Name} takes over with {node.Tree}");
                node.IsActive = true;
            }
        }
    }

    private void Settle()
    {
        Note("all is repaired");
        _cutOff.Clear();
        Nodes.ForEach(static node => node.IsDiskFull = false);
        Nodes.FindAll(static node => !node.IsUp).ForEach(static node => node.Start());
        ChangeView();

        // The applies run one at a time, so a long queue needs longer.
        Pass(SettleMs + (Judge.OpenCommands * ApplyMs));
        Judge.CheckAtRest();
    }

    private void Pass(int ms)
    {
        long end = Now + ms;
        for (long at = Now - (Now % FailoverMs) + FailoverMs; at <= end; at += FailoverMs)
        {
            After((int)(at - Now), FailOver);
        }

        while (_events.TryPeek(out var action, out var key) && key.At <= end)
        {
            _events.Dequeue();
            Now = key.At;
            action();
        }

        Now = end;
    }
}
