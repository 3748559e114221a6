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
/// <param name="serve">Serves a request from another node. It is called on the loop, and must not block it.</param>
internal sealed class ProbeRelay(
    EventLoop loop, uint self, Func<string, Task<string>> serve, Action<byte[]> send,
    Action<long, ControlResponse> reply) : IDaemonPart
{
    private const byte KindByte = (byte)RingMessageKind.Probe;
    private const int TimeoutMs = 15_000;

    /// <summary>The limit of a result. The ring takes messages of up to 1 MiB.</summary>
    private const int MaxBytes = 1_000_000;
    private readonly Dictionary<long, string?> _open = [];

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
        _open[id] = r.Arguments.GetValueOrDefault("node");
        Send($"ask {r.Arguments.GetValueOrDefault("node")} {id} {r.Body}");
        if (r.Arguments.GetValueOrDefault("wait") == "false")
        {
            End(id, new(ControlStatus.Ok, ""));
            return;
        }

        bool hasLimit = ushort.TryParse(r.Arguments.GetValueOrDefault("timeout"), out ushort seconds);
        _ = loop.Schedule(hasLimit ? seconds * 1000 : TimeoutMs,
            () => End(id, new(ControlStatus.Timeout, "", "that node does not respond")));
    }

    public void OnView(ClusterView view)
    {
        foreach (var (id, _) in _open.Where(request => view.Left.Any(node => $"{node}" == request.Value)).ToList())
        {
            End(id, new(ControlStatus.Timeout, "", "that node does not respond"));
        }
    }

    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (Encoding.UTF8.GetString(message[1..]).Split(' ', 4) is not [var kind, var to, var number, var text]
            || to != $"{self}" || !long.TryParse(number, out long id))
        {
            return;
        }

        if (kind == "ask")
        {
            _ = serve(text).ContinueWith(done => loop.Post(() => Send($"result {sender} {id} "
                + (done.Exception?.GetBaseException().Message ?? Bounded(done.Result)))), TaskScheduler.Default);
        }
        else
        {
            End(id, new ControlResponse(ControlStatus.Ok, text));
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

    private void Send(string text) => send([KindByte, .. Encoding.UTF8.GetBytes(text)]);

    private void End(long id, ControlResponse response)
    {
        if (_open.Remove(id))
        {
            reply(id, response);
        }
    }
}
