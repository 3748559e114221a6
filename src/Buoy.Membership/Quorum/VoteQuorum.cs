namespace Buoy.Membership.Quorum;

/// <summary>A member's quorum state, which it sends to the others on each new ring and whenever it changes.</summary>
/// <param name="DeviceVotes">The votes that the quorum device casts for this member, or 0 if it casts none.</param>
/// <param name="MasterWins">
/// True if the device votes for this member and that vote alone gives quorum (master_wins).
/// </param>
public sealed record QuorumRecord(
    uint NodeId, int Votes, int ExpectedVotes, bool Quorate, bool WaitForAllArmed, int DeviceVotes = 0,
    bool MasterWins = false);

/// <summary>The state of the quorum device, as its <see cref="IQuorumProvider"/> reports it.</summary>
/// <param name="Registered">True if a provider is registered for the device.</param>
/// <param name="Alive">True if the device has responded within its timeout.</param>
/// <param name="Casts">True if the device votes for this node.</param>
/// <param name="MasterWins">
/// True if a partition with the device's vote is quorate however many other votes are missing.
/// </param>
/// <param name="Ring">
/// The ring that the vote is for. A new ring has no device votes until the device has voted on it.
/// </param>
public readonly record struct QuorumDevice(
    bool Registered, bool Alive, bool Casts, bool MasterWins, RingId Ring = default)
{
    /// <summary>True if the device's votes count for this node on the ring that it voted on.</summary>
    public bool Counts => Registered && Alive && Casts;
}

/// <summary>
/// Implements votequorum(5). Votes are counted on each new ring, once the records of all members have arrived.
/// <list type="number">
/// <item>Expected votes rise to the votes present. A node without quorum adopts a quorate member's value.</item>
/// <item>Quorum is half of the highest expected votes (or of the votes present), plus one. It never falls by
/// itself.</item>
/// <item>With two_node and at most two members, quorum is 1.</item>
/// <item>wait_for_all is armed at start and whenever quorum is lost. While it is armed, quorum needs all votes.</item>
/// </list>
/// <list type="bullet">
/// <item>auto_tie_breaker: exactly half of the votes is quorate, if the rest cannot have a majority and the tie-breaker
/// favours this half.</item>
/// <item>last_man_standing: one window after a loss, the remaining nodes, if quorate, set the expected votes to their
/// own number.</item>
/// <item>allow_downscale: after a clean leave, the expected votes fall to the votes present, but not below the
/// configured value.</item>
/// <item>expected_votes_tracking: the highest expected votes ever seen are the minimum after a restart.</item>
/// <item>A quorum device's votes count while it is registered, alive and voting for this node on this ring.</item>
/// </list>
/// </summary>
public sealed class VoteQuorum
{
    private readonly uint _myId;
    private QuorumSettings _settings;
    private IReadOnlyList<QuorumRecord> _present = [];
    private uint[] _before = [];
    private long _holdAloneUntil;
    private bool _held;
    private long _windowEnd = long.MaxValue;
    private uint[] _lastQuorate = [];
    private readonly List<uint[]> _unresolved = [];
    private QuorumDevice _device;
    private RingId _ring;
    private bool _isDeaf;

    /// <summary>Creates the state of a node that has not seen any other node yet.</summary>
    /// <param name="holdAloneUntil">
    /// A node that has just started and is alone is not quorate before this time (ms), even if the settings allow it.
    /// The others may be starting too, and nodes that meet a moment later must not already have started resources on
    /// their own.
    /// </param>
    /// <param name="tracked">
    /// The highest expected votes ever seen if expected_votes_tracking is on, and otherwise 0.
    /// </param>
    public VoteQuorum(QuorumSettings settings, uint myId, int votes, long holdAloneUntil = 0, int tracked = 0)
    {
        _holdAloneUntil = holdAloneUntil;
        _settings = settings;
        _myId = myId;
        Votes = votes;
        ExpectedVotes = Math.Max(settings.ExpectedVotes, tracked);
        HighestExpected = ExpectedVotes;
        HighestEver = ExpectedVotes;
        WaitForAllArmed = settings.WaitForAll;
        Quorum = (ExpectedVotes / 2) + 1;
    }

    /// <summary>Votes of this node.</summary>
    public int Votes { get; private set; }

    /// <summary>Highest expected votes this node ever saw; it never falls.</summary>
    public int HighestEver { get; private set; }

    /// <summary>The device as its provider last reported it.</summary>
    public QuorumDevice Device => _device;

    /// <summary>Expected votes now.</summary>
    public int ExpectedVotes { get; private set; }

    /// <summary>Highest expected votes of a member.</summary>
    public int HighestExpected { get; private set; }

    /// <summary>Votes present.</summary>
    public int TotalVotes { get; private set; }

    /// <summary>Votes needed.</summary>
    public int Quorum { get; private set; }

    public bool Quorate { get; private set; }

    /// <summary>True while wait_for_all is still waiting for all nodes.</summary>
    public bool WaitForAllArmed { get; private set; }

    /// <summary>
    /// When <see cref="OnTimer"/> must be called, in ms of the caller's clock, or <see cref="long.MaxValue"/> for
    /// never.
    /// </summary>
    public long Deadline => Math.Min(_windowEnd, _held ? _holdAloneUntil : long.MaxValue);

    /// <summary>The quorum flags, as corosync-quorumtool shows them.</summary>
    public IReadOnlyList<string> Flags =>
    [
        .. _settings.TwoNode ? (string[])["2Node"] : [],
        .. Quorate ? (string[])["Quorate"] : [],
        .. _settings.WaitForAll ? (string[])["WaitForAll"] : [],
        .. _settings.LastManStanding ? (string[])["LastManStanding"] : [],
        .. _settings.AutoTieBreaker is not null ? (string[])["AutoTieBreaker"] : [],
        .. _settings.AllowDownscale ? (string[])["AllowDownscale"] : [],
        .. _settings.DeviceVotes > 0 ? (string[])["Qdevice"] : [],
    ];

    /// <summary>The record that this node sends to the other members.</summary>
    public QuorumRecord MyRecord => new(
        _myId, Votes, ExpectedVotes, Quorate, WaitForAllArmed, DeviceCounts ? _settings.DeviceVotes : 0,
        DeviceCounts && _device.MasterWins);

    private bool DeviceCounts => _device.Counts && _device.Ring == _ring;

    /// <summary>
    /// Returns the last time at which enough members for quorum were still on this node's ring, so that no other
    /// partition can have had quorum then. Returns <see cref="long.MaxValue"/> if this node needs no other for quorum,
    /// or has no quorum to lose.
    /// </summary>
    /// <param name="togetherAt">When a member was last known to be on this node's ring.</param>
    public long BackedAt(Func<uint, long> togetherAt)
    {
        long At(QuorumRecord m) => m.NodeId == _myId ? long.MaxValue : togetherAt(m.NodeId);
        if (!Quorate)
        {
            return long.MaxValue;
        }

        // Add members, the most recently seen first, until they would have quorum by themselves.
        var backers = new List<QuorumRecord>(_present.Count);
        long at = long.MaxValue;
        foreach (var member in _present.OrderByDescending(At))
        {
            backers.Add(member);
            at = At(member);
            if (WouldBeQuorate(backers))
            {
                break;
            }
        }

        return at;
    }

    /// <summary>The members that could each be lost without the remaining ones losing quorum.</summary>
    public IEnumerable<uint> Dispensable =>
        _present.Where(lost => Quorate && WouldBeQuorate([.. _present.Except([lost])]))
            .Select(static lost => lost.NodeId);

    private bool WouldBeQuorate(List<QuorumRecord> members)
    {
        int votes = members.Sum(static m => m.Votes) + (DeviceCounts ? _settings.DeviceVotes : 0);
        uint[] Ids(IEnumerable<QuorumRecord> of) => [.. of.Select(static m => m.NodeId)];
        if (votes >= Quorum || members.Exists(static m => m.DeviceVotes > 0 && m.MasterWins))
        {
            return true;
        }

        return _settings.AutoTieBreaker is { } tie && votes == ExpectedVotes / 2
            && tie.Favours(Ids(members), Ids(_present), _lastQuorate);
    }

    /// <summary>
    /// Called when this node is on a new ring. From then on <see cref="MyRecord"/> applies to that ring.
    /// </summary>
    public void OnRing(RingId ring) => _ring = ring;

    /// <summary>
    /// Called when a ring of these members broke up before all records had arrived here. Other nodes may have received
    /// them and taken that ring as the last quorate membership. So until this node is quorate again, it must also win
    /// the tie-break among these members.
    /// </summary>
    public void OnUnresolved(IReadOnlyCollection<uint> members)
    {
        int votes = members.Sum(id => _present.FirstOrDefault(m => m.NodeId == id)?.Votes ?? _settings.DefaultVotes);
        if (_settings.AutoTieBreaker is not null && votes >= ExpectedVotes / 2)
        {
            _unresolved.Add([.. members]);
        }
    }

    /// <summary>
    /// Counts the votes of a new ring, once the records of all members, including this node, have arrived.
    /// </summary>
    /// <param name="leftCleanly">
    /// Whether a member of the previous ring sent a Leave message. All members see the same value.
    /// </param>
    public void OnMembers(long now, IReadOnlyList<QuorumRecord> members, bool leftCleanly = false)
    {
        _before = [.. _present.Select(m => m.NodeId)];
        _present = members;
        _held = now < _holdAloneUntil && members.Count == 1;
        if (!_held)
        {
            _holdAloneUntil = 0;
        }

        if (!Quorate && members.Where(m => m.NodeId != _myId && m.Quorate).OrderBy(m =>
            m.NodeId).FirstOrDefault() is { } quorate)
        {
            ExpectedVotes = quorate.ExpectedVotes;
        }

        bool downscale = _settings.AllowDownscale && leftCleanly;
        if (downscale)
        {
            int votes = Math.Max(_settings.ExpectedVotes, members.Sum(m => m.Votes));
            ExpectedVotes = Math.Min(ExpectedVotes, votes);
            _present = [.. members.Select(m => m with { ExpectedVotes = Math.Min(m.ExpectedVotes, votes) })];
        }

        bool armed = WaitForAllArmed;
        if (members.Any(m => m.NodeId != _myId && m.Quorate && !m.WaitForAllArmed))
        {
            WaitForAllArmed = false;
        }

        Recompute(mayFall: downscale);

        // If there is no quorum now, the quorate member has lost it on this ring and waits for all again. A node that
        // disarmed wait_for_all because of that member must do the same, or the members of a later view would disagree.
        WaitForAllArmed |= armed && !Quorate;
        ArmLastManStanding(now);
    }

    /// <summary>
    /// Handles two timers. One ends the hold on a node that started alone. The other ends last_man_standing's window,
    /// after which the remaining nodes, if quorate, become the expected votes.
    /// </summary>
    public void OnTimer(long now)
    {
        if (_held && now >= _holdAloneUntil)
        {
            _held = false;
            Recompute(mayFall: false);
        }

        if (now < _windowEnd)
        {
            return;
        }

        _windowEnd = long.MaxValue;
        if (Quorate)
        {
            SetExpected(_present.Count);
        }
    }

    private void ArmLastManStanding(long now)
    {
        bool lost = _before.Except(_present.Select(m => m.NodeId)).Any();
        if (!_settings.LastManStanding || !lost)
        {
            return;
        }

        bool tied = _settings.AutoTieBreaker is not null && _present.Count <= Quorum && Quorate;
        if (_present.Count >= Quorum || tied)
        {
            _windowEnd = now + _settings.LastManStandingWindow;
        }
    }

    private bool TieIsMine()
    {
        uint[] present = [.. _present.Select(m => m.NodeId)];
        return _settings.AutoTieBreaker is { } tie && TotalVotes == ExpectedVotes / 2
            && _before.Length - present.Length < Quorum
            && tie.Favours(present, _before, _lastQuorate) && _unresolved.TrueForAll(m => tie.Favours(present, m, m));
    }

    /// <summary>
    /// Checks an operator's request to set the expected votes. Returns the reason to refuse it, or null.
    /// </summary>
    public string? RefusesExpected(int votes)
    {
        if (votes < TotalVotes)
        {
            return $"expected votes {votes} are less than the {TotalVotes} votes present";
        }

        int quorum = (votes / 2) + 1;
        if (Quorate && quorum > TotalVotes)
        {
            return $"expected votes {votes} need {quorum} votes, with {TotalVotes} present quorum would be lost";
        }

        return null;
    }

    /// <summary>Sets the expected votes. Every member applies this at the same point in the total order.</summary>
    public void SetExpected(int votes)
    {
        ExpectedVotes = votes;
        _present = [.. _present.Select(m => m with { ExpectedVotes = votes })];
        Recompute(mayFall: true);
    }

    /// <summary>
    /// Applies reloaded settings. As votequorum(5) says, only votes, expected_votes and two_node (with the wait_for_all
    /// that it implies) change at run time. If no provider was configured before, all settings are applied.
    /// </summary>
    /// <param name="votes">This node's votes.</param>
    /// <param name="listed">Votes by node id as the node list now has them.</param>
    public void Reload(QuorumSettings settings, int votes, IReadOnlyDictionary<uint, int> listed)
    {
        if (_settings.Enabled)
        {
            _settings = _settings with
            {
                ExpectedVotes = settings.ExpectedVotes, TwoNode = settings.TwoNode,
                WaitForAll = settings.TwoNode != _settings.TwoNode ? settings.WaitForAll : _settings.WaitForAll,
            };
        }
        else
        {
            _settings = settings;
        }

        Votes = votes;
        _present = [.. _present.Where(m => m.NodeId == _myId || listed.Count == 0 || listed.ContainsKey(m.NodeId))
            .Select(m => m with
            {
                Votes = m.NodeId == _myId ? votes : listed.GetValueOrDefault(m.NodeId, m.Votes),
            })];
        SetExpected(settings.ExpectedVotes);
    }

    /// <summary>Handles a member's updated record, sent without a new ring.</summary>
    public void OnRecord(QuorumRecord record)
    {
        if (record.NodeId != _myId && _present.Any(m => m.NodeId == record.NodeId))
        {
            _present = [.. _present.Select(m => m.NodeId == record.NodeId ? record : m)];
            Recompute(mayFall: false);
        }
    }

    /// <summary>
    /// Sets whether this node is unable to receive on any link. Other nodes could then have quorum without it knowing,
    /// so it has no quorum, whatever the settings allow a single node.
    /// </summary>
    /// <param name="holdAloneUntil">
    /// For a node that can receive again: the end of the same hold as for a node that has just started.
    /// </param>
    public void SetDeaf(bool deaf, long holdAloneUntil = 0)
    {
        _isDeaf = deaf;
        _holdAloneUntil = holdAloneUntil;
        _held = holdAloneUntil > 0 && _present.Count == 1;
        Recompute(mayFall: false);
    }

    /// <summary>
    /// Applies a report of the device's provider. The caller must then send <see cref="MyRecord"/> to the other
    /// members.
    /// </summary>
    public void SetDevice(QuorumDevice device)
    {
        _device = device;
        _present = [.. _present.Select(m => m.NodeId == _myId ? MyRecord : m)];
        Recompute(mayFall: false);
    }

    /// <summary>corosync-cmapctl quorum.cancel_wait_for_all: do not wait for the others.</summary>
    public void CancelWaitForAll()
    {
        WaitForAllArmed = false;
        Recompute(mayFall: false);
    }

    private void Recompute(bool mayFall)
    {
        bool cast = DeviceCounts && _settings.DeviceVotes > 0;
        TotalVotes = _present.Sum(m => m.Votes) + (cast ? _settings.DeviceVotes : 0);
        ExpectedVotes = Math.Max(ExpectedVotes, TotalVotes);
        HighestExpected = _present.Select(m => m.ExpectedVotes).Append(ExpectedVotes).Max();
        int quorum = (Math.Max(HighestExpected, TotalVotes) / 2) + 1;
        HighestEver = Math.Max(HighestEver, HighestExpected);
        if (!mayFall && !_settings.TwoNode)
        {
            quorum = Math.Max(quorum, Quorum);
        }

        int voters = _present.Count + (cast ? 1 : 0);
        Quorum = _settings.TwoNode && voters <= 2 ? 1 : quorum;
        bool was = Quorate;
        bool masterWins = _present.Any(m => m.DeviceVotes > 0 && m.MasterWins);
        bool enough = (TotalVotes >= Quorum || TieIsMine() || masterWins)
            && !(WaitForAllArmed && TotalVotes != ExpectedVotes);
        Quorate = _settings.Enabled && enough && !_held && !_isDeaf;
        if (Quorate)
        {
            WaitForAllArmed = false;
            _unresolved.Clear();
            _lastQuorate = [.. _present.Select(m => m.NodeId)];
        }
        else if (was)
        {
            WaitForAllArmed = _settings.WaitForAll;
        }
    }
}
