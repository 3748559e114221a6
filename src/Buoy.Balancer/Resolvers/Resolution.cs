using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Buoy.Balancer.Resolvers;

/// <summary>How the last round of a resolution ended; each has its <c>hold</c> time.</summary>
public enum ResolutionStatus
{
    /// <summary>No round ended yet.</summary>
    None,
    Valid,
    Nx,
    Refused,
    Timeout,
    Other,
}

/// <summary>What the caller must do after a step of a resolution.</summary>
public enum ResolutionEffect
{
    None,

    /// <summary>Send <see cref="Resolution.QueryId"/> for <see cref="Resolution.QueryType"/> to every
    /// nameserver.</summary>
    Ask,

    /// <summary>A round has ended, with its result in <see cref="Resolution.Status"/> and the addresses.</summary>
    Ended,
}

/// <summary>
/// The resolution of one name in one resolvers section (configuration manual 5.3.2), shared by all servers with that
/// name. It does no I/O. A round queries the preferred address family, and then the other one. It takes the first
/// response with records, and otherwise waits for all nameservers. An address is removed only by a valid response, or
/// by failures that last a whole <c>hold</c> time. Rounds begin every <c>timeout resolve</c>. As in HAProxy, the TTL of
/// records is ignored.
/// </summary>
public sealed class Resolution(ResolversConfig section, string name, bool preferIpv4, Func<ushort> newId)
{
    /// <summary>The maximum number of services kept for one name. Any more could not get a server anyway.</summary>
    private const int MaxServices = 4096;

    private readonly List<(IPAddress Address, long Seen)> _records = [];
    private readonly Dictionary<Target, (DnsService Service, long Seen, int Number)> _services = [];
    private readonly Dictionary<int, DnsOutcome> _failed = [];
    private int _numbers;
    private int _triesLeft;
    private bool _bothAsked;
    private ResolutionStatus _failure;

    /// <summary>The start of the first round since the last valid answer.</summary>
    private long _failingSince;

    /// <summary>Addresses of the preferred family are in use.</summary>
    private bool _hasPreferred;

    /// <summary>The weight of a service that no answer has named yet.</summary>
    public const int Unconfirmed = -1;

    /// <summary>The section that it belongs to.</summary>
    public ResolversConfig Section => section;

    /// <summary>The name that is resolved.</summary>
    public string Name => name;

    /// <summary>
    /// True for a SRV name, which begins with an underscore. SRV records are then queried instead of addresses.
    /// </summary>
    public bool IsService { get; } = name.StartsWith('_');

    /// <summary>The known services, the newest first, each with an increasing sequence number.</summary>
    public IEnumerable<(DnsService Service, int Number)> Services =>
        _services.Values.OrderByDescending(static s => s.Number).Select(static s => (s.Service, s.Number));

    /// <summary>True if IPv4 addresses are queried first.</summary>
    public bool PreferIpv4 => preferIpv4;

    /// <summary>True while a query is pending.</summary>
    public bool Asking { get; private set; }

    /// <summary>The id of the pending query.</summary>
    public ushort QueryId { get; private set; }

    /// <summary>The record type of the pending query.</summary>
    public DnsType QueryType { get; private set; } = First(section, name, preferIpv4);

    /// <summary>When <see cref="OnDeadline"/> is due, in ms.</summary>
    public long Deadline { get; private set; }

    /// <summary>The result of the last round.</summary>
    public ResolutionStatus Status { get; private set; }

    /// <summary>Addresses known now, those of the last answer first.</summary>
    public IEnumerable<IPAddress> Addresses => _records.Select(r => r.Address);

    /// <summary>The address, if exactly one is known.</summary>
    public IPAddress? OnlyAddress => _records is [var only] ? only.Address : null;

    private DnsType Preferred => First(section, name, preferIpv4);

    /// <summary>Notes the address with which a server has started.</summary>
    public void NoteInitial(IPAddress address)
    {
        if (Status == ResolutionStatus.None)
        {
            bool isIpv4 = address.AddressFamily == AddressFamily.InterNetwork;
            bool prefersIpv4 = Preferred == DnsType.A;
            _hasPreferred |= isIpv4 == prefersIpv4;
        }
    }

    /// <summary>
    /// Adds a service from a server state file, and returns its number. It is held like one from an earlier response.
    /// </summary>
    public int Restore(string host, int port, long now)
    {
        if (_services.TryGetValue(new(host, port), out var known))
        {
            return known.Number;
        }

        _services.Add(new(host, port), (new(host, port, 0, Unconfirmed, []), now - 1, ++_numbers));
        return _numbers;
    }

    /// <summary>Called when a round is due or a response is late.</summary>
    public ResolutionEffect OnDeadline(long now)
    {
        if (!Asking)
        {
            _triesLeft = Math.Max(1, section.ResolveRetries);
            _bothAsked = IsService || section.Family is not null;
            if (Status is ResolutionStatus.None or ResolutionStatus.Valid)
            {
                _failingSince = now;
            }

            return Ask(Preferred, now);
        }

        // From the third try on, the other family may be queried, because some nameservers drop all queries of one
        // type.
        _triesLeft--;
        if ((_triesLeft == Math.Max(1, section.ResolveRetries - 2) || _failed.Count > 0) && MayAskOther(now))
        {
            return AskOther(now);
        }

        // The id stays, so that a late answer to an earlier try counts.
        Deadline = now + section.TimeoutRetry;
        return _triesLeft > 0 ? ResolutionEffect.Ask : End(_failure, now);
    }

    /// <summary>Called when a nameserver has responded or could not be queried.</summary>
    public ResolutionEffect OnAnswer(int nameServer, DnsAnswer answer, long now)
    {
        if (!Asking)
        {
            return ResolutionEffect.None;
        }

        if (answer.Outcome == DnsOutcome.Valid || answer.Services.Count > 0)
        {
            Learn(answer, now);
            return End(ResolutionStatus.Valid, now);
        }

        _failed[nameServer] = answer.Outcome;
        _failure = Of(answer.Outcome);
        if (_failed.Count < section.NameServers.Count)
        {
            return ResolutionEffect.None;
        }

        if (MayAskOther(now))
        {
            return AskOther(now);
        }

        return End(_failure, now);
    }

    /// <summary>
    /// Returns true if the other address family may be queried. If the preferred family is in use, all nameservers must
    /// report that it has no address, or the hold time must have passed.
    /// </summary>
    private bool MayAskOther(long now) => !_bothAsked && (!_hasPreferred || now - _failingSince >= Hold(_failure)
        || _failed.Values.Count(static o => o is DnsOutcome.NoAddress or DnsOutcome.Nx) == section.NameServers.Count);

    private int Hold(ResolutionStatus failure) => failure switch
    {
        ResolutionStatus.Nx => section.HoldNx,
        ResolutionStatus.Refused => section.HoldRefused,
        ResolutionStatus.Timeout => section.HoldTimeout,
        _ => section.HoldOther,
    };

    /// <summary>Returns true if the failure has lasted for its hold time, so that servers lose their address.</summary>
    public bool HoldExpired(long now) =>
        Status is not (ResolutionStatus.None or ResolutionStatus.Valid) && now - _failingSince >= Hold(Status);

    private static bool IsSame(DnsService a, DnsService b) =>
        (a.Weight, a.Priority, a.Host) == (b.Weight, b.Priority, b.Host) && a.Addresses.SequenceEqual(b.Addresses);

    private void Learn(DnsAnswer answer, long now)
    {
        _hasPreferred = QueryType == Preferred;
        if (IsService)
        {
            LearnServices(answer, now);
            return;
        }

        if (!Repeats(answer.Addresses, now))
        {
            LearnAddresses(answer.Addresses, now);
        }
    }

    /// <summary>Most answers are the last one again, which only renews the records.</summary>
    private bool Repeats(IReadOnlyList<IPAddress> addresses, long now)
    {
        if (addresses.Count != _records.Count)
        {
            return false;
        }

        for (int i = 0; i < addresses.Count; i++)
        {
            if (!addresses[i].Equals(_records[i].Address))
            {
                return false;
            }

            _records[i] = (_records[i].Address, now);
        }

        return true;
    }

    private void LearnAddresses(IReadOnlyList<IPAddress> answered, long now)
    {
        var addresses = answered.ToHashSet();
        _records.RemoveAll(r => addresses.Contains(r.Address) || now - r.Seen >= section.HoldObsolete);
        _records.InsertRange(0, answered.Distinct().Select(a => (a, now)));
    }

    private void LearnServices(DnsAnswer answer, long now)
    {
        foreach (var offered in answer.Services)
        {
            var service = section.Family is { } only ? WithFamily(offered, only) : offered;
            var target = new Target(service.Host, service.Port);
            ref var known = ref CollectionsMarshal.GetValueRefOrNullRef(_services, target);
            if (Unsafe.IsNullRef(ref known))
            {
                Add(target, service, now);
                continue;
            }

            known.Seen = now;

            // Keeping the older object spares the collector from moving a new one after each answer.
            if (!IsSame(known.Service, service))
            {
                known.Service = service;
            }
        }

        // A truncated answer does not show that the other services are gone.
        int hold = Math.Max(section.HoldObsolete, answer.Outcome == DnsOutcome.Truncated ? section.HoldOther : 0);
        foreach (var (target, (_, seen, _)) in _services)
        {
            if (seen != now && now - seen >= hold)
            {
                _services.Remove(target);
            }
        }
    }

    /// <summary>A SRV response may carry addresses of both families.</summary>
    private static DnsService WithFamily(DnsService service, AddressFamily only) =>
        service with { Addresses = [.. service.Addresses.Where(a => a.AddressFamily == only)] };

    private void Add(Target target, DnsService service, long now)
    {
        if (_services.Count < MaxServices)
        {
            _services.Add(target, (service, now, ++_numbers));
        }
    }

    private ResolutionEffect AskOther(long now)
    {
        _bothAsked = true;
        return Ask(QueryType == DnsType.A ? DnsType.Aaaa : DnsType.A, now);
    }

    private ResolutionEffect Ask(DnsType type, long now)
    {
        Asking = true;
        QueryType = type;
        QueryId = newId();
        _failed.Clear();
        _failure = ResolutionStatus.Timeout;
        Deadline = now + section.TimeoutRetry;
        return ResolutionEffect.Ask;
    }

    private ResolutionEffect End(ResolutionStatus status, long now)
    {
        Asking = false;
        Status = status;
        if (HoldExpired(now))
        {
            _services.Clear();
        }

        Deadline = now + section.TimeoutResolve;
        return ResolutionEffect.Ended;
    }

    private static DnsType First(ResolversConfig section, string name, bool preferIpv4)
    {
        if (name.StartsWith('_'))
        {
            return DnsType.Srv;
        }

        bool startsWithIpv4 = section.Family is { } only ? only == AddressFamily.InterNetwork : preferIpv4;
        return startsWithIpv4 ? DnsType.A : DnsType.Aaaa;
    }

    private static ResolutionStatus Of(DnsOutcome outcome) => outcome switch
    {
        DnsOutcome.Nx => ResolutionStatus.Nx,
        DnsOutcome.Refused => ResolutionStatus.Refused,
        _ => ResolutionStatus.Other,
    };

    private readonly record struct Target(string Host, int Port)
    {
        public bool Equals(Target other) =>
            Port == other.Port && Host.Equals(other.Host, StringComparison.OrdinalIgnoreCase);

        public override int GetHashCode() => Host.GetHashCode(StringComparison.OrdinalIgnoreCase) ^ Port;
    }
}
