using System.Text.Json;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Features.Apply;

/// <summary>Requests to all nodes, this one included, and the versions of files that they need.</summary>
internal sealed class FileExchange
{
    public const int TimeoutMs = ApplyJudge.StepLimitMs;

    private const string Fetch = "files-fetch", Response = "files-response", Content = "files-content";

    private readonly ReplicaHub _hub;
    private readonly FileWorker _worker;
    private readonly FileStore _store;
    private readonly Func<uint, string> _nameOf;
    private readonly NodeCalls<(string Command, FileRequest Body), List<FileResponse>> _calls;
    private string? _unsaved;

    public FileExchange(EventLoop loop, ReplicaHub hub, FileWorker worker, FileStore store, Func<uint, string> nameOf)
    {
        _hub = hub;
        _worker = worker;
        _store = store;
        _nameOf = nameOf;
        _calls = new(loop, SendRequest, worker.Contain);
        hub.Received += (node, frame) => worker.Contain(() => OnReceived(node, frame));
    }

    /// <summary>This node's part of a request.</summary>
    public required Action<string, FileRequest, Action<FileResponse>> Serve { get; init; }

    private string Self => _nameOf(_hub.Self);

    public void Ask(string command, FileRequest request, Action<List<FileResponse>> done)
    {
        long id = _hub[ReplicaHub.ClusterScope].NextStamp(DateTimeOffset.UtcNow);
        _calls.Ask(id, (command, request), [.. _hub.Peers, _hub.Self], TimeoutMs, result => done(ByNode(result)));
    }

    /// <summary>Calls back when the store has a version, or with the reason why it has not.</summary>
    public void Need(string version, Action<string?> done) => _worker.RunOrGiveUp(() => _store.Has(version), has =>
    {
        if (has)
        {
            done(null);
            return;
        }

        _unsaved = null;
        Ask(Fetch, new FileRequest(Version: version), responses => _worker.RunOrGiveUp(() => _store.Has(version),
            came => done(came ? null : _unsaved ?? responses.Find(static r => r.Error is not null)?.Error
                ?? "no online node has that version of the files"), done));
    }, done);

    public void NeedAll(IReadOnlyList<string> versions, Action<string?> done)
    {
        if (versions.Count == 0)
        {
            done(null);
            return;
        }

        Need(versions[0], problem =>
        {
            if (problem is null)
            {
                NeedAll([.. versions.Skip(1)], done);
                return;
            }

            done(problem);
        });
    }

    /// <summary>What was under way is lost: each node's stream begins anew.</summary>
    public void OnView() => _calls.Interrupt();

    private void OnReceived(uint node, Frame frame)
    {
        if (frame is not { Kind: FrameKind.Event, Scope: ReplicaHub.ClusterScope })
        {
            return;
        }

        if (frame.Key == Content)
        {
            _worker.Run(() => _store.Save(frame.Body), static _ => { }, error => _unsaved = error);
        }
        else if (frame.Key == Response)
        {
            if (_calls.Takes(node, frame.Stamp))
            {
                _calls.OnReply(node, frame.Stamp, FrameJson.Read(frame, FileJson.Default.ListFileResponse) ?? []);
            }
        }
        else if (FrameJson.Read(frame, FileJson.Default.FileRequest) is { } request)
        {
            if (frame.Key == Fetch)
            {
                Send(request.Version ?? "", error => Respond(frame, [new FileResponse(Self, error)]));
            }
            else if (request.Nodes?.Contains(Self) == false)
            {
                Respond(frame, []);
            }
            else
            {
                Serve(frame.Key, request, response => Respond(frame, [response]));
            }
        }
    }

    private void Send(string version, Action<string?> done) => _worker.RunOrGiveUp(
        () => _store.Has(version) && _store.Load(version) is var bytes
            ? new Frame(FrameKind.Event, Content, Body: bytes) { IsSecret = FileSet.Read(bytes).HasKeys } : null,
        frame =>
        {
            bool isHeld = frame is { IsSecret: true } && !_hub.IsEncrypted;
            if (frame is not null && !isHeld)
            {
                _hub.Publish(frame);
            }

            done(isHeld ? "the files hold keys, and the ring is not encrypted" : null);
        }, done);

    private void Respond(Frame to, List<FileResponse> responses) => _hub.Publish(new Frame(FrameKind.Event, Response,
        to.Stamp, JsonSerializer.SerializeToUtf8Bytes(responses, FileJson.Default.ListFileResponse)));

    private void SendRequest(long id, (string Command, FileRequest Body) request) => _hub.Publish(new Frame(
        FrameKind.Event, request.Command, id,
        JsonSerializer.SerializeToUtf8Bytes(request.Body, FileJson.Default.FileRequest)));

    /// <summary>Returns the responses by name, with an error for each node that has given none.</summary>
    private List<FileResponse> ByNode(CallResult<List<FileResponse>> result)
    {
        string why = result.IsInterrupted ? "the cluster's membership has changed" : "it does not respond";
        var missing = result.Missing.Select(node =>
            new FileResponse(_nameOf(node), why) { IsInterrupted = result.IsInterrupted });
        var given = result.Replies.SelectMany(static responses => responses);
        return [.. given.Concat(missing).OrderBy(static r => r.Node, StringComparer.Ordinal)];
    }
}
