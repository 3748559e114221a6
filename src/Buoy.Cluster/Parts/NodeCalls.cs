using Buoy.Linux;

namespace Buoy.Cluster.Parts;

/// <summary>How a call has ended.</summary>
/// <param name="Replies">In the order of their arrival.</param>
/// <param name="Missing">The nodes that were still awaited.</param>
public sealed record CallResult<TReply>(IReadOnlyList<TReply> Replies, IReadOnlyList<uint> Missing)
{
    /// <summary>It was ended by <see cref="NodeCalls{TRequest, TReply}.Interrupt"/>, before its time limit.</summary>
    public bool IsInterrupted { get; init; }
}

/// <summary>
/// A request to some nodes, and their replies. A call ends exactly once: when no node is awaited any more, at its time
/// limit, or by an interruption. The part carries the messages in its own format, each with the call's id.
/// </summary>
/// <param name="send">Sends a request. A reply may arrive before it returns.</param>
/// <param name="contain">Runs the end of a call at its time limit, for a part whose faults are contained.</param>
public sealed class NodeCalls<TRequest, TReply>(
    ILoopClock clock, Action<long, TRequest> send, Action<Action>? contain = null)
{
    private readonly Dictionary<long, Call> _open = [];
    private readonly Action<Action> _contain = contain ?? (static work => work());

    /// <summary>Whether the reply of a node that is not awaited counts too, such as of one that has joined.</summary>
    public bool TakesAnyReply { get; init; }

    /// <summary>Without nodes, nothing is sent, and the call ends at once.</summary>
    public void Ask(long id, TRequest request, IEnumerable<uint> nodes, long timeoutMs, Action<CallResult<TReply>> done)
    {
        HashSet<uint> awaited = [.. nodes];
        if (awaited.Count == 0)
        {
            done(new([], []));
            return;
        }

        _open[id] = new(awaited, [], clock.Schedule(timeoutMs, () => _contain(() => End(id))), done);
        send(id, request);
    }

    /// <summary>Whether a reply would count. All members get each reply, and the others need not parse it.</summary>
    public bool Takes(uint node, long id) =>
        _open.TryGetValue(id, out var call) && (TakesAnyReply || call.Awaited.Contains(node));

    public void OnReply(uint node, long id, TReply reply)
    {
        if (!Takes(node, id))
        {
            return;
        }

        var call = _open[id];
        call.Replies.Add(reply);
        call.Awaited.Remove(node);
        EndIfComplete(id, call);
    }

    /// <summary>No call waits for these nodes any longer, and they do not count as missing.</summary>
    public void StopAwaiting(Predicate<uint> isGone)
    {
        foreach (var (id, call) in _open.ToList())
        {
            call.Awaited.RemoveWhere(isGone);
            EndIfComplete(id, call);
        }
    }

    /// <summary>Ends all open calls, because their messages are lost.</summary>
    public void Interrupt() => _open.Keys.ToList().ForEach(id => End(id, isInterrupted: true));

    private void EndIfComplete(long id, Call call)
    {
        if (call.Awaited.Count == 0)
        {
            End(id);
        }
    }

    private void End(long id, bool isInterrupted = false)
    {
        if (_open.Remove(id, out var call))
        {
            call.Limit.Cancel();
            call.Done(new(call.Replies, [.. call.Awaited]) { IsInterrupted = isInterrupted });
        }
    }

    private sealed record Call(
        HashSet<uint> Awaited, List<TReply> Replies, ILoopTimer Limit, Action<CallResult<TReply>> Done);
}
