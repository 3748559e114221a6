using System.Net;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Network.Guard;
using Buoy.Network.Nft;
using Buoy.Network.Rules;

namespace Buoy.Network.GuardHost;

/// <summary>The desired state of the kernel's nf_tables rules.</summary>
/// <param name="Flows">Connections to enter in sets that an earlier job has made.</param>
/// <param name="Replaced">Resources for which no previous daemon's rule shall forward any more.</param>
/// <param name="Marks">The tables of <see cref="Local.AcceptLocal"/>.</param>
/// <param name="Restarts">Whether the tables do not react to commands, and are to be replaced.</param>
internal sealed record RuleJob(AddressRules[] Addresses, DrainRules[] Drains,
    (string Set, IPAddress Address, IReadOnlyList<FlowKey> Flows)[] Flows,
    Dictionary<string, IPAddress> Replaced, string[] Marks, bool Restarts);

/// <param name="WasRemoved">Another program had changed the tables. Their sets are empty now.</param>
internal readonly record struct RuleResult(bool IsWritten = false, bool WasRemoved = false, string? Error = null);

/// <summary>
/// Makes the transactions that turn the kernel's tables into those of a <see cref="RuleJob"/>, and none if they are the
/// same. It waits for other programs, so it never runs in the daemon's loop.
/// </summary>
/// <param name="adopts">Whether tables that a daemon has written stay as they are.</param>
internal sealed class RuleWriter(NftSession session, RuleFeatureDetector trials, NetworkStack stack, bool adopts)
{
    /// <summary>
    /// The number of connections in one transaction. This many nftables set elements fit into the socket's buffer in a
    /// user namespace.
    /// </summary>
    private const int FlowsAtOnce = 2000;

    private readonly HashSet<TableName> _written = [];

    public TableName DrainTable { get; } = DrainRules.NameOf(Random.Shared.Next());

    public (RuleResult Leases, RuleResult Drains) Write(RuleJob job) =>
        (Persist(() => WriteLeases(job)), Persist(() => WriteDrains(job)));

    /// <summary>Retries a write, because what was read can be out of date when the transaction gets the lock.</summary>
    private RuleResult Persist(Func<RuleResult> write)
    {
        const int maxTries = 5;
        for (int tries = 1; ; tries++)
        {
            try
            {
                return write();
            }
            catch (Exception e) when (e is LinuxException or IOException)
            {
                if (tries == maxTries)
                {
                    return new(Error: e.Message);
                }
            }
        }
    }

    private RuleResult WriteLeases(RuleJob job)
    {
        var batch = new NftBatch();
        var present = session.Tables();
        var tables = AddressRules.Tables(job.Addresses, trials.For(job.Addresses));
        var stamps = tables.ToDictionary(static t => t.Name, t => job.Restarts ? null : session.Stamp(t.Name));
        bool wasRemoved = stamps.Any(s => s.Value is null && _written.Contains(s.Key));
        foreach (var table in tables)
        {
            byte[]? stamp = stamps[table.Name];
            if (table.HasRules)
            {
                Update(batch, table, adopts && stamp is not null ? table.Stamp : stamp);
            }
            else if (present.Contains(table.Name) && (stamp is null || IsUnneeded(table.Name, job)))
            {
                batch.Remove(table.Name);
            }
        }

        bool isWritten = !batch.IsEmpty;
        job.Marks.Select(static mark => new TableName(NftFamily.Netdev, mark))
            .Where(t => (!adopts || wasRemoved) && !present.Contains(t)).ToList()
            .ForEach(t => batch.Add(NftMessage.NewTable, t));
        present.FindAll(t => IsUnneededMark(t, job)).ForEach(t => batch.Remove(t));
        Run(batch, "rules of the floating IPs");
        _written.ExceptWith(AddressRules.Names);
        _written.UnionWith(tables.Where(static t => t.HasRules).Select(static t => t.Name));
        return new(isWritten, wasRemoved);
    }

    /// <summary>
    /// Returns whether a table for which the job has no rules can be removed. A table stays while it mutes the floating
    /// IP of a drain keeper or of a killed daemon, although this daemon may not know that address.
    /// </summary>
    private bool IsUnneeded(TableName table, RuleJob job)
    {
        bool isShared = table.Family is NftFamily.Netdev or NftFamily.Inet;
        if (isShared && !adopts && job.Addresses.Length > 0)
        {
            return true;
        }

        TableName[] users = isShared ? AddressRules.Names : [table];
        return users.All(n => session.IsEmpty(n, LeaseRules.Guarded));
    }

    private static bool IsUnneededMark(TableName table, RuleJob job) =>
        table.Name.StartsWith(Local.AcceptLocal.TablePrefix, StringComparison.Ordinal)
        && !job.Marks.Contains(table.Name);

    private RuleResult WriteDrains(RuleJob job)
    {
        byte[]? stamp = session.Stamp(DrainTable);
        bool wasRemoved = stamp is null && _written.Contains(DrainTable);
        var drains = job.Drains;
        if (stamp is null && (wasRemoved || job.Flows.Length > 0))
        {
            drains = Array.ConvertAll(job.Drains, static d => d with { Forward = d.Forward with { Here = null } });
        }

        Fill(stamp is null ? job with { Flows = [] } : job);
        var batch = new NftBatch();
        var present = session.Tables();
        if (drains.Length > 0)
        {
            NextHops.Add(stack, trials.Rewrites ? [] : drains);
            var links = drains.SelectMany(static d => d.Entrances).Append(LocalRules.LoopbackIndex).Distinct()
                .Select(stack.Link).OfType<LinkInfo>();
            Update(batch, DrainRules.Table(DrainTable, drains, [.. links], trials.ForDrains()), stamp);
        }
        else if (present.Contains(DrainTable))
        {
            batch.Remove(DrainTable);
        }

        var others = present.FindAll(t => t != DrainTable && Ruleset.IsDrainTable(t));
        others.ForEach(table => Replace(batch, table, job.Replaced));
        Run(batch, "forwarding");
        if (drains.Length > 0)
        {
            _written.Add(DrainTable);
        }
        else
        {
            _written.Remove(DrainTable);
        }

        // Remove other processes' empty tables in a second step, because each drain keeper takes out only its own
        // floating IP.
        Run(others.Where(t => session.IsEmpty(t, DrainRules.Gate(true)) && session.IsEmpty(t, DrainRules.Gate(false))
            && session.Stamp(t) is not null).Aggregate(new NftBatch(), static (b, t) => b.Remove(t)), "forwarding");
        if (!trials.Rewrites && !batch.IsEmpty && !session.Tables().Exists(Ruleset.IsDrainTable))
        {
            NextHops.Remove(stack);
        }

        return new(!batch.IsEmpty, drains != job.Drains);
    }

    private void Update(NftBatch batch, NftTable table, byte[]? stamp)
    {
        if (stamp is null)
        {
            table.Write(batch, [], []);
        }
        else if (!stamp.SequenceEqual(table.Stamp))
        {
            table.Write(batch, session.Chains(table.Name), session.Sets(table.Name));
        }
    }

    private void Replace(NftBatch batch, TableName table, Dictionary<string, IPAddress> replaced)
    {
        if (session.Stamp(table) is null)
        {
            batch.Remove(table);
            return;
        }

        foreach (var gate in replaced.Values.Distinct().Select(static a => a.GetAddressBytes())
            .GroupBy(static key => DrainRules.Gate(key.Length == 4)))
        {
            batch.Elements(NftMessage.DeleteElement, table, gate.Key,
                gate.Where(key => session.Find(table, gate.Key, key) is not null));
        }
    }

    /// <summary>
    /// Adds the job's connections to their sets. It uses the original port from conntrack, because the rule sees
    /// packets before a NAT rule redirects them to another port.
    /// </summary>
    private void Fill(RuleJob job)
    {
        using var conntrack = job.Flows.Length > 0 && ConntrackTable.HasEntries ? new ConntrackTable() : null;
        foreach (var set in job.Flows.GroupBy(static f => f.Set))
        {
            var keys = from part in set
                       let address = part.Address.GetAddressBytes()
                       from f in part.Flows
                       let port = conntrack?.OriginalPort(
                           new(part.Address, f.Port), new(f.Address(address.Length == 4), f.ClientPort))
                       select DrainRules.Key(address, f with { Port = port ?? f.Port });
            foreach (byte[][] some in keys.Chunk(FlowsAtOnce))
            {
                Run(new NftBatch().Elements(NftMessage.NewElement, DrainTable, set.Key, some), "forwarding");
            }
        }
    }

    private void Run(NftBatch batch, string what)
    {
        int errno = session.Run(batch);
        if (errno != 0)
        {
            throw new LinuxException($"nf_tables: {what}", errno);
        }
    }
}
