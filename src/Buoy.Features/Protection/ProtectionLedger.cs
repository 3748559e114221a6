using System.Net;
using Buoy.Control;
using Buoy.Membership;
using Buoy.Splice;
using AddressCounts = Buoy.Features.Protection.ProtectedConnections.AddressCounts;
using Reason = Buoy.Features.Protection.UnprotectedReasons.Reason;

namespace Buoy.Features.Protection;

/// <summary>
/// Collects what all members, including this one, have reported on connection protection, and draws conclusions from
/// it. It does no I/O.
/// </summary>
internal sealed class ProtectionLedger
{
    private const string NoReport = "it has not reported on connection protection";

    /// <summary>How long a new member may take to report, since it loads its BPF programs first.</summary>
    private const int GraceMs = 5000;

    private readonly Dictionary<uint, long> _since = [];
    private readonly Dictionary<uint, AddressCounts[]> _figures = [];
    private readonly Dictionary<uint, ProtectionStatusMessage> _notes = [];
    private readonly Dictionary<uint, IReadOnlyList<BackendFinding>?> _findings = [];
    private Dictionary<uint, ulong> _joined = [];

    /// <summary>The members of the view.</summary>
    public IReadOnlyCollection<uint> Members => _joined.Keys;

    /// <summary>
    /// Whether every member could continue connections. Only a node that has loaded its BPF programs sends counts.
    /// </summary>
    public bool AllAble => _joined.Count > 0 && Members.All(IsAble);

    /// <summary>No member has reported that it could not continue the connections of its own programs.</summary>
    public bool AllRouteLocally => Members.All(m => _notes.GetValueOrDefault(m)?.RoutesLocally != false);

    /// <summary>
    /// Whether every member reports that it could not continue connections, as happens in containers.
    /// </summary>
    public bool AllImpaired => Members.All(m => _notes.GetValueOrDefault(m)?.Impairment is not null);

    /// <summary>Whether any member protects connections. The others must then be ready to continue them.</summary>
    public bool AnyWants => Members.Any(m => _notes.GetValueOrDefault(m)?.Wants == true);

    /// <summary>
    /// Forgets the reports of members that left or restarted. A daemon that was restarted between two views may have
    /// another BUOY_SPLICE setting.
    /// </summary>
    public void OnView(IEnumerable<ViewMember> members, long now)
    {
        var before = _joined;
        _joined = members.ToDictionary(static m => m.NodeId, static m => m.Joined);
        foreach (uint gone in before.Except(_joined).Select(static m => m.Key))
        {
            _ = _figures.Remove(gone);
            _ = _notes.Remove(gone);
            _ = _findings.Remove(gone);
            _ = _since.Remove(gone);
        }

        foreach (uint member in Members)
        {
            _ = _since.TryAdd(member, now);
        }
    }

    public void Set(uint node, AddressCounts[] figures)
    {
        if (_joined.ContainsKey(node))
        {
            _figures[node] = figures;
        }
    }

    public void Set(uint node, ProtectionStatusMessage note)
    {
        if (_joined.ContainsKey(node))
        {
            _notes[node] = note;
        }
    }

    /// <param name="findings">Null if the node's balancers have reported nothing.</param>
    public void SetFindings(uint node, IReadOnlyList<BackendFinding>? findings)
    {
        if (_joined.ContainsKey(node))
        {
            _findings[node] = findings;
        }
    }

    /// <summary>
    /// Returns what the members' balancers have found about their backends, or null if none has reported.
    /// </summary>
    public IReadOnlyList<BackendReport>? Findings(Func<uint, string> name)
    {
        if (_findings.Values.All(static f => f is null))
        {
            return null;
        }

        return [
                .. from member in _findings.OrderBy(static m => m.Key)
                   from f in member.Value ?? []
                   let reason = f.Reason == UnprotectedReason.None ? new(BackendReport.Keywords, "")
                       : UnprotectedReasons.Of(f.Reason)
                   select new BackendReport(f.Section, name(member.Key), f.Front, reason.Label, reason.Text, f.Subject),
            ];
    }

    /// <summary>Whether another member has a floating IP, and continues its connections.</summary>
    public bool IsContinued(IPAddress address, uint own) =>
        Members.Any(m => m != own && IsAble(m) && _figures[m].Any(f => f.Holds && f.Address.Equals(address)));

    /// <summary>How many records a member keeps of addresses whose active node has fewer connections.</summary>
    public int KeptWithSurplus(uint node) => _figures.GetValueOrDefault(node, []).Where(kept => !kept.Holds
        && _figures.Values.SelectMany(static all => all).Where(f => f.Holds && f.Address.Equals(kept.Address))
            .Max(static f => (int?)f.Spliced) < kept.Spliced)
        .Sum(static kept => kept.Spliced);

    /// <summary>
    /// Returns the members that could not continue connections, except new ones that have had no time to report.
    /// </summary>
    public IReadOnlyList<ProtectionGapReport> Impairments(Func<uint, string> name, long now) =>
    [
        .. from member in Members.Order()
           let impairment = ImpairmentOf(member, now)
           where impairment is not null
           select new ProtectionGapReport(name(member), impairment),
    ];

    /// <summary>One entry for each floating IP with open connections.</summary>
    public IReadOnlyList<ProtectionReport> Shares(Func<uint, string> name) =>
        ProtectedConnections.Report(Kept(), Members.ToHashSet(), name);

    /// <summary>
    /// Returns the connections that <see cref="Shares"/> counts as open but not protected, grouped by reason.
    /// </summary>
    /// <param name="isOff">Whether a floating IP has no protection.</param>
    public IReadOnlyList<UnprotectedReport> Reasons(Func<uint, string> name, Func<IPAddress, bool> isOff)
    {
        var shares = Shares(name);
        return
        [
            .. from node in _figures.Keys.Order()
               from figure in _figures[node]
               where figure.Holds
               let address = figure.Address.ToString()
               from share in shares.Where(s => s.Address == address && s.Node == name(node)).Take(1)
               from part in Explain(node, figure, share.Protected, isOff(figure.Address))
               where part.Connections > 0
               group part.Connections by (address, share.Node, part.Reason) into same
               orderby same.Sum() descending
               select new UnprotectedReport(
                   same.Key.address, same.Key.Node, same.Key.Reason.Label, same.Sum(), same.Key.Reason.Text),
        ];
    }

    private bool IsAble(uint node) => _figures.ContainsKey(node) && _notes.GetValueOrDefault(node)?.Impairment is null;

    private string? ImpairmentOf(uint member, long now)
    {
        if (_notes.TryGetValue(member, out var note))
        {
            return note.Impairment;
        }

        return now - _since[member] < GraceMs ? null : NoReport;
    }

    /// <summary>
    /// Returns each member's counts, without the records of members that could not continue connections anyway.
    /// </summary>
    private Dictionary<uint, AddressCounts[]> Kept() => Members.ToDictionary(static m => m,
        m => IsAble(m) ? _figures[m] : [.. _figures.GetValueOrDefault(m, []).Where(static f => f.Holds)]);

    private IEnumerable<(Reason Reason, int Connections)> Explain(
        uint node, AddressCounts figure, int confirmed, bool isOff)
    {
        yield return (WhyUnconfirmed(node), figure.Spliced - confirmed);

        // Sockets and reasons are counted at different moments. The parts must still add up.
        int left = figure.WithSockets;
        var note = _notes.GetValueOrDefault(node);
        foreach (var count in (note?.Reasons ?? []).Where(c => c.Address.Equals(figure.Address)))
        {
            int connections = Math.Clamp(count.Connections, 0, Math.Max(left, 0));
            left -= connections;
            yield return (UnprotectedReasons.Of(count.Reason), connections);
        }

        yield return (isOff ? UnprotectedReasons.Off : UnprotectedReasons.Of(UnprotectedReason.Terminated), left);
    }

    private Reason WhyUnconfirmed(uint activeNode)
    {
        if (Members.Count == 1)
        {
            return UnprotectedReasons.Alone;
        }

        if (Members.Any(m => m != activeNode && !IsAble(m)))
        {
            return UnprotectedReasons.Of(UnprotectedReason.Successor);
        }

        return UnprotectedReasons.Unconfirmed;
    }
}
