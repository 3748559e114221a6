using Buoy.Cluster.Controller;
using Buoy.Cluster.Daemon;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Network.Floating;

namespace Buoy.Cluster.Witness;

/// <summary>
/// The daemon's side of the witness. It keeps a link to the configured witness, and multicasts to the members whether
/// this node reaches it. If no witness is configured, nothing is sent.
/// </summary>
internal sealed class WitnessHost : IDisposable
{
    private const int PollMs = 250;
    private readonly ILoopClock _loop;
    private readonly IDaemonHost _host;
    private readonly IClusterEngine _engine;
    private readonly ClusterController _controller;
    private readonly WitnessCoordinator _coordinator;
    private readonly Action<byte[]> _send;
    private readonly Action<bool> _judged;
    private readonly Action<string> _log;
    private ILoopTimer? _timer;
    private IWitnessLink? _link;
    private string? _name, _key, _authority;
    private string _state = "";
    private ReportReach? _unsentReport;
    private bool _disposed;

    /// <param name="send">Multicasts a message on the ring.</param>
    /// <param name="judged">Called for each change of quorum between two views.</param>
    public WitnessHost(
        ILoopClock loop, IClusterEngine engine, AddressNode? guard, ClusterController controller, Action<byte[]> send,
        Action<bool> judged, Action<string> log, IDaemonHost host)
    {
        _loop = loop;
        _engine = engine;
        _controller = controller;
        _send = send;
        _judged = judged;
        _log = log;
        _host = host;
        ulong first = host.NewNonce() >> 1;
        var client = new WitnessClient(engine.LocalNodeId, first, _loop.Now, host.OnAssertionFailed)
        {
            TokenMs = engine.TokenMs,
        };
        _coordinator = new WitnessCoordinator(
            controller, guard, client, [.. engine.ConfiguredNodes.Select(static n => n.NodeId)], engine.SignsOf,
            () => engine.BackedAt)
        {
            Carry = Carry,
        };
        guard?.WitnessWanted += () =>
        {
            _coordinator.Feed(new WitnessTick(), _loop.Now);
            Rearm();
        };
        Poll();
    }

    /// <summary>Returns whether a ring message is a <see cref="WitnessReachMessage"/>.</summary>
    public static bool Owns(ReadOnlySpan<byte> message) =>
        message.Length > 0 && message[0] == WitnessReachMessage.KindByte;

    /// <summary>
    /// The quorum state that takes the witness into account, or null if there is no witness and the ring's own state
    /// applies.
    /// </summary>
    public bool? IsQuorate => _name is null ? null : _coordinator.Client.IsQuorate;

    public WitnessClient Client => _coordinator.Client;

    /// <summary>
    /// Processes a new view, and returns it with the quorum state that takes the witness into account.
    /// </summary>
    public ClusterView OnView(ClusterView view)
    {
        view = _coordinator.OnView(view, _loop.Now);
        Rearm();
        return view;
    }

    /// <summary>Called when the ring's own quorum state changes.</summary>
    public void OnQuorum(bool quorate)
    {
        _coordinator.OnQuorum(quorate, _loop.Now);
        Rearm();
    }

    /// <summary>Called when traffic on the ring stops, and when it resumes.</summary>
    public void OnSilence(bool silent)
    {
        _coordinator.Feed(new RingSilence(silent), _loop.Now);
        Rearm();
    }

    /// <summary>Handles a member's report of whether it reaches the witness.</summary>
    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (WitnessReachMessage.Read(sender, message) is { } word)
        {
            _coordinator.Feed(word, _loop.Now);
        }
    }

    /// <summary>Returns the witness's state for status tools, or null if no witness is configured.</summary>
    public WitnessReport? Report(Func<uint, string> nameOf)
    {
        if (_name is null)
        {
            return null;
        }

        var client = _coordinator.Client;
        return new WitnessReport(_name, StateName(client),
            [.. client.Reach.Where(r => r.Key != _engine.LocalNodeId || !r.Value || client.HasResponded)
                .Select(r => new WitnessMemberReport(nameOf(r.Key), r.Value)).OrderBy(static r => r.Node)]);
    }

    /// <summary>
    /// Notifies the witness that this daemon exits and runs no resources, so that the other node may serve without it.
    /// </summary>
    public void Leave() => _link?.Leave(Client.Farewell);

    /// <inheritdoc/>
    public void Dispose()
    {
        _disposed = true;
        _timer?.Cancel();
        _link?.Dispose();
        _link = null;
    }

    private string StateName(WitnessClient client)
    {
        if (!client.Applies)
        {
            return "unused";
        }

        if (client.IsAbsent)
        {
            return "absent";
        }

        if (_engine.Status.Nodes.Count(static n => n.Present) > 1)
        {
            return "together";
        }

        if (client.IsLong)
        {
            return "long";
        }

        if (client.IsQuorate)
        {
            return "granted";
        }

        return client.Reaches(_loop.Now) ? "refused" : "unreached";
    }

    private void Poll()
    {
        if (_disposed)
        {
            return;
        }

        Configure();
        _coordinator.Client.TokenMs = _engine.TokenMs;
        _coordinator.Poll(_loop.Now);
        NotifyMembers();
        Rearm();
        _ = _loop.ScheduleAligned(PollMs, Poll);
    }

    /// <summary>Sends a pending report, once this daemon has been in a view.</summary>
    private void NotifyMembers()
    {
        if (_unsentReport is { } word && _controller.HasAgreed)
        {
            _unsentReport = null;
            _send(WitnessReachMessage.Write(word));
        }
    }

    /// <summary>Sets a timer for the witness client's deadline, if that comes before the next poll.</summary>
    private void Rearm()
    {
        _timer?.Cancel();
        long wait = _coordinator.Client.NextAt - _loop.Now;
        if (_disposed || wait > PollMs)
        {
            _timer = null;
            return;
        }

        _timer = _loop.Schedule(Math.Max(0, wait), () =>
        {
            _coordinator.Poll(_loop.Now);
            Rearm();
        });
    }

    private void Configure()
    {
        var cib = _controller.Cib;
        (string?, string?, string?) wanted = default;
        if (WitnessCoordinator.HostOf(cib) is { } host)
        {
            wanted = (host, WitnessCoordinator.KeyOf(cib), WitnessCoordinator.AuthorityOf(cib));
        }

        if (wanted == (_name, _key, _authority))
        {
            return;
        }

        (_name, _key, _authority) = wanted;
        _link?.Dispose();
        _link = null;
        try
        {
            _link = _name is null
                ? null : _host.LinkToWitness(_name, _key ?? "", _authority, OnResponse, ReportProblem);
        }
        catch (FormatException e)
        {
            ReportProblem(e.Message);
        }
    }

    private void ReportProblem(string problem) => ReportState($"witness {_name}: {problem}");

    private void OnResponse(WitnessResponse reply)
    {
        _coordinator.Feed(new WitnessResponded(reply), _loop.Now);
        Rearm();
    }

    private void Carry(WitnessEffect effect)
    {
        Action carry = effect switch
        {
            QueryWitness a => () => _link?.Ask(a.Request),
            ReportReach report => () => OnReach(report),
            QuorumJudged q => () => _judged(q.Quorate),
        };
        carry();
    }

    private void OnReach(ReportReach report)
    {
        _unsentReport = report;
        NotifyMembers();
        ReportState(report.Reaches ? $"witness {_name}: reached" : $"witness {_name}: not reached for a while");
    }

    /// <summary>Logs the state if it differs from the one that was logged last.</summary>
    private void ReportState(string state)
    {
        if (state != _state)
        {
            _state = state;
            _log(state);
        }
    }
}
