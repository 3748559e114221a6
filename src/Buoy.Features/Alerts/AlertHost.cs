using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Features.Alerts.Planning;
using Buoy.Features.Clocks;
using Buoy.Features.Clocks.Agreement;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Tls.Sharing;

namespace Buoy.Features.Alerts;

/// <summary>
/// Connects the <see cref="AlertPlanner"/> with the ring, the store and the recipients. The status is read, and each
/// message delivered, on a thread of its own. Without a recipient there is no timer and no thread.
/// </summary>
internal sealed class AlertHost : IDaemonPart, IDisposable
{
    private const string Part = "alerts";

    private const byte KindByte = (byte)RingMessageKind.Alerts;

    /// <summary>The second byte of a message: a line of the store, or a <see cref="NodeAlerts"/>.</summary>
    private const byte SecretByte = (byte)'s', ReportByte = (byte)'r';

    private const int SampleMs = 5000, MaxSampleMs = 30_000, IdLength = 6;

    /// <summary>The pause is at least so many times as long as a sample, which is slow in a large cluster.</summary>
    private const int PauseFactor = 10;

    private readonly EventLoop _loop;
    private readonly IClusterEngine _engine;
    private readonly DaemonContext _daemon;
    private readonly Func<StatusSample?> _sampleStatus;
    private readonly Action<byte[]> _send;
    private readonly AlertStore _store;
    private readonly NodeReports<NodeAlerts> _reports;
    private readonly AlertPlanner _planner;
    private readonly AlertCourier _courier;
    private readonly ClockHost _clock;
    private readonly Lock _posting = new();

    /// <summary>The mute and the recipients that this node has dated by a clock that may still be corrected.</summary>
    private readonly List<SharedSecret> _unsettled = [];
    private IReadOnlyList<SenderState> _published = [];
    private EventLoop.LoopTimer? _timer;
    private bool _isSampling, _hasView, _hasWithheld, _isDisposed;

    /// <param name="sampleStatus">Gets the status, or null. It is called on a thread that may wait.</param>
    public AlertHost(DaemonContext daemon, ClockHost clock, Func<StatusSample?> sampleStatus)
    {
        _clock = clock;
        clock.Jumped += MoveTimes;
        clock.Ticked += ForgetSettled;
        _loop = daemon.Loop;
        _engine = daemon.Engine;
        _daemon = daemon;
        _sampleStatus = sampleStatus;
        _send = daemon.Send;
        _courier = new AlertCourier(daemon.RunDirectory);
        _reports = new(_engine.LocalNodeId, new([KindByte, ReportByte], AlertJson.Default.NodeAlerts), _send);
        _planner = new AlertPlanner(_engine.LocalNodeId, _reports.ByNode);
        _store = new AlertStore(daemon.StateDirectory);
        if (_store.LoadProblem is { } problem)
        {
            _loop.Faults?.Note(FaultReport.StoredFile, problem);
        }

        _planner.OnBook(_store.Read());
    }

    private AlertTime Now => new(EventLoop.Now, _clock.Current.Seconds) { OtherClocks = _clock.Current.RecentReadings };

    public RingMessageKind? Kind => RingMessageKind.Alerts;

    public string FaultName => Part;

    public MembershipReport Report(MembershipReport report) =>
        report with { Alerts = _planner.Report(_daemon.NameOf) };

    public void OnView(ClusterView view)
    {
        var members = view.Members.OrderBy(static member => (member.Joined, member.NodeId));
        _reports.OnView(view);
        _planner.OnView([.. members.Select(static member => member.NodeId)], view.Left, Now);
        _hasView = true;
        if (view.Members.Count > 1 && view.Came.Count > 0)
        {
            ShareAll();
        }

        _published = [];
        Publish();
    }

    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (sender == _engine.LocalNodeId)
        {
            return;
        }

        if (message[1] == ReportByte)
        {
            _reports.OnMessage(sender, message);
        }
        else if (message[1] == SecretByte && SharedSecret.Read(Encoding.ASCII.GetString(message[2..])) is { } secret
            && _store.Take(secret))
        {
            Save(static _ => { });
        }
    }

    public bool Serve(long id, ControlRequest request)
    {
        if (request.Command != AlertRequest.Command)
        {
            return false;
        }

        Serve(request, response => _daemon.Respond(id, response));
        return true;
    }

    /// <summary>Serves an <see cref="AlertRequest"/>. A change gets its response once it is on the disk.</summary>
    private void Serve(ControlRequest request, Action<ControlResponse> reply)
    {
        List<SharedSecret> changes = [];
        if (Plan(request, changes) is { } refusal)
        {
            reply(new ControlResponse(ControlStatus.Error, "", refusal));
            return;
        }

        if (changes.Count == 0)
        {
            Respond(null);
            return;
        }

        changes.ForEach(Put);
        _unsettled.AddRange(changes);
        Save(Respond);

        void Respond(string? problem)
        {
            string json = JsonSerializer.Serialize([.. _planner.Book.Recipients], AlertJson.Default.ListAlertRecipient);
            reply(new ControlResponse(problem is null ? ControlStatus.Ok : ControlStatus.Error, json, problem));
        }
    }

    /// <summary>Serves <see cref="AlertRequest.Test"/>. It starts on the loop, and ends on another thread.</summary>
    public async Task<string> Test()
    {
        var recipients = _planner.Book.Recipients;
        string node = _engine.LocalNodeName;
        bool isEncrypted = _engine.IsEncrypted;
        var status = await AlertCourier.OnOwnThread(_sampleStatus);
        var outcomes = await Task.WhenAll(recipients.Select(TestOne).ToList());
        return JsonSerializer.Serialize([.. outcomes], AlertJson.Default.ListAlertOutcome);

        async Task<AlertOutcome> TestOne(AlertRecipient recipient)
        {
            if (status is null)
            {
                return new($"{recipient}", node, "its daemon gives no status");
            }

            var receipt = await _courier.Deliver(new(recipient, status, []) { IsTest = true }, node);
            Post(() => _planner.OnTest(recipient.Id, receipt, Now));

            // The words may hold a URL, and the response may cross the ring.
            string words = receipt.Words is null || !isEncrypted ? "" : $", and says: {receipt.Words}";
            return new($"{recipient}", node, receipt.Error) { Report = receipt.Text + words };
        }
    }

    public void Dispose()
    {
        _timer?.Cancel();
        lock (_posting)
        {
            _isDisposed = true;
        }

        _store.Flush();
    }

    /// <summary>Adds the secrets that carry out a request. Returns why it is refused, or null.</summary>
    private string? Plan(ControlRequest request, List<SharedSecret> changes)
    {
        string Argument(string name) => request.Arguments.GetValueOrDefault(name) ?? "";
        switch (Argument("action"))
        {
            case AlertRequest.List:
                return null;
            case AlertRequest.Add:
                string id = RandomNumberGenerator.GetHexString(IdLength, lowercase: true);
                return PlanAdd(new(id, Argument("kind"), Argument("target"), Now.Seconds), changes);
            case AlertRequest.Remove:
                changes.AddRange(_planner.Book.Recipients.Where(r => r.Id == Argument("id")).SelectMany(_store.Remove));
                return changes.Count == 0 ? "there is no such recipient" : null;
            case AlertRequest.Mute when uint.TryParse(Argument("seconds"), out uint seconds)
                && seconds <= AlertTargets.MaxMuteSeconds:
                changes.Add(_store.Mute(Now.Seconds + seconds));
                return null;
            default:
                return "the request is not valid";
        }
    }

    private string? PlanAdd(AlertRecipient recipient, List<SharedSecret> changes)
    {
        var present = _planner.Book.Recipients;
        if (AlertTargets.Problem(recipient.Kind, recipient.Target) is { } problem)
        {
            return problem;
        }

        if (present.Any(other => other.Kind == recipient.Kind && other.Target == recipient.Target))
        {
            return null;
        }

        if (present.Count >= AlertTargets.MaxRecipients)
        {
            return $"a cluster has at most {AlertTargets.MaxRecipients} recipients; remove one first";
        }

        if (recipient.HasUrl && !_engine.IsEncrypted)
        {
            return "a URL is a secret, and the ring is not encrypted; set crypto_cipher in corosync.conf, "
                + "or keep the URL in a program for --command";
        }

        changes.Add(_store.Add(recipient));
        return null;
    }

    /// <summary>A mute keeps its length, and the hour's messages their age, although the clock has jumped.</summary>
    private void MoveTimes(long seconds)
    {
        _planner.OnJump(seconds);
        var moved = _unsettled.Select(secret => _store.Shift(secret, seconds)).OfType<SharedSecret>().ToList();
        _unsettled.Clear();
        _unsettled.AddRange(moved);
        moved.AddRange(_store.ShiftRecords(_engine.LocalNodeId, seconds));
        if (moved.Count > 0)
        {
            moved.ForEach(Put);
            Save(static _ => { });
        }
    }

    private void ForgetSettled(ClusterClock clock)
    {
        if (clock.IsSettled)
        {
            _unsettled.Clear();
        }
    }

    private void Put(SharedSecret secret)
    {
        _ = _store.Take(secret);
        Share(secret);
    }

    private void Share(SharedSecret secret)
    {
        if (!_engine.IsEncrypted && AlertStore.HasUrl(secret))
        {
            _hasWithheld = true;
            return;
        }

        _send([KindByte, SecretByte, .. Encoding.ASCII.GetBytes(secret.Line)]);
    }

    private void ShareAll()
    {
        _hasWithheld = false;
        _store.All.ToList().ForEach(Share);
    }

    /// <summary>Acts on a change of the store, and writes it.</summary>
    /// <param name="written">Gets the error message, or null.</param>
    private void Save(Action<string?> written)
    {
        _planner.OnBook(_store.Read());
        Publish();
        When(_store.Save(), problem =>
        {
            if (problem is not null)
            {
                _loop.Faults?.Note(FaultReport.StoredFile, problem);
            }

            written(problem);
        });
    }

    /// <summary>Sends this node's state if it has changed, and keeps the samples going while there is a recipient.
    /// </summary>
    private void Publish()
    {
        if (!_hasView)
        {
            return;
        }

        var own = _planner.Own;
        if (!own.SequenceEqual(_published))
        {
            _published = own;
            _reports.TrySend(new NodeAlerts(own));
        }

        if (own.Count > 0 && !_isSampling && _timer is not { Pending: true })
        {
            _timer = _loop.Schedule(0, () => _loop.Contain(Part, Sample));
        }
    }

    private void Sample()
    {
        if (_planner.Book.Recipients.Count == 0)
        {
            _planner.OnPause();
            return;
        }

        // A reload can turn on the ring's encryption.
        if (_hasWithheld && _engine.IsEncrypted)
        {
            ShareAll();
        }

        long began = EventLoop.Now;
        var sample = AlertCourier.OnOwnThread(_sampleStatus);
        _isSampling = true;
        _ = sample.ContinueWith(_ => Post(() =>
        {
            long pause = Math.Clamp(PauseFactor * (EventLoop.Now - began), SampleMs, MaxSampleMs);
            _isSampling = false;
            _timer = _loop.Schedule(pause, () => _loop.Contain(Part, Sample));

            // This throws a sample's exception again, which then counts as a fault.
            if (sample.GetAwaiter().GetResult() is { } status)
            {
                _planner.OnSample(status, Now).ForEach(Deliver);
            }
        }), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
    }

    private void Deliver(AlertDelivery delivery) => When(_courier.Deliver(delivery, _engine.LocalNodeName), receipt =>
    {
        if (receipt.Error is { } error)
        {
            AlertLog.AlertFails(_daemon.Logger, delivery.Recipient, error);
        }

        if (_planner.OnResult(delivery, receipt.Error, Now, receipt.RetryAfter) is { } record)
        {
            AlertLog.AlertSent(_daemon.Logger, delivery.Recipient, delivery.Status.Summary.State);
            Put(_store.Record(_engine.LocalNodeId, record));
            Save(static _ => { });
        }
    });

    private void When<T>(Task<T> task, Action<T> done) => _ = task.ContinueWith(
        _ => Post(() => done(task.GetAwaiter().GetResult())),
        CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);

    /// <summary>From any thread: runs something on the loop, and then publishes what it has changed.</summary>
    private void Post(Action action)
    {
        lock (_posting)
        {
            if (!_isDisposed)
            {
                _loop.Post(() => _loop.Contain(Part, action + Publish));
            }
        }
    }
}
