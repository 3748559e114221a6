using System.Text;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Membership;

namespace Buoy.Features.Relay;

/// <summary>
/// Forwards a tool's request to another node. A drill's probes need that, because they must cross the network.
/// A message has four parts, separated by spaces:
/// <code>
/// "ask" or "result" | the id of the receiving node | the id of the tool's request | the text
/// </code>
/// </summary>
internal sealed class ProbeRelay : IDaemonPart
{
    private const byte KindByte = (byte)RingMessageKind.Probe;
    private const int TimeoutMs = 15_000;

    /// <summary>The limit of a result. The ring takes messages of up to 1 MiB.</summary>
    private const int MaxBytes = 1_000_000;
    private readonly EventLoop _loop;
    private readonly uint _self;
    private readonly Func<string, Task<string>> _serve;
    private readonly Action<byte[]> _send;
    private readonly Action<long, ControlResponse> _reply;
    private readonly NodeCalls<RelayedText, string> _calls;

    /// <param name="serve">Serves another node's request. It is called on the loop, and must not block it.</param>
    public ProbeRelay(
        EventLoop loop, uint self, Func<string, Task<string>> serve, Action<byte[]> send,
        Action<long, ControlResponse> reply)
    {
        _loop = loop;
        _self = self;
        _serve = serve;
        _send = send;
        _reply = reply;
        _calls = new(loop, SendRequest);
    }

    public RingMessageKind? Kind => RingMessageKind.Probe;

    public bool Serve(long id, ControlRequest request)
    {
        if (request.Command != ControlCommand.Probe)
        {
            return false;
        }

        Ask(id, request);
        return true;
    }

    private void Ask(long id, ControlRequest r)
    {
        var request = new RelayedText(r.Arguments.GetValueOrDefault("node"), r.Body);
        if (r.Arguments.GetValueOrDefault("wait") == "false")
        {
            SendRequest(id, request);
            _reply(id, new(ControlStatus.Ok, ""));
            return;
        }

        // No node has the id 0, so a request to an unknown one runs into its time limit.
        uint node = uint.TryParse(request.Node, out uint number) ? number : 0;
        bool hasLimit = ushort.TryParse(r.Arguments.GetValueOrDefault("timeout"), out ushort seconds);
        _calls.Ask(id, request, [node], hasLimit ? seconds * 1000 : TimeoutMs, result => _reply(id,
            result.Replies is [var text]
                ? new(ControlStatus.Ok, text)
                : new(ControlStatus.Timeout, "", "that node does not respond")));
    }

    public void OnView(ClusterView view) => _calls.StopAwaiting(view.Left.Contains);

    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (Encoding.UTF8.GetString(message[1..]).Split(' ', 4) is not [var kind, var to, var number, var text]
            || to != $"{_self}" || !long.TryParse(number, out long id))
        {
            return;
        }

        if (kind == "ask")
        {
            _ = _serve(text).ContinueWith(done => _loop.Post(() => Send($"result {sender} {id} "
                + (done.Exception?.GetBaseException().Message ?? Bounded(done.Result)))), TaskScheduler.Default);
        }
        else
        {
            _calls.OnReply(sender, id, text);
        }
    }

    private static string Bounded(string result)
    {
        if (Encoding.UTF8.GetByteCount(result) <= MaxBytes)
        {
            return result;
        }

        return "the response has more than 1 MB";
    }

    private void Send(string text) => _send([KindByte, .. Encoding.UTF8.GetBytes(text)]);

    private void SendRequest(long id, RelayedText request) => Send($"ask {request.Node} {id} {request.Text}");

    private sealed record RelayedText(string? Node, string? Text);
}
