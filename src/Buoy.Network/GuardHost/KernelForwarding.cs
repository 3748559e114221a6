using System.Buffers.Binary;
using System.Net;
using Buoy.Linux;
using Buoy.Network.Floating;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Keeps the <see cref="ForwardRules"/> of one floating IP in the kernel, and probes those of other nodes. What cannot
/// be done is a <see cref="LinuxException"/>.
/// </summary>
public sealed class KernelForwarding(
    NftSession session, NetworkStack stack, SocketTable sockets, string resource, IPAddress address)
{
    /// <summary>Connections in one transaction, which then takes a few milliseconds.</summary>
    private const int FlowsAtOnce = 2000;

    /// <summary>A set that has not grown for so long is given up. A slow one is better than a stall.</summary>
    private const int PatienceMs = 10_000;

    /// <summary>The source of a probe for a node that has named no client (RFC 5737, RFC 3849).</summary>
    private static readonly IPAddress Nobody4 = IPAddress.Parse("192.0.2.1"), Nobody6 = IPAddress.Parse("2001:db8::1");

    private readonly Dictionary<LinkAddress, long> _returned = [];
    private readonly NextHops? _nextHops = session.Rewrites ? null : new(stack, address);
    private Laid? _laid;
    private Table? _next;

    /// <summary>No table of a previous daemon is left.</summary>
    private bool _isSwept;

    /// <summary>The ports from which this node connects to servers as the floating IP; null: any.</summary>
    public Func<(int First, int Last)?>? OwnPorts { get; init; }

    /// <summary>Connections come from any port of the floating IP. That takes a second hook, which is slow to add.
    /// </summary>
    public Func<bool> IsSourceOfAll { get; init; } = static () => true;

    /// <summary>There is no rule yet, only the set of a drain that is to come.</summary>
    public bool IsOnlyPreparing => _laid is null && _next is { IsForDrain: true };

    /// <summary>Further interfaces at which clients' packets may come in.</summary>
    public Func<IEnumerable<string>> Entrances { get; init; } = static () => [];

    /// <summary>All other nodes: any of them may send a probe.</summary>
    public Func<IEnumerable<LinkAddress>> Peers { get; init; } = static () => [];

    /// <summary>Calls back, now or later, with the address's connections.</summary>
    public Action<Action<IReadOnlyList<FlowKey>>> ReadFlows { get; init; } = read => read(sockets.Flows(address).All);

    /// <summary>Runs the next slice of work.</summary>
    public Action<Action> Later { get; init; } = static action => action();

    /// <summary><see cref="Prepare"/> would return true now.</summary>
    public Action Prepared { get; init; } = static () => { };

    /// <inheritdoc cref="IAddressKernel.PrepareForwarding"/>
    public bool Prepare(bool isWanted, LinkInfo link)
    {
        if (isWanted != (_next?.IsForDrain == true))
        {
            DropNext();
            if (isWanted)
            {
                Fill(Begin(link, isForDrain: true), Prepared);
            }
        }

        return !isWanted || _next!.IsFilled || EventLoop.Now - _next.GrownAt > PatienceMs;
    }

    /// <summary>Makes the kernel's rule that of the plan, unless it is. Null: there is to be none.</summary>
    /// <param name="tunnel">The interface that leads to the other nodes, if not <paramref name="link"/>.</param>
    public void Apply(ForwardPlan? plan, LinkInfo link, int? tunnel = null)
    {
        if (plan is null)
        {
            Lift();
            return;
        }

        int exit = tunnel ?? link.Index;
        var hops = AddNextHops(plan, exit);
        var laid = _laid is not null && session.HaveRules([_laid.Table.Rules.Table]) ? _laid : null;
        bool isInPlace = laid is not null && laid.Exit == exit && laid.Link.Mac.AsSpan().SequenceEqual(link.Mac);
        if (isInPlace && plan.IsSame(laid!.Plan) && hops?.Count == laid.Hops?.Count)
        {
            return;
        }

        bool isPrepared = !plan.IsActive && _next is { IsForDrain: true, IsFilled: true }
            && session.HaveRules([_next.Rules.Table]);
        if (!isPrepared && isInPlace && laid!.Table.IsFilled)
        {
            // The set serves on until a new one is ready, without the connections that ended unseen.
            Complete(laid with { Plan = plan, Hops = hops });
            if ((plan.IsActive, plan.Filling) != (laid.Plan.IsActive, laid.Plan.Filling))
            {
                Fill(Begin(link), () => Complete(_laid! with { Table = _next! }));
            }

            return;
        }

        var table = isPrepared ? _next! : Begin(link);
        table.IsFilled |= plan.HasNoConnections;
        if (!table.IsFilled && plan.Next is not null)
        {
            // This is not sliced, so only few connections are looked up.
            var parts = sockets.Flows(address).All.Chunk(FlowsAtOnce).ToList();
            parts.ForEach(part => Add(table, parts.Count == 1 ? BeforeNat(part) : part));
            table.IsFilled = true;
        }

        Complete(new Laid(table, plan, link, exit, hops));
    }

    /// <summary>Where a firewall has removed the rule, lays one that only returns probes.</summary>
    public void KeepReturning(LinkInfo link, int? tunnel = null)
    {
        if (!session.ForwardingTables(resource).Exists(t => session.HaveRules([(NftBatch.FamilyNetdev, t)])))
        {
            Apply(new ForwardPlan(null, 1, IsActive: false, []), link, tunnel);
        }
    }

    /// <summary>Whether a probe has come back from a node since the last call.</summary>
    public bool HasReturned(LinkAddress from)
    {
        if (_laid is not { Table.Rules: var rules, Plan: var plan })
        {
            return false;
        }

        long count = session.Counters(rules.Table).Zip(plan.Probed).FirstOrDefault(c => c.Second == from).First;
        bool more = count != _returned.GetValueOrDefault(from);
        _returned[from] = count;
        return more;
    }

    /// <summary>A probe: a TCP segment as a client of the other node would send it, with its IP header.</summary>
    public byte[] Probe(FlowKey? sample)
    {
        // It must come back with a TTL of 1, also from a node that can only lower it.
        const int segmentBytes = 20, discardPort = 9, hops = 2, tcp = 6;
        byte[] to = address.GetAddressBytes();
        bool v4 = to.Length == 4;
        byte[] from = (sample?.Address(v4) ?? (v4 ? Nobody4 : Nobody6)).GetAddressBytes();
        byte[] segment = [0, discardPort, 0, 0, .. ForwardRules.ProbeNumbers, 0x50, 0x10, 0, 0, 0, 0, 0, 0];
        BinaryPrimitives.WriteUInt16BigEndian(segment.AsSpan(2), sample?.Port ?? discardPort);
        BinaryPrimitives.WriteUInt16BigEndian(
            segment.AsSpan(16), Checksum([.. from, .. to, 0, tcp, 0, segmentBytes, .. segment]));
        if (!v4)
        {
            return [0x60, 0, 0, 0, 0, segmentBytes, tcp, hops, .. from, .. to, .. segment];
        }

        byte[] header = [0x45, 0, 0, 20 + segmentBytes, 0, 0, 0x40, 0, hops, tcp, 0, 0, .. from, .. to];
        BinaryPrimitives.WriteUInt16BigEndian(header.AsSpan(10), Checksum(header));
        return [.. header, .. segment];
    }

    private void Lift()
    {
        if (_laid is not null || _next is not null || !_isSwept)
        {
            var tables = session.ForwardingTables(resource);
            (_laid, _next, _isSwept) = (null, null, true);
            Must(tables.Count == 0 ? 0 : session.Run(s => ForwardRules.Lift(s, tables)));
            _nextHops?.Remove();
        }
    }

    private void DropNext()
    {
        if (_next is { } next)
        {
            _next = null;
            Must(session.Run(s => ForwardRules.Lift(s, [next.Rules.Table.Table])));
        }
    }

    /// <summary>Lays a table that learns the connections which begin from now on.</summary>
    private Table Begin(LinkInfo link, bool isForDrain = false)
    {
        const int mostEntrances = 64;
        DropNext();
        var before = _isSwept && _laid is null ? [] : session.ForwardingTables(resource);
        string[] entrances = [.. Entrances().Prepend(link.Name).Distinct().Take(mostEntrances)];
        var rules = Enumerable.Range(1, before.Count + 1).Select(n => new ForwardRules(resource, address, n, entrances))
            .First(r => !before.Contains(r.Table.Table));
        bool isSource = IsSourceOfAll(), usesEgress = session.HasEgress && isSource;
        if (!usesEgress || session.Run(s => rules.Begin(s, session.TableFlags, null)) != 0)
        {
            // Where the port does not tell whose a SYN-ACK is, the active node keeps all: it has the new clients.
            var ports = (isSource ? null : OwnPorts?.Invoke()) ?? (0, ushort.MaxValue);
            Must(session.Run(s => rules.Begin(s, session.TableFlags, ports)));
            session.HasEgress &= !usesEgress;
        }

        return _next = new Table(rules, before, isForDrain);
    }

    private void Fill(Table table, Action filled)
    {
        ReadFlows(flows => Continue(flows, 0));

        void Continue(IReadOnlyList<FlowKey> flows, int from)
        {
            if (!ReferenceEquals(_next, table))
            {
                return;
            }

            Add(table, BeforeNat([.. flows.Skip(from).Take(FlowsAtOnce)]));
            table.GrownAt = EventLoop.Now;
            if (from + FlowsAtOnce < flows.Count)
            {
                Later(() => Continue(flows, from + FlowsAtOnce));
                return;
            }

            table.IsFilled = true;
            filled();
        }
    }

    /// <summary>The rule sees packets before a NAT rule leads them to another port.</summary>
    private FlowKey[] BeforeNat(FlowKey[] flows)
    {
        if (flows.Length == 0 || !ConntrackTable.HasEntries)
        {
            return flows;
        }

        using var conntrack = new ConntrackTable();
        bool v4 = address.AddressFamily == System.Net.Sockets.AddressFamily.InterNetwork;
        return Array.ConvertAll(flows, f =>
            f with { Port = conntrack.OriginalPort(new(address, f.Port), new(f.Address(v4), f.ClientPort)) ?? f.Port });
    }

    private void Add(Table table, FlowKey[] flows) =>
        Must(flows.Length == 0 ? 0 : session.Run(s => table.Rules.Add(s, flows)));

    private void Complete(Laid laid)
    {
        var rules = laid.Table.Rules;
        var replaced = rules.IsComplete ? [] : laid.Table.Replaced;
        (rules.NextHops, rules.Exit) = (laid.Hops, laid.Exit);
        if (laid.Hops is not null || Run(copiesFragments: true) != 0)
        {
            Must(Run(copiesFragments: false));
        }

        (_laid, _next) = (laid, rules.IsComplete ? _next : null);
        rules.IsComplete = _isSwept = true;
        _returned.Clear();

        int Run(bool copiesFragments) =>
            session.Run(s => rules.Complete(s, laid.Link, laid.Plan, replaced, copiesFragments));
    }

    /// <summary>With each repair too: an interface that goes down loses its entries.</summary>
    private Dictionary<LinkAddress, IPAddress>? AddNextHops(ForwardPlan plan, int exit) => _nextHops?.Nodes
        .Concat(Peers()).Concat(plan.Probed).Append(plan.Next ?? default).Except([default])
        .ToDictionary(static node => node, node => _nextHops.Add(exit, node));

    /// <summary>RFC 1071, of an even number of bytes.</summary>
    private static ushort Checksum(ReadOnlySpan<byte> bytes)
    {
        int sum = 0;
        for (; !bytes.IsEmpty; bytes = bytes[2..])
        {
            sum += BinaryPrimitives.ReadUInt16BigEndian(bytes);
            sum = (sum & 0xFFFF) + (sum >> 16);
        }

        return (ushort)~sum;
    }

    private static void Must(int errno)
    {
        if (errno != 0)
        {
            throw new LinuxException("nf_tables: forwarding", errno);
        }
    }

    private sealed record Table(ForwardRules Rules, List<string> Replaced, bool IsForDrain)
    {
        public long GrownAt { get; set; } = EventLoop.Now;

        /// <summary>Its set has all connections of this node.</summary>
        public bool IsFilled { get; set; }
    }

    private sealed record Laid(
        Table Table, ForwardPlan Plan, LinkInfo Link, int Exit, Dictionary<LinkAddress, IPAddress>? Hops);
}
