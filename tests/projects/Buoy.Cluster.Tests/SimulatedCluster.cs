using System.Text.Json;
using System.Xml.Linq;
using Buoy.Agents;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Controller.Fencing;
using Buoy.Control;
using Buoy.Membership;
using Buoy.Scheduler.Model;

namespace Buoy.Cluster.Tests;

/// <summary>
/// Several controllers on a bus with total order, in one thread, on virtual time. Partitions, crashes, agents that fail
/// or never
/// answer, and what each node runs.
/// </summary>
internal sealed class SimulatedCluster
{
    public const long MessageMs = 1;
    private readonly PriorityQueue<Action, (long Due, long Order)> _agenda = new();
    private readonly Dictionary<uint, long> _joined = [];
    private long _order;
    private ulong _seq = 4;
    private long _requests;

    public SortedDictionary<uint, SimulatedNode> Nodes { get; } = [];
    public long Now { get; private set; } = 1000;
    public DateTimeOffset Wall => DateTimeOffset.FromUnixTimeSeconds(1_795_355_989).AddMilliseconds(Now);

    /// <summary>Answer of an agent: rc, or null for "never".</summary>
    public Func<SimulatedNode, AgentRequest, int?> Agent { get; set; } = static (n, r) => n.Run(r);
    public Func<AgentRequest, long> AgentMs { get; set; } = static _ => 5;
    public AgentDefinition? Definition { get; set; }

    /// <summary>Agents that do nothing and are killed when their timeout is over.</summary>
    public Func<SimulatedNode, AgentRequest, bool> Hangs { get; set; } = static (_, _) => false;
    public Func<IClusterScheduler> Scheduler { get; set; } = static () => new ScriptedScheduler();
    public CibEditor Editor { get; set; } = TinyEditor.Apply;
    public Func<uint, string> NameOf { get; set; } = static id => $"node{id}";
    public bool StartsInStandby { get; set; }
    public int ExpectedVotes { get; set; } = 2;

    /// <summary>One of two votes is enough.</summary>
    public bool HasTwoNodeRule { get; set; } = true;

    /// <summary>What stored CIBs may call a node.</summary>
    public Func<uint, IReadOnlyList<string>> FormerNames { get; set; } = static _ => [];

    /// <summary>The nodes that seem to the others to run another release. They have no gate themselves.</summary>
    public Dictionary<uint, string> Releases { get; } = [];

    /// <summary>Each node's watchdog ends it when it is unfed for so long; 0: there is none.</summary>
    public long WatchdogMs { get; set; }
    public Dictionary<long, ControlResponse> Answers { get; } = [];
    public List<string> Log { get; } = [];

    public ControllerTime Time => new(Now, Wall);

    public void At(long delayMs, Action action) => _agenda.Enqueue(action, (Now + delayMs, _order++));

    public SimulatedNode Boot(uint id, string? cib = null, SimulatedNode? previous = null)
    {
        var n = new SimulatedNode(this, id, XElement.Parse(cib ?? Disk.GetValueOrDefault(id) ?? EmptyCib), previous);
        Nodes[id] = n;
        return n;
    }

    public Dictionary<uint, string> Disk { get; } = [];

    public static string EmptyCib => CibDocument.Empty().Root.ToString();

    /// <summary>Forms a view of these nodes; all were reachable before they get it, and messages on their way are
    /// delivered first.</summary>
    public void View(params uint[] ids)
    {
        _seq += 4;
        var ring = new RingId(_seq, ids.Min());
        bool quorate = ids.Length * 2 > ExpectedVotes || (ExpectedVotes == 2 && HasTwoNodeRule);
        Recover(ids);
        foreach (uint id in ids)
        {
            _joined.TryAdd(id, (long)_seq);
        }

        // A merge: those of the component with the oldest member keep their seniority, the others come in now.
        var components = ids.GroupBy(i => Nodes[i].Component).OrderBy(g => g.Min(i => _joined[i])).ThenBy(g => g.Min())
            .ToList();
        foreach (uint late in components.Skip(1).SelectMany(g => g))
        {
            _joined[late] = (long)_seq;
        }

        int component = (int)_seq;
        var members = ids.Order().Select(i => new ViewMember(i, null, (ulong)_joined[i])).ToList();
        foreach (uint id in ids)
        {
            var n = Nodes[id];
            var before = n.Members;
            n.Component = component;
            n.Members = [.. ids];
            n.Feed(new ViewInstalled(new ClusterView(ring, members, [.. before.Except(ids)], [.. ids.Except(before)],
                quorate, Now - 1),
                ExpectedVotes, n.SleptMs));
            n.SleptMs = 0;
        }
    }

    /// <summary>
    /// The daemon is killed, and what it runs lives on, agents too; a new one starts on the same machine. The others
    /// did not notice yet.
    /// </summary>
    public SimulatedNode RestartDaemon(uint id)
    {
        var old = Nodes[id];
        Crash(id);
        var fresh = Boot(id, previous: old);
        fresh.TakeOver(old);
        return fresh;
    }

    /// <summary>The node is gone at once, with all that it runs.</summary>
    public void Crash(uint id, bool missingIsFine = false)
    {
        if (!Nodes.TryGetValue(id, out var node))
        {
            Assert.True(missingIsFine, $"node {id} is not here");
            return;
        }

        node.Dead = true;
        Nodes.Remove(id);
        _joined.Remove(id);
    }

    private sealed class Pending(uint sender, byte[] payload)
    {
        public uint Sender { get; } = sender;
        public byte[] Payload { get; } = payload;
    }

    private readonly Dictionary<int, List<Pending>> _pending = [];

    /// <summary>How many of the messages under way are delivered in the old configuration; the others come in the new
    /// one.</summary>
    public Func<int, int> RecoveredInOld { get; set; } = static n => n;

    public void Multicast(SimulatedNode from, byte[] payload)
    {
        int component = from.Component;
        if (!_pending.TryGetValue(component, out var list))
        {
            _pending.Add(component, list = []);
        }

        var p = new Pending(from.Id, payload);
        list.Add(p);
        At(MessageMs, () =>
        {
            if (list.Remove(p))
            {
                Deliver(component, p, Nodes.Keys);
            }
        });
    }

    private byte[] AsRelease(Pending p)
    {
        if (Releases.TryGetValue(p.Sender, out string? release)
            && ClusterJson.Decode(p.Payload, out _) is StateMessage state)
        {
            return ClusterJson.Encode(state with { DcVersion = $"{release}-buoy" });
        }

        return p.Payload;
    }

    private void Deliver(int component, Pending p, IEnumerable<uint> to)
    {
        foreach (uint id in to.ToList())
        {
            if (Nodes.TryGetValue(id, out var n) && n.Component == component && !n.Left)
            {
                if (n.Ignores is { } kind && p.Payload.AsSpan().IndexOf(System.Text.Encoding.UTF8.GetBytes(kind)) >= 0)
                {
                    continue;
                }

                n.Feed(new MessageDelivered(p.Sender, Releases.ContainsKey(id) ? p.Payload : AsRelease(p)));
            }
        }
    }

    // Virtual synchrony: those who go on together have the same messages before the new view. What was not yet ordered
    // is
    // originated anew in it, in its sender's order.
    private void Recover(uint[] ids)
    {
        foreach (var group in ids.GroupBy(i => Nodes[i].Component).ToList())
        {
            if (!_pending.TryGetValue(group.Key, out var list))
            {
                continue;
            }

            var first = list.Take(RecoveredInOld(list.Count)).ToList();
            foreach (var p in first)
            {
                Deliver(group.Key, p, group);
            }

            // With what those deliveries made their receivers send. Each part of a partition recovers for itself.
            var later = list.Except(first).Where(p => group.Contains(p.Sender)).ToList();
            list.RemoveAll(p => later.Contains(p));
            foreach (var p in later)
            {
                At(0, () => Multicast(Nodes[p.Sender], p.Payload));
            }
        }
    }

    /// <summary>Lets time pass until nothing is left to do or the limit is reached.</summary>
    public void Run(long ms = 60_000)
    {
        long end = Now + ms;
        for (int steps = 0; _agenda.TryPeek(out var a, out var key) && key.Due <= end; steps++)
        {
            Assert.True(steps < 200_000, "the cluster does not come to rest:\n" + string.Join('\n', Log.TakeLast(30)));
            _agenda.Dequeue();
            Now = Math.Max(Now, key.Due);
            a();
        }

        Now = end;
    }

    /// <summary>Runs until a condition holds; returns how many ms it took.</summary>
    public long RunUntil(Func<bool> condition, long limitMs = 60_000)
    {
        long start = Now;
        while (!condition())
        {
            Assert.True(_agenda.TryDequeue(out var a, out var key) && key.Due <= start + limitMs,
                $"not reached in {limitMs} ms:\n" + string.Join('\n', Log.TakeLast(30)));
            Now = Math.Max(Now, key.Due);
            a!();
        }

        return Now - start;
    }

    /// <summary>Lets time pass and looks at every step; for what must never hold.</summary>
    public void Watch(Action look, long ms)
    {
        long end = Now + ms;
        while (_agenda.TryPeek(out var a, out var key) && key.Due <= end)
        {
            _agenda.Dequeue();
            Now = Math.Max(Now, key.Due);
            a();
            look();
        }

        Now = end;
    }

    public long Ask(uint node, string command, string? body = null, params (string Name, string Value)[] arguments)
    {
        long id = ++_requests;
        Nodes[node].Feed(new ControlRequested(id,
            new ControlRequest(command, arguments.ToDictionary(a => a.Name, a => a.Value), body)));
        return id;
    }

    public long Apply(uint node, CibOperation operation, params (string Name, string Value)[] arguments) =>
        Ask(node, ControlCommand.CibApply,
            JsonSerializer.Serialize([operation], CibJson.Default.ListCibOperation), arguments);

    public void AssertReplicasEqual()
    {
        foreach (var g in Nodes.Values.Where(n => !n.Left).GroupBy(n => n.Component))
        {
            var texts = g.Select(n => n.Controller.Cib.ToString()).Distinct().ToList();
            Assert.True(texts.Count == 1, "replicas differ:\n" + string.Join("\n----\n", texts));
            Assert.True(g.All(n => n.Controller.Divergences == 0), string.Join('\n', Log));
        }
    }
}

/// <summary>One node: its controller, its disk and what runs on it.</summary>
internal sealed class SimulatedNode
{
    private readonly SimulatedCluster _cluster;
    private readonly Dictionary<(string Resource, string Task, long Interval),
        (long Call, AgentRequest Request)> _recurring = [];
    private readonly Dictionary<string, StoreParameters> _parameters;
    private long _wake;

    /// <param name="previous">The daemon before this one, if the machine did not reboot.</param>
    public SimulatedNode(SimulatedCluster cluster, uint id, XElement cib, SimulatedNode? previous)
    {
        _parameters = previous?._parameters ?? [];
        _cluster = cluster;
        Id = id;
        Controller = new ClusterController(new ControllerOptions
        {
            NodeId = id,
            NodeName = cluster.NameOf(id),
            ClusterName = "test",
            TransitionUuid = $"uuid-{id}-{cluster.Now}",
            Scheduler = cluster.Scheduler(),
            Editor = cluster.Editor,
            InitialCib = cib,
            RunningParameters = [.. _parameters.Values.SelectMany(p => p.Sets)],
            WatchdogMs = cluster.WatchdogMs,
            StartsInStandby = cluster.StartsInStandby,
            WatchdogWasLeftArmed = previous is not null,
            FormerNames = cluster.FormerNames(id),
        });
        Members = [];
    }

    public uint Id { get; }
    public string Name => _cluster.NameOf(Id);
    public ClusterController Controller { get; }
    public int Component { get; set; }
    public uint[] Members { get; set; }
    public bool Starves => Controller.WatchdogDuty is WatchdogDuty.Starve or WatchdogDuty.Reset;
    public bool Dead { get; set; }
    public bool Left { get; private set; }

    /// <summary>It stays in the ring when it is told to leave, as one that hands an address over.</summary>
    public bool Lingers { get; set; }
    public bool IsRenamed { get; private set; }
    public List<uint> Expelled { get; } = [];
    public ExitFenced? Fenced { get; private set; }
    public HashSet<string> Running { get; private set; } = [];

    /// <summary>When the agents that run now will have ended, by resource.</summary>
    private Dictionary<string, long> _busy = [];

    /// <summary>The daemon of the same machine before this one.</summary>
    public void TakeOver(SimulatedNode old)
    {
        Running = old.Running;
        _busy = old._busy;
        old.DaemonOnly = true;
    }

    /// <summary>Only the daemon died: its machine and agents go on.</summary>
    private bool DaemonOnly { get; set; }
    public List<string> Done { get; } = [];
    public List<RunAlert> Alerts { get; } = [];
    public bool HoldDisk { get; set; }

    /// <summary>So long its daemon stood still before the next view.</summary>
    public long SleptMs { get; set; }

    /// <summary>A kind of message on which it does not act.</summary>
    public string? Ignores { get; set; }

    /// <summary>Why the disk takes nothing.</summary>
    public string? DiskError { get; set; }

    public void Feed(ControllerEvent e)
    {
        if (Dead || Left)
        {
            return;
        }

        foreach (var effect in Controller.Handle(e, _cluster.Time))
        {
            Carry(effect);
        }
    }

    public int? Run(AgentRequest r)
    {
        switch (r.Task)
        {
            case "start":
                Running.Add(r.ResourceId);
                return 0;
            case "stop":
                Running.Remove(r.ResourceId);
                return 0;
            default:
                return Running.Contains(r.ResourceId) ? 0 : 7;
        }
    }

    /// <summary>The resource dies; its recurring monitors report it at once, as the executor does.</summary>
    public void Kill(string resource)
    {
        Running.Remove(resource);
        foreach (var (_, m) in _recurring.Where(r => r.Key.Resource == resource).ToList())
        {
            Feed(new OperationEnded(m.Call, Result(7)));
        }
    }

    private AgentResult Result(int rc) =>
        new(rc, OperationStatus.Done, "", _cluster.Wall, 5, 0) { Definition = _cluster.Definition };

    private void Carry(ControllerEffect effect)
    {
        switch (effect)
        {
            case Multicast m:
                _cluster.Multicast(this, m.Payload);
                break;
            case ExecuteOperation x:
                // One at a time for each resource, also after what a daemon before began.
                long begin = Math.Max(_cluster.Now, _busy.GetValueOrDefault(x.Request.ResourceId));
                bool hangs = _cluster.Hangs(this, x.Request);
                long end = begin + (hangs ? x.Request.TimeoutMs : _cluster.AgentMs(x.Request));
                _busy[x.Request.ResourceId] = end;
                end += long.TryParse(x.Request.Attributes.GetValueOrDefault("CRM_meta_start_delay"), out long ms)
                    ? ms : 0;
                _cluster.At(end - _cluster.Now, () =>
                {
                    if (hangs && !Dead)
                    {
                        Feed(new OperationEnded(x.CallId, Result(1) with { Status = OperationStatus.Timeout }));
                    }

                    if (hangs || (Dead && !DaemonOnly) || _cluster.Agent(this, x.Request) is not { } rc || Dead)
                    {
                        return;
                    }

                    Done.Add($"{x.Request.ResourceId} {x.Request.Task} {x.Request.IntervalMs}");
                    if (x.Request.IntervalMs > 0)
                    {
                        _recurring[(x.Request.ResourceId, x.Request.Task, x.Request.IntervalMs)] =
                            (x.CallId, x.Request);
                    }

                    Feed(new OperationEnded(x.CallId, Result(rc)));
                });
                break;
            case CancelOperation c:
                _recurring.Remove((c.ResourceId, c.Task, c.IntervalMs));
                break;
            case CancelAllOperations c:
                foreach (var key in _recurring.Keys.Where(k => k.Resource == c.ResourceId).ToList())
                {
                    _recurring.Remove(key);
                }

                break;
            case RespondToControl { RequestId: Migrations.NodeRenaming.RequestId } renamed:
                IsRenamed = renamed.Response.Status == ControlStatus.Ok;
                break;
            case ExpelMember member:
                Expelled.Add(member.NodeId);
                break;
            case RespondToControl a:
                _cluster.Answers.Add(a.RequestId, a.Response);
                break;
            case WakeAt w:
                long turn = ++_wake;
                if (w.Ms is { } due)
                {
                    _cluster.At(Math.Max(0, due - _cluster.Now), () =>
                    {
                        if (turn == _wake)
                        {
                            Feed(new TimerFired());
                        }
                    });
                }

                break;
            case RequestTurn:
                _cluster.At(0, () => Feed(new TurnEnded()));
                break;
            case PersistCib p:
                if (!HoldDisk)
                {
                    _cluster.At(3, () =>
                    {
                        if (DiskError is null)
                        {
                            _cluster.Disk[Id] = p.Xml;
                        }

                        Feed(new CibPersisted(p.Sequence, DiskError));
                    });
                }

                break;
            case StoreParameters p:
                _parameters[p.ResourceId] = p;
                break;
            case RunAlert a:
                Alerts.Add(a);
                break;
            case ExitFenced fenced:
                (Left, Fenced) = (true, fenced);
                break;
            case LeaveAndExit:
                Left = !Lingers;
                break;
            case LogRecord l:
                var (topic, text) = LogSentences.Of(l.Event);
                _cluster.Log.Add($"{_cluster.Now} {Name} {topic}: {text}");
                break;
            default:
                Assert.Fail($"unknown effect {effect}");
                break;
        }
    }
}

/// <summary>Create, replace and delete by id: enough for these tests.</summary>
internal static class TinyEditor
{
    public static XElement Apply(XElement cib, IReadOnlyList<CibOperation> operations)
    {
        foreach (var o in operations)
        {
            var section = o.Section is null ? cib
                : o.Section == "configuration" ? cib.Element("configuration")!
                : o.Section == "status" ? cib.Element("status")!
                : cib.Element("configuration")!.Element(o.Section)
                    ?? throw new CibException(78, $"no section {o.Section}");
            var e = o.Xml is null ? null : XElement.Parse(o.Xml);
            var old = e is null ? null : section.Descendants(e.Name)
                .FirstOrDefault(x => (string?)x.Attribute("id") == (string?)e.Attribute("id"));
            switch (o.Kind)
            {
                case CibOperationKind.Create:
                    if (old is not null)
                    {
                        throw new CibException(108, "exists");
                    }

                    section.Add(e);
                    break;
                case CibOperationKind.Replace:
                    (old ?? throw new CibException(105, "absent")).ReplaceWith(e);
                    break;
                case CibOperationKind.Delete:
                    old?.Remove();
                    break;
                default:
                    throw new CibException(78, "not here");
            }
        }

        return cib;
    }
}
