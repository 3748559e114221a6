using Buoy.Control;
using Buoy.Service.Verdicts;

namespace Buoy.Features.Alerts.Planning;

/// <param name="Ms">The monotonic clock, which times all waits.</param>
/// <param name="Seconds">The cluster's time since 1970, for what is stored or compared between nodes.</param>
public readonly record struct AlertTime(long Ms, long Seconds)
{
    /// <summary>What the other clocks show that may have dated an incident lately.</summary>
    public IReadOnlyList<long>? OtherClocks { get; init; }
}

/// <summary>A message that is to be delivered, or the call of a heartbeat.</summary>
public sealed record AlertDelivery(AlertRecipient Recipient, StatusSample Status, IReadOnlyList<Incident> Incidents)
{
    /// <summary>It uses up the hour's messages, and says so.</summary>
    public bool IsLastOfHour { get; init; }

    public bool IsTest { get; init; }
}

/// <summary>
/// Decides what this node sends, and when (verdict.md, "Alerts"). There is no queue: each sample of the status is
/// compared with what a recipient has got last, so whatever is sent has the present state.
/// </summary>
/// <param name="others">The last report of each other member, which the caller keeps up to date.</param>
public sealed class AlertPlanner(uint self, IReadOnlyDictionary<uint, NodeAlerts> others)
{
    public const int MaxPerHour = 6;

    /// <summary>It is one sample short of a minute, so that no minute goes without a call.</summary>
    private const long HeartbeatMs = 55_000;

    /// <summary>After a node has joined, this is the time for all to exchange what they have sent.</summary>
    private const long ExchangeMs = 3000;

    /// <summary>An incident waits this long at most for a status that does not settle.</summary>
    private const long IncidentWaitMs = 45_000;

    /// <summary>
    /// An incident is in a sample within this time, so the clock that has dated it shows little more.
    /// </summary>
    private const long FreshSeconds = 120;

    private const long FirstRetryMs = 10_000, MaxRetryMs = 300_000;
    private const long HourSeconds = 3600, IncidentSeconds = 86_400;

    private readonly Dictionary<string, Attempts> _attempts = [];
    private StatusWatch _watch = new();
    private Dictionary<string, Sighting> _sightings = [];
    private IReadOnlyList<uint> _members = [];
    private long _quietUntil;

    public AlertBook Book { get; private set; } = AlertBook.Empty;

    /// <summary>What the other members must know to agree on the sender.</summary>
    public IReadOnlyList<SenderState> Own => [.. Book.Recipients.Select(recipient => _attempts[recipient.Id].State)];

    /// <param name="members">The one that has been a member longest comes first.</param>
    /// <param name="left">The nodes that left, including any that is already back with a new daemon.</param>
    public void OnView(IReadOnlyList<uint> members, IReadOnlyList<uint> left, AlertTime now)
    {
        if (members.Except(_members.Except(left)).Any())
        {
            _quietUntil = now.Ms + ExchangeMs;
        }

        _members = members;
    }

    public void OnBook(AlertBook book)
    {
        foreach (var recipient in book.Recipients)
        {
            _attempts.TryAdd(recipient.Id, new Attempts(recipient.Id));
            bool hasGotMessage = book.LastOf(recipient.Id)?.Serial != Book.LastOf(recipient.Id)?.Serial;
            if (hasGotMessage)
            {
                _attempts[recipient.Id].Clear();
            }
        }

        Book = book;
    }

    /// <summary>Returns what to deliver now. Each delivery must get its <see cref="OnResult"/>.</summary>
    public List<AlertDelivery> OnSample(StatusSample status, AlertTime now)
    {
        List<AlertDelivery> due = [];
        if (status.Summary.State == ServiceState.Unknown)
        {
            return due;
        }

        _watch.Note(status.Marks, now.Ms);
        _sightings = status.Incidents.DistinctBy(static incident => incident.Key).ToDictionary(
            static incident => incident.Key, i => _sightings.GetValueOrDefault(i.Key) ?? Sight(i, now));
        foreach (var recipient in Book.Recipients)
        {
            var attempts = _attempts[recipient.Id];
            bool mustWait = attempts.IsUnderWay || now.Ms < attempts.NotBefore || now.Ms < _quietUntil
                || IsPaused(recipient.Id, now);
            if (!mustWait && SenderOf(recipient.Id) == self && Plan(recipient, status, now) is { } delivery)
            {
                attempts.IsUnderWay = true;
                due.Add(delivery);
            }
        }

        return due;
    }

    /// <summary>Returns this node's new record for all nodes' books, or null if there is nothing to store.</summary>
    /// <param name="retryAfter">How long a recipient that has refused wants no request from any node.</param>
    public DeliveryRecord? OnResult(AlertDelivery delivery, string? error, AlertTime now, TimeSpan retryAfter = default)
    {
        string id = delivery.Recipient.Id;
        var attempts = _attempts[id];
        attempts.IsUnderWay = false;
        if (error is not null)
        {
            long lastTurn = Candidates(id).Select(static node => node.State.Turn).DefaultIfEmpty().Max();
            attempts.Fail(error, lastTurn + 1, now.Ms);
            attempts.Pause(retryAfter, now);
            return null;
        }

        attempts.Clear();
        if (delivery.Recipient.Kind == RecipientKind.Heartbeat)
        {
            attempts.NotBefore = now.Ms + HeartbeatMs;
            return null;
        }

        var own = Book.Records.Where(entry => entry.Node == self && entry.Record.Recipient == id);
        var sent = own.SelectMany(static entry => entry.Record.Sent).Where(alert => IsInHour(alert, now));

        // An incident that only seems old, to a clock that is ahead, must not be sent again after the correction.
        var told = Told(id);
        var incidents = delivery.Status.Incidents.Where(i => IsRecent(i, now) || told.Contains(i.Key));

        // The serial follows the clock, so that the later one of two partitions' messages counts as the last.
        long serial = Math.Max(now.Seconds, (Book.LastOf(id)?.Serial ?? 0) + 1);
        return new(id, serial, delivery.Status.Marks, [.. incidents.Select(static incident => incident.Key)],
            [.. sent, new SentAlert(now.Seconds, IsCritical(delivery.Status))]);
    }

    /// <summary>The cluster's time has jumped, so what this node has dated by it moves too.</summary>
    public void OnJump(long seconds)
    {
        foreach (var attempts in _attempts.Values)
        {
            attempts.Shift(seconds);
        }

        foreach (var sighting in _sightings.Values.Where(static sighting => sighting.IsFresh))
        {
            sighting.At += seconds;
        }
    }

    /// <summary>The samples stop, so nothing is known of the time until the next one.</summary>
    public void OnPause() => _watch = new();

    /// <summary>A test is the latest evidence of whether this node reaches the recipient.</summary>
    public void OnTest(string recipient, Receipt receipt, AlertTime now)
    {
        var attempts = _attempts[recipient];
        if (receipt.Error is not { } error)
        {
            attempts.Clear();
            return;
        }

        attempts.Note(error);
        attempts.Pause(receipt.RetryAfter, now);
    }

    /// <summary>Returns null if there is no recipient.</summary>
    public AlertReport? Report(Func<uint, string> nameOf)
    {
        if (Book.Recipients.Count == 0)
        {
            return null;
        }

        var complete = _members.Where(node => Book.Recipients.All(r => StateOn(node, r.Id) is not null));
        var failures =
            from recipient in Book.Recipients
            let nodes = Candidates(recipient.Id)
            where nodes.TrueForAll(static node => node.State.Error is not null)
            from node in nodes
            select new AlertOutcome($"{recipient}", nameOf(node.Node), node.State.Error);
        var errors =
            from recipient in Book.Recipients
            from node in Candidates(recipient.Id)
            where node.State.Error is not null
            select new AlertOutcome($"{recipient}", nameOf(node.Node), node.State.Error);
        return new([.. Book.Recipients.Select(static recipient => $"{recipient}")], Book.MutedUntil,
            [.. complete.Select(nameOf)], [.. failures]) { Errors = [.. errors] };
    }

    private static bool IsCritical(StatusSample status) => status.Summary.State == ServiceState.Critical;

    /// <summary>The next hour counts too, because a clock may have been set back.</summary>
    private static bool IsInHour(SentAlert alert, AlertTime now) => Math.Abs(now.Seconds - alert.At) <= HourSeconds;

    /// <summary>
    /// An incident has the time of the node that recorded it. A new one is converted to the cluster's.
    /// </summary>
    private static Sighting Sight(Incident incident, AlertTime now)
    {
        long at = incident.At.ToUnixTimeSeconds();
        long[] clocks = [now.Seconds, .. now.OtherClocks ?? []];
        foreach (long clock in clocks.Where(clock => Math.Abs(clock - at) <= FreshSeconds))
        {
            return new(now.Ms, IsFresh: true) { At = at + now.Seconds - clock };
        }

        return new(now.Ms, IsFresh: false) { At = at };
    }

    private long TimeOf(Incident incident) =>
        _sightings.GetValueOrDefault(incident.Key)?.At ?? incident.At.ToUnixTimeSeconds();

    private bool IsRecent(Incident incident, AlertTime now) => now.Seconds - TimeOf(incident) < IncidentSeconds;

    private HashSet<string> Told(string recipient) =>
        [.. Book.RecordsOf(recipient).SelectMany(static record => record.Incidents)];

    /// <summary>A time that lies further ahead than any pause comes from a wrong clock.</summary>
    private bool IsPaused(string recipient, AlertTime now) => Candidates(recipient)
        .Exists(node => node.State.PausedUntil - now.Seconds is > 0 and <= 2 * HourSeconds);

    /// <summary>A node that has failed goes to the end of the line, because its network may be the fault.</summary>
    private uint? SenderOf(string recipient) =>
        Candidates(recipient).OrderBy(static node => node.State.Turn).Select(static node => (uint?)node.Node)
            .FirstOrDefault();

    private List<(uint Node, SenderState State)> Candidates(string recipient) =>
    [
        .. from node in _members
           let state = StateOn(node, recipient)
           where state is not null
           select (node, state),
    ];

    private SenderState? StateOn(uint node, string recipient)
    {
        if (node == self)
        {
            return _attempts[recipient].State;
        }

        return others.GetValueOrDefault(node)?.Recipients.FirstOrDefault(state => state.Recipient == recipient);
    }

    private AlertDelivery? Plan(AlertRecipient recipient, StatusSample status, AlertTime now)
    {
        // A mere doubt does not stop the heartbeat, because its service would then report an outage.
        if (recipient.Kind == RecipientKind.Heartbeat)
        {
            return status.Summary.Served == false ? null : new(recipient, status, []);
        }

        if (now.Seconds < Book.MutedUntil)
        {
            return null;
        }

        // An incident waits for the status to settle, so that a crash and its lasting result make one message.
        var incidents = UntoldIncidents(recipient, status, now);
        bool hasIncident = incidents.Exists(i => _watch.IsSettled || now.Ms - _sightings[i.Key].Ms >= IncidentWaitMs);
        if (!hasIncident && !_watch.HasOutdated(Book.LastOf(recipient.Id)?.Marks ?? []))
        {
            return null;
        }

        // A flapping warning must not hide an outage for the rest of the hour.
        var sent = Book.RecordsOf(recipient.Id).SelectMany(static r => r.Sent).Where(a => IsInHour(a, now)).ToList();
        bool isFirstCritical = IsCritical(status) && !sent.Exists(static alert => alert.IsCritical);
        if (sent.Count >= MaxPerHour && !isFirstCritical)
        {
            return null;
        }

        return new(recipient, status, incidents) { IsLastOfHour = sent.Count + 1 >= MaxPerHour };
    }

    private List<Incident> UntoldIncidents(AlertRecipient recipient, StatusSample status, AlertTime now)
    {
        long from = Math.Max(recipient.AddedAt, Book.MutedUntil);
        var told = Told(recipient.Id);
        return [.. status.Incidents.Where(incident =>
            TimeOf(incident) >= from && IsRecent(incident, now) && !told.Contains(incident.Key))];
    }

    /// <param name="Ms">When this node first saw the incident.</param>
    /// <param name="IsFresh">Whether it had just happened then.</param>
    private sealed record Sighting(long Ms, bool IsFresh)
    {
        /// <summary>When it happened, in the cluster's time.</summary>
        public long At { get; set; }
    }

    /// <summary>This node's deliveries to one recipient.</summary>
    private sealed class Attempts(string recipient)
    {
        private long _retryMs = FirstRetryMs;

        public SenderState State { get; private set; } = new(recipient, 0, null);

        public bool IsUnderWay { get; set; }

        public long NotBefore { get; set; }

        public void Fail(string error, long turn, long nowMs)
        {
            State = State with { Turn = turn, Error = error };
            NotBefore = nowMs + _retryMs;
            _retryMs = Math.Min(2 * _retryMs, MaxRetryMs);
        }

        public void Note(string error) => State = State with { Error = error };

        /// <summary>An hour is the limit, so that one wrong value cannot hide an outage for days.</summary>
        public void Pause(TimeSpan time, AlertTime now)
        {
            long seconds = Math.Min((long)Math.Ceiling(time.TotalSeconds), HourSeconds);
            State = State with { PausedUntil = seconds > 0 ? now.Seconds + seconds + 1 : 0 };
        }

        public void Shift(long seconds) =>
            State = State with { PausedUntil = State.PausedUntil > 0 ? State.PausedUntil + seconds : 0 };

        public void Clear()
        {
            State = State with { Turn = 0, Error = null, PausedUntil = 0 };
            NotBefore = 0;
            _retryMs = FirstRetryMs;
        }
    }
}
