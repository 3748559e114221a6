using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Network.Guard;
using Buoy.Network.Local;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Carries out the transactions of <see cref="LeaseRules"/> for one address. The kernel answers while it is being
/// asked, so nothing here waits. What cannot be done is a <see cref="LinuxException"/>.
/// </summary>
public sealed class KernelLease
{
    private const int NoEntry = 2;
    private readonly NftSession _session;
    private readonly LeaseRules _rules;

    /// <summary>Several times a second the same: made once.</summary>
    private (int Ms, byte[] Batch)? _renewal;

    /// <summary>Lays the rules: from now on the address is silent on this node until <see cref="Grant"/>.</summary>
    /// <param name="own">The node's own address on that link, to ask neighbours as; null: as nobody.</param>
    /// <param name="openMs">What is spoken to the address comes in for so long.</param>
    /// <param name="leaseMs">An address that speaks already is not silent before so long.</param>
    public KernelLease(NftSession session, string resource, IPAddress address, IPAddress? own = null, long openMs = 0,
        long leaseMs = 0)
    {
        _session = session;
        _rules = new LeaseRules(resource, address, own);
        Must(_session.Run(s => _rules.Lay(s, openMs, leaseMs, session.TableFlags, session.Rewrites)),
            "nf_tables: rules of the lease");
    }

    /// <summary>Nobody has removed the rules.</summary>
    public bool IsThere => _session.HaveRules(_rules.Tables);

    /// <summary>Puts the ticket that <see cref="Grant"/> needs; it runs out after <paramref name="ms"/>.</summary>
    public void PlaceTicket(int ms) => Must(_session.Run(s => _rules.PlaceTicket(s, ms)), "nf_tables: ticket");

    /// <summary>Turns the ticket into a lease; false: the ticket has run out.</summary>
    public bool Grant(int ms) => Unless(_session.Run(s => _rules.Grant(s, ms)), "nf_tables: grant");

    /// <summary>Makes the lease last anew; false: it has run out.</summary>
    public bool Renew(int ms)
    {
        if (_renewal?.Ms != ms)
        {
            _renewal = (ms, _rules.Renew(0, ms).ToBytes());
        }

        return Unless(_session.Run(_renewal.Value.Batch), "nf_tables: renewal");
    }

    /// <summary>
    /// The same, but it ends at a moment of the loop's clock, if it would not before. What a daemon that stands still
    /// between its look at the clock and the call would add to it the kernel refuses: the look comes after a ticket
    /// that lasts for a few ms.
    /// </summary>
    public bool Renew(int ms, long until)
    {
        const int tries = 3, ticketMs = 10;
        if (until == long.MaxValue)
        {
            return Renew(ms);
        }

        for (int i = 0; i < tries; i++)
        {
            PlaceTicket(ticketMs);
            int left = (int)Math.Min(ms, until - EventLoop.Now);
            if (left > 0 && Unless(_session.Run(s => _rules.Renew(s, left, ticket: true)), "nf_tables: renewal"))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Ends the lease: the address is silent. What is spoken to it comes in for <paramref name="openMs"/>
    /// more.</summary>
    public void Drop(long openMs = 0) => Must(_session.Run(s => _rules.Drop(s, openMs)), "nf_tables: end of the lease");

    /// <summary>Removes the rules. An address that is still on the interface speaks again.</summary>
    public void Lift() => Must(_session.Run(_rules.Lift), "nf_tables: removal of the rules");

    private static void Must(int errno, string call)
    {
        if (errno != 0)
        {
            throw new LinuxException(call, errno);
        }
    }

    private static bool Unless(int errno, string call) =>
        errno is 0 or NoEntry ? errno == 0 : throw new LinuxException(call, errno);
}

/// <summary>A socket to nf_tables in the network namespace it was made in.</summary>
public sealed class NftSession : IDisposable
{
    private const int TimedOut = 110;
    private readonly NetlinkSocket _socket;
    private readonly byte[] _buffer = new byte[64 * 1024];
    private readonly List<NetlinkMessage> _messages = [];
    private readonly HashSet<AddressFamily> _families = [];
    private readonly HashSet<AddressFamily> _localFamilies = [];
    private uint _sequence = 1;

    private NftSession(NetlinkSocket socket) => _socket = socket;

    internal NetlinkSocket Socket => _socket;

    /// <summary>What the tables are made with: where the kernel can (Linux 6.9), nobody else flushes them.</summary>
    internal uint TableFlags { get; private set; }

    /// <summary>"nft flush ruleset" passes over this session's rules.</summary>
    public bool KeepsRules => TableFlags != 0;

    /// <summary>Rules may change packets. Recent kernels refuse that in a user namespace.</summary>
    public bool Rewrites { get; internal set; } = true;

    /// <summary>False: the kernel has refused a chain at the egress hook.</summary>
    internal bool HasEgress { get; set; } = true;

    /// <summary>This session, if the kernel takes the rules for such an address; else null.</summary>
    public NftSession? For(IPAddress address) => _families.Contains(address.AddressFamily) ? this : null;

    /// <summary>Opens it; null where the kernel takes the rules of neither IPv4 nor IPv6.</summary>
    /// <param name="why">What was refused; null: both families have their rules.</param>
    /// <param name="own">Rules are this session's alone, where the kernel can: no firewall that is reloaded flushes
    /// them.</param>
    public static NftSession? Open(out string? why, bool own = true)
    {
        NetlinkSocket? socket = null;
        try
        {
            socket = NetlinkSocket.OpenNetfilter();
            var session = new NftSession(socket);
            int v4 = session.Try(IPAddress.Parse("192.0.2.1"), own);
            if (v4 != 0)
            {
                session.Rewrites = false;
                v4 = session.Try(IPAddress.Parse("192.0.2.1"), own);
            }

            int v6 = session.Try(IPAddress.Parse("2001:db8::1"), own);
            why = (v4, v6) switch
            {
                (0, 0) => null,
                (0, _) => new LinuxException("nf_tables for IPv6", v6).Message,
                (_, 0) => new LinuxException("nf_tables for IPv4", v4).Message,
                _ => throw new LinuxException("nf_tables", v4),
            };
            return session;
        }
        catch (LinuxException e)
        {
            socket?.Dispose();
            why = e.Message;
            return null;
        }
    }

    /// <summary>
    /// Where somebody has removed the rules of an address whose old connections are served here, they are laid again.
    /// </summary>
    public void Keep(string resource, IPAddress address, long openMs)
    {
        if (!HaveRules(new LeaseRules(resource, address).Tables))
        {
            _ = new KernelLease(this, resource, address, null, openMs);
        }
    }

    /// <summary>Resources that have rules here, also of a daemon that is gone.</summary>
    public IReadOnlyCollection<string> Resources()
    {
        var names = new HashSet<string>();
        foreach (byte family in (byte[])
            [NftBatch.FamilyArp, NftBatch.FamilyIPv4, NftBatch.FamilyIPv6, NftBatch.FamilyNetdev])
        {
            Names(family, names);
        }

        return [.. names.Where(static n => n.StartsWith(LeaseRules.Prefix, StringComparison.Ordinal)
                && !n.Contains('/'))
            .Select(static n => n[LeaseRules.Prefix.Length..].Split(ForwardRules.Mark)[0]).Distinct()];
    }

    /// <summary>Removes a resource's rules of all families.</summary>
    public void Lift(string resource)
    {
        foreach (var any in (IPAddress[])[IPAddress.Any, IPAddress.IPv6Any])
        {
            _ = Run(new LeaseRules(resource, any).Lift);
        }

        if (NetdevTables().FindAll(n => n.Split(ForwardRules.Mark)[0] == LeaseRules.Prefix + resource) is
            { Count: > 0 } tables)
        {
            _ = Run(s => ForwardRules.Lift(s, tables));
        }
    }

    /// <summary>The names of a resource's forwarding tables, also of a daemon that is gone.</summary>
    internal List<string> ForwardingTables(string resource) => NetdevTables()
        .FindAll(n => n.StartsWith(LeaseRules.Prefix + resource + ForwardRules.Mark, StringComparison.Ordinal));

    /// <summary>Whether the kernel has all that the <see cref="LocalRules"/> of such an address need.</summary>
    internal bool TakesLocalRules(IPAddress address) => _localFamilies.Contains(address.AddressFamily);

    /// <summary>Carries out a transaction, or throws <see cref="LinuxException"/>.</summary>
    internal void Must(Func<uint, NftBatch> make, string what)
    {
        if (Run(make) is not 0 and var errno)
        {
            throw new LinuxException($"nf_tables: {what}", errno);
        }
    }

    internal List<string> NetdevTables()
    {
        var names = new HashSet<string>();
        Names(NftBatch.FamilyNetdev, names);
        return [.. names];
    }

    /// <inheritdoc/>
    public void Dispose() => _socket.Dispose();

    /// <summary>The packets that each of a table's counters has counted, in the order of the rules.</summary>
    internal List<long> Counters((byte Family, string Table) table)
    {
        uint sequence = _sequence++;
        List<long> packets = [];
        _socket.Send(NftBatch.DumpRules(sequence, table.Family, table.Table));
        int n;
        while ((n = _socket.Receive(_buffer)) > 0 && NftBatch.ReadCounters(_buffer.AsSpan(0, n), sequence, packets))
        {
            // Until the end of the dump.
        }

        return packets;
    }

    /// <summary>Whether each of the tables is there with rules in it.</summary>
    internal bool HaveRules(IEnumerable<(byte Family, string Table)> tables) => tables.All(t =>
    {
        var names = new HashSet<string>();
        Collect(s => NftBatch.DumpRules(s, t.Family, t.Table), names);
        return names.Contains(t.Table);
    });

    /// <summary>Installs and removes an address's rules, to learn what the kernel takes; 0 or an errno(3).</summary>
    private int Try(IPAddress address, bool own)
    {
        string name = $"trial-{Environment.ProcessId}";
        var trial = new LeaseRules(name, address);
        var local = new LocalRules(name, address, address, LocalRules.LoopbackIndex, Mtu: 1500);
        int errno = Run(s => trial.Lay(s, rewrites: Rewrites));

        // Older kernels cannot have lo and an interface in one forwarding rule.
        if (errno == 0 && Environment.OSVersion.Version >= new Version(5, 5)
            && Run(s => local.Lay(s, 0, Rewrites, isFirst: true)) == 0)
        {
            _localFamilies.Add(address.AddressFamily);
            errno = Run(s => ForwardRules.Lift(s, [LeaseRules.Prefix + name]));
        }

        errno = errno == 0 ? Run(trial.Lift) : errno;
        if (errno == 0 && own && Run(s => trial.Lay(s, flags: NftBatch.OwnedTable, rewrites: Rewrites)) == 0)
        {
            TableFlags = NftBatch.OwnedTable;
            errno = Run(trial.Lift);
        }

        if (errno == 0)
        {
            _families.Add(address.AddressFamily);
        }

        return errno;
    }

    private void Names(byte family, HashSet<string> names) => Collect(s => NftBatch.DumpTables(s, family), names);

    private void Collect(Func<uint, byte[]> question, HashSet<string> names)
    {
        var found = new HashSet<string>();
        bool interrupted = true;
        for (int tries = 0; interrupted && tries < NetlinkCodec.DumpTries; tries++)
        {
            interrupted = false;
            found.Clear();
            uint sequence = _sequence++;
            _socket.Send(question(sequence));
            int n;
            while ((n = _socket.Receive(_buffer)) > 0
                && NftBatch.ReadTables(_buffer.AsSpan(0, n), sequence, found, ref interrupted))
            {
                // Until the end of the dump.
            }
        }

        names.UnionWith(found);
    }

    /// <summary>Carries out a transaction; 0, or the errno(3) of what failed: then nothing was done.</summary>
    internal int Run(Func<uint, NftBatch> make) => Run(make(_sequence).ToBytes());

    /// <summary>
    /// The same with a transaction as bytes, which may be carried out again and again: it is numbered anew.
    /// </summary>
    internal int Run(byte[] batch)
    {
        uint first = _sequence;
        NetlinkWriter.Renumber(batch, ref _sequence);

        // The last message is the transaction's end; the command before it alone is acknowledged when all is done.
        uint last = _sequence - 2;
        _socket.Send(batch);
        while (true)
        {
            int n = _socket.Receive(_buffer);
            if (n <= 0)
            {
                return TimedOut;
            }

            _messages.Clear();
            NetlinkCodec.Read(_buffer.AsSpan(0, n), _messages);
            foreach (var m in _messages)
            {
                // Answers to a transaction that failed before may still be there.
                if (m.Kind == NetlinkKind.Ack && m.Sequence >= first && (m.Errno != 0 || m.Sequence == last))
                {
                    return m.Errno;
                }
            }
        }
    }
}
