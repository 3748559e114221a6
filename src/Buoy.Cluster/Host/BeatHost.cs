using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using Buoy.Agents;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Network.Guard;

namespace Buoy.Cluster.Host;

/// <summary>
/// The daemon's part in early takeovers: it tells the members its key in the total order, carries beats over the ring's
/// links and the members' other addresses, and makes the plans anew when the cluster's state has changed. Where no
/// address asks for it nothing is sent.
/// </summary>
internal sealed class BeatHost : IDisposable
{
    /// <summary>First byte of the message with the key; see <see cref="SpliceHost"/> for the others'.</summary>
    private const byte Mark = 6;

    private const int LookMs = 1000, MostPaths = 8;
    private readonly EventLoop _loop;
    private readonly IClusterEngine _engine;
    private readonly EarlyContext _context;
    private readonly ClusterController _controller;
    private readonly ISchedulerSeam _scheduler;
    private readonly GuardLink _link;
    private readonly Action<byte[]> _send;
    private readonly byte[] _key = RandomNumberGenerator.GetBytes(Beat.KeyBytes);
    private readonly Dictionary<uint, (byte[] Key, ulong Number)> _members = [];
    private readonly byte[] _buffer = new byte[Beat.MostBytes];
    private IReadOnlyList<IPAddress> _paths = [];
    private object? _planned;
    private CibVersion? _judged;
    private bool _any;
    private ulong _number;
    private bool _told;
    private bool _answered, _waits;
    private bool _disposed;

    /// <param name="send">Into the total order.</param>
    public BeatHost(
        EventLoop loop, IClusterEngine engine, EarlyContext context, ClusterController controller,
        ISchedulerSeam scheduler, GuardLink link, Action<byte[]> send)
    {
        (_loop, _engine, _context, _controller, _scheduler, _link, _send) =
            (loop, engine, context, controller, scheduler, link, send);
        _context.TokenMs = engine.TokenMs;
        _context.Send = Send;
        _link.Beats = Hear;
        Look();
    }

    /// <summary>Whether a message of the total order is one of these.</summary>
    public static bool Owns(ReadOnlySpan<byte> message) => message.Length > 0 && message[0] == Mark;

    /// <summary>Who joins must know the key.</summary>
    public void OnView() => _told = false;

    /// <summary>A member's key: of a daemon that was started anew too.</summary>
    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (sender != _engine.LocalNodeId && message.Length == 1 + Beat.KeyBytes
            && (!_members.TryGetValue(sender, out var old) || !message[1..].SequenceEqual(old.Key)))
        {
            _members[sender] = (message[1..].ToArray(), 0);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _disposed = true;

    private void Look()
    {
        if (_disposed)
        {
            return;
        }

        var version = _controller.Version with { NumUpdates = 0 };
        if (version != _judged)
        {
            (_judged, _any) = (version, EarlyPolicy.Candidates(_controller.Cib).Count > 0);
        }

        bool any = _any;
        if (any && !_told && _controller.AllKnow)
        {
            _told = true;
            _send([Mark, .. _key]);
        }

        var status = any ? _engine.Status : null;
        object now = (_controller.Version, status?.TotalVotes, status?.Quorum, any);
        bool changed = !now.Equals(_planned), answers = _context.Provisional().Count > 0;

        // Between a view and its starts nothing runs anywhere. A plan of that moment would end what answers already.
        _waits = changed && !_waits && (answers || _answered);
        _answered = answers;
        if (changed && !_waits)
        {
            _planned = now;
            Plan(status);
        }

        _paths = any ? Paths() : [];
        _ = _loop.ScheduleAligned(LookMs, Look);
    }

    /// <summary>The addresses that move say nothing of a node.</summary>
    private IReadOnlyList<IPAddress> Paths()
    {
        var floating = FloatingAddresses.Of(_controller.Cib)
            .Select(static f => IPAddress.Parse(f.Address.ToString())).ToHashSet();
        try
        {
            return [.. _link.Addresses().Where(a => !floating.Contains(a)).Distinct().Take(MostPaths)];
        }
        catch (LinuxException)
        {
            return _paths;
        }
    }

    private void Plan(EngineStatus? status)
    {
        bool QuorateWithout(string id) => uint.TryParse(id, CultureInfo.InvariantCulture, out uint node)
            && status!.TotalVotes - status.Nodes.Where(n => n.NodeId == node && n.Present).Sum(static n => n.Votes)
                >= status.Quorum;
        string? witness = status?.Flags.Contains("Qdevice") == true
            || WitnessStanding.HostOf(_controller.Cib) is not null ? EarlyWithdrawal.WitnessDecides : null;
        _context.SetPlans(status is null ? new Dictionary<string, EarlyPlan>() : EarlyPolicy.Of(
            _controller.Cib, _engine.LocalNodeName, _scheduler, DateTimeOffset.Now, QuorateWithout)
            .ToDictionary(static c => c.Address, c => new EarlyPlan(c.Balancer, witness ?? c.Denied)));
    }

    private void Send(IReadOnlyList<(uint Resource, Standing Claim)> claims)
    {
        int length = new Beat(_engine.LocalNodeId, ++_number, claims).Write(_buffer, _key);
        foreach (var path in _paths)
        {
            _link.Send(_buffer.AsSpan(0, length), path);
        }
    }

    /// <summary>Each beat counts once, by the path on which it comes first.</summary>
    private void Hear(ReadOnlySpan<byte> datagram)
    {
        if (Beat.SenderOf(datagram) is { } node && _members.TryGetValue(node, out var member)
            && Beat.Read(datagram, member.Key) is { } beat && beat.Number > member.Number)
        {
            _members[node] = (member.Key, beat.Number);
            _context.Hear(beat);
        }
    }
}
