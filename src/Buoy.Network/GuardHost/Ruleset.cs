using System.Collections.Concurrent;
using System.Net;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Network.Local;
using Buoy.Network.Nft;
using Buoy.Network.Rules;

namespace Buoy.Network.GuardHost;

/// <summary>
/// The nf_tables rules of all floating IPs. The event loop decides what they should be, and a thread writes them. Other
/// programs' changes are noticed by polling the ruleset's generation number. A subscription would make the kernel keep
/// a notification for each set element in any program's transaction, and a long block list would use up the memory.
/// </summary>
public sealed class Ruleset : IDisposable
{
    /// <summary>
    /// The poll interval if a firewall can remove a drain's table. The drain's connections get resets until the table
    /// is back.
    /// </summary>
    private const int DrainPollMs = 10;

    private const int RetryMs = 10_000;
    private readonly EventLoop _loop;
    private readonly NftSession _writing;
    private readonly NetworkStack _stack = new(), _writersStack = new();
    private readonly RuleWriter _writer;
    private readonly BlockingCollection<Action> _jobs = [];
    private readonly Task _thread;
    private readonly Dictionary<string, IPAddress> _replaced = [];
    private readonly List<(string, IPAddress, IReadOnlyList<FlowKey>)> _flows = [];
    private readonly List<Action> _waiting = [];
    private EventLoop.LoopTimer? _pollTimer;
    private uint _generation;
    private long _retryAt = long.MaxValue;
    private bool _isDirty, _isBusy, _restarts, _isDisposed;

    /// <summary>Waits for other programs, so call it before the event loop starts. Throws LinuxException.</summary>
    /// <param name="adopts">
    /// Whether the ruleset belongs to a drain keeper, which leaves a daemon's tables as they are.
    /// </param>
    public Ruleset(EventLoop loop, bool adopts = false)
        : this(loop, adopts, adopts ? RuleFeatures.Owner : default)
    {
    }

    internal Ruleset(EventLoop loop, bool adopts, RuleFeatures without)
    {
        _loop = loop;
        Reader = new();
        _writing = new();
        Commands = new(Reader, _stack);
        Trials = new(_writing, without);
        _writer = new(_writing, Trials, _writersStack, adopts);
        AcceptLocal = new(_stack, [.. Reader.Tables().Select(static t => t.Name)]);
        if (_stack.Link(LocalRules.LoopbackIndex) is { } lo && (!lo.IsUp || lo.Flags.HasFlag(LinkFlags.NoArp)))
        {
            // Bring lo up and clear its NOARP flag, because lo would otherwise drop the lease's command packets.
            // Nothing else sends ARP on lo.
            _stack.SetUp(LocalRules.LoopbackIndex, cleared: LinkFlags.NoArp);
        }

        _thread = Threads.StartWhenPossible("nftables", Work, 512 << 10);
    }

    /// <summary>The kernel has all changes so far.</summary>
    public bool IsSettled => !_isBusy && !_isDirty;

    internal NftSession Reader { get; }

    internal LeaseCommands Commands { get; }

    internal RuleFeatureDetector Trials { get; }

    internal AcceptLocal AcceptLocal { get; }

    internal TableName DrainTable => _writer.DrainTable;

    /// <summary>Call <see cref="Change"/> after modifying this list, <see cref="Drains"/>, or their rules.</summary>
    internal List<KernelLease> Leases { get; } = [];

    internal List<KernelForwarding> Drains { get; } = [];

    /// <summary>The sets of connections, with the floating IPs that have ever used each.</summary>
    internal Dictionary<string, HashSet<IPAddress>> FlowSets { get; } = [];

    /// <summary>Returns null if the kernel has no nf_tables, or this process may not use it.</summary>
    public static Ruleset? TryOpen(EventLoop loop, out string? why)
    {
        try
        {
            why = null;
            return new(loop);
        }
        catch (LinuxException e)
        {
            why = e.Message;
            return null;
        }
    }

    /// <summary>Returns why an address of this family can have no rules, or null if it can.</summary>
    public string? Problem(IPAddress address) => Trials.Problem(address.IsIPv4());

    /// <summary>Returns whether a previous daemon has left rules that keep the address muted.</summary>
    public bool HasLeft(IPAddress address)
    {
        if (Leases.Exists(l => l.IsOpen && l.Rules.Address.Equals(address)))
        {
            return false;
        }

        return Commands.IsGuarded(address)
            && Reader.Sets(AddressRules.LeaseTables(address.IsIPv4())[0]).Contains(NftTable.Bypass);
    }

    /// <summary>Ends what a previous daemon's rules do to an address.</summary>
    public void RemoveLeft(string resource, IPAddress address)
    {
        if (HasLeft(address))
        {
            _ = Commands.SetState(address, default);
        }

        Replace(resource, address);
    }

    /// <summary>Turns accept_local off where Buoy has turned it on, once no floating IP needs it.</summary>
    /// <param name="keepsLoopback">
    /// Whether to leave it on for lo, because a floating IP and its protected connections continue without a daemon.
    /// </param>
    public void RestoreAcceptLocal(bool keepsLoopback = false)
    {
        if (!Leases.Exists(static l => l is { IsOpen: true, Rules.IsV4: true })
            && Reader.IsEmpty(AddressRules.LeaseTables(v4: true)[0], LeaseRules.Guarded))
        {
            AcceptLocal.Restore(keepsLoopback);
        }
    }

    /// <summary>
    /// Writes the last changes. The rules of floating IPs whose lease is still open stay in the kernel.
    /// </summary>
    public void Dispose()
    {
        if (_pollTimer is not null)
        {
            var job = TakeJob();
            _jobs.Add(() => _writer.Write(job));
            _pollTimer.Cancel();
        }

        _isDisposed = true;
        _jobs.CompleteAdding();
        _thread.Wait();
        Array.ForEach<IDisposable>([_jobs, Commands, Reader, _writing, _stack, _writersStack], static d => d.Dispose());
    }

    internal static bool IsDrainTable(TableName t) =>
        t.Family == NftFamily.Netdev && t.Name.StartsWith(DrainRules.Prefix, StringComparison.Ordinal);

    /// <inheritdoc cref="RuleJob"/>
    internal void Replace(string resource, IPAddress address) => ChangeIf(_replaced.TryAdd(resource, address));

    internal void AddFlows(string set, IPAddress address, IReadOnlyList<FlowKey> flows)
    {
        if (flows.Count > 0)
        {
            _flows.Add((set, address, flows));
        }
    }

    /// <param name="then">Runs when the kernel has the change, or has refused it.</param>
    internal void Change(Action? then = null)
    {
        if (then is not null)
        {
            _waiting.Add(then);
        }

        if (IsSettled)
        {
            _loop.Schedule(0, Begin);
        }

        _isDirty = true;
        _pollTimer ??= _loop.Schedule(0, Poll);
    }

    /// <param name="isDeaf">
    /// Whether the tables are intact but do not react to commands. They are then replaced, because empty ones at least
    /// block nothing.
    /// </param>
    internal void Reinstall(bool isDeaf)
    {
        Leases.ForEach(static l => l.IsInstalled = false);
        if (isDeaf)
        {
            _restarts = true;
            _retryAt = EventLoop.Now + RetryMs;
            Leases.ForEach(static l => l.Fail());
        }

        Change();
    }

    private void ChangeIf(bool hasChanged)
    {
        if (hasChanged)
        {
            Change();
        }
    }

    private void Poll()
    {
        long now = EventLoop.Now;
        _pollTimer = _loop.Schedule(UntilNextPoll(now), Poll);
        uint seen = _generation;
        Try(() =>
        {
            _generation = Reader.Generation;
            ChangeIf(_generation != seen || now >= _retryAt);
        });
    }

    private long UntilNextPoll(long now)
    {
        if (Drains.Count > 0 && Trials.IsMissing(RuleFeatures.Owner))
        {
            return DrainPollMs;
        }

        if (Leases.Exists(static l => l.IsOpen))
        {
            return AddressTimes.UntilTick(now);
        }

        return AddressTimes.RenewMs - (now % AddressTimes.RenewMs);
    }

    private void Try(Action step)
    {
        try
        {
            step();
        }
        catch (LinuxException e)
        {
            Leases.FirstOrDefault()?.Report(e.Message);
        }
    }

    private RuleJob TakeJob()
    {
        DrainRules[] drains = [.. Drains.Select(static d => d.Rules!)];
        FlowSets.Keys.Except(drains.SelectMany(static d => d.Sets)).ToList().ForEach(set => FlowSets.Remove(set));
        var job = new RuleJob([.. Leases.Select(static l => l.Rules)], drains, [.. _flows],
            new(_replaced), AcceptLocal.Marks(Leases.Exists(static l => l.Rules.IsV4)), _restarts);
        _flows.Clear();
        _waiting.Clear();
        _isDirty = false;
        _isBusy = true;
        _restarts = false;
        if (EventLoop.Now >= _retryAt)
        {
            _retryAt = long.MaxValue;
        }

        return job;
    }

    private void Begin()
    {
        if (!_isDisposed)
        {
            var waiting = _waiting.ToList();
            var leases = Leases.ToList();
            var job = TakeJob();
            _jobs.Add(() =>
            {
                var (written, drains) = _writer.Write(job);
                _loop.Post(() => End(leases, written, drains, waiting));
            });
        }
    }

    private void End(List<KernelLease> leases, RuleResult written, RuleResult drains, List<Action> waiting)
    {
        if (_isDisposed)
        {
            return;
        }

        // Each command that fails blocks the event loop, so failed leases wait for the retry.
        leases.FindAll(l => !l.HasFailed || _retryAt == long.MaxValue).ForEach(l => Try(() => l.OnWritten(written)));
        if ((written.Error ?? drains.Error) is not null)
        {
            _retryAt = Math.Min(_retryAt, EventLoop.Now + RetryMs);
        }

        Try(() => Leases.Find(static l => l.IsOpen)?.Verify());
        Drains.ToList().ForEach(d => Try(() => d.OnWritten(drains)));
        waiting.ForEach(Try);
        _isBusy = false;
        if (_isDirty)
        {
            _loop.Schedule(0, Begin);
        }
    }

    private void Work()
    {
        foreach (var job in _jobs.GetConsumingEnumerable())
        {
            job();
        }
    }
}
