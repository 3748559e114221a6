using System.Buffers.Binary;

namespace Buoy.Network.NodeHealth;

/// <summary>
/// The nodes check each other's ports, because a node cannot see its own firewall. This decides which check is due,
/// and what the reports mean. Nothing is reported while all ports are open. The class does no I/O.
/// <code>
/// a report: for each result, the checked node 4 | port 2 | is open 1
/// </code>
/// </summary>
internal sealed class PortChecks(uint own)
{
    /// <summary>The interval between the checks of a port that is in doubt. It is also their timeout.</summary>
    public const int UrgentMs = 200;

    /// <summary>
    /// The normal interval between checks, and that for a port that is closed here too. The second is long because
    /// firewalls log what they drop.
    /// </summary>
    public const int CalmMs = 2000, SeldomMs = 30_000;

    private const int ClosedMisses = 4, UrgentMisses = 24, RecentMs = 5000, ResultBytes = 7;
    private readonly Dictionary<(uint Node, ushort Port), (int Misses, long At)> _checks = [];

    /// <summary>From when to when a port was reported as closed, on any node.</summary>
    private readonly Dictionary<ushort, (long Since, long Last)> _disputes = [];
    private readonly Dictionary<ushort, (uint By, bool IsOpen, long At)> _own = [];
    private readonly List<byte> _report = [];

    /// <summary>This node's closed ports, and when the last check of each began.</summary>
    public IEnumerable<(ushort Port, long At)> Closed(long now) =>
        from port in _own
        where !port.Value.IsOpen && now - port.Value.At < SeldomMs + RecentMs
        select (port.Key, port.Value.At - UrgentMs);

    public long DueAt(uint node, ushort port)
    {
        if (!_checks.TryGetValue((node, port), out var last))
        {
            return 0;
        }

        bool isUrgent = last.Misses > 0
            ? last.Misses < UrgentMisses
            : _disputes.TryGetValue(port, out var dispute) && last.At - dispute.Since < RecentMs;
        int every = CalmMs;
        if (isUrgent)
        {
            every = UrgentMs;
        }
        else if (last.Misses > 0 && _own.TryGetValue(port, out var here) && !here.IsOpen)
        {
            every = SeldomMs;
        }

        return ((last.At / every) + 1) * every;
    }

    /// <param name="isOpen">Whether the port is open, or null if this node could not check it.</param>
    public void OnResult(uint node, ushort port, bool? isOpen, long began)
    {
        int misses = _checks.GetValueOrDefault((node, port)).Misses;
        int newMisses = isOpen == false ? misses + 1 : 0;
        long checkedAt = isOpen is null ? began + SeldomMs : began;
        _checks[(node, port)] = (newMisses, checkedAt);
        bool reportsClosed = newMisses >= ClosedMisses;
        bool reportsOpen = isOpen == true && (misses >= ClosedMisses || IsDisputed(port, began));
        if (reportsClosed || reportsOpen)
        {
            Span<byte> result = stackalloc byte[ResultBytes];
            BinaryPrimitives.WriteUInt32BigEndian(result, node);
            BinaryPrimitives.WriteUInt16BigEndian(result[4..], port);
            result[6] = isOpen == true ? (byte)1 : (byte)0;
            _report.AddRange(result);
        }
    }

    /// <summary>Returns the pending report and clears it. It is empty if there is nothing to report.</summary>
    public byte[] TakeReport()
    {
        byte[] report = [.. _report];
        _report.Clear();
        return report;
    }

    /// <summary>Returns this node's ports that the report calls open.</summary>
    public List<ushort> Receive(uint from, ReadOnlySpan<byte> report, long now)
    {
        List<ushort> open = [];
        for (; report.Length >= ResultBytes; report = report[ResultBytes..])
        {
            ushort port = BinaryPrimitives.ReadUInt16BigEndian(report[4..]);
            bool isOpen = report[6] == 1;
            if (!isOpen)
            {
                _disputes[port] = (IsDisputed(port, now) ? _disputes[port].Since : now, now);
            }

            // If a third node can connect, the fault is between this node and the sender.
            bool isRefuted = !isOpen && _own.TryGetValue(port, out var last) && last.IsOpen && last.By != from
                && now - last.At < RecentMs;
            if (BinaryPrimitives.ReadUInt32BigEndian(report) == own && !isRefuted)
            {
                _own[port] = (from, isOpen, now);
                if (isOpen)
                {
                    open.Add(port);
                }
            }
        }

        return open;
    }

    /// <summary>
    /// Forgets the checks and the reports of nodes that have left. Their checks did not fail because of a firewall.
    /// </summary>
    public void Keep(IReadOnlyCollection<uint> nodes)
    {
        _checks.Keys.Where(c => !nodes.Contains(c.Node)).ToList().ForEach(c => _checks.Remove(c));
        _own.Where(p => !nodes.Contains(p.Value.By)).ToList().ForEach(p => _own.Remove(p.Key));
    }

    private bool IsDisputed(ushort port, long now) => _disputes.TryGetValue(port, out var d) && now - d.Last < RecentMs;
}
