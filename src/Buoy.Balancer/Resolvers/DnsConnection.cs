using Buoy.Balancer.Links;
using Buoy.Linux;

namespace Buoy.Balancer.Resolvers;

/// <summary>Handles a DNS message that arrives on a TCP connection.</summary>
internal delegate void DnsMessageHandler(ReadOnlySpan<byte> message);

/// <summary>
/// The TCP connection to one nameserver (RFC 7766). It is opened for the first query, reused for later ones, and closed
/// when it is idle or silent for <see cref="IdleLimit"/>. Each caller has its own deadline, so a broken connection is
/// only reported.
/// </summary>
internal sealed class DnsConnection(
    EventLoop loop, ServerLink server, DnsMessageHandler arrived, Action<bool> closed) : IDisposable
{
    /// <summary>The time in ms without traffic after which the connection is closed, as in HAProxy.</summary>
    private const long IdleLimit = 5000;

    /// <summary>
    /// The maximum number of bytes queued for a nameserver that does not read them. This holds hundreds of queries.
    /// </summary>
    private const int MaxWaiting = 65536;

    private readonly DnsFrames _frames = new();
    private readonly List<byte> _out = [];
    private EventLoop.LoopTimer? _idle;
    private LinkStream? _stream;
    private bool _owesResponse;

    /// <summary>Sends a query, and opens a connection if there is none. Returns false if that fails at once.</summary>
    public bool Send(ReadOnlySpan<byte> query)
    {
        if (_out.Count + query.Length > MaxWaiting)
        {
            return false;
        }

        _out.AddRange(DnsFrames.Frame(query));
        if (_stream is not null && !_owesResponse)
        {
            // Only the first unanswered query restarts the timer, or a dead connection would never be closed.
            Touch();
        }

        _owesResponse = true;
        if (_stream is null)
        {
            return Open();
        }

        loop.Modify(_stream.Fd, _stream.Interest(hasData: true));
        return true;
    }

    public void Dispose() => Close();

    private bool Open()
    {
        _stream = server.Connect();
        if (_stream is not { } stream)
        {
            _out.Clear();
            return false;
        }

        _frames.Clear();
        Touch();
        loop.Add(stream.Fd, PollEvents.Writable, _ => OnReady(stream));
        return true;
    }

    private void OnReady(LinkStream stream)
    {
        List<byte> received = [];
        if (stream.Receive(received) && received.Count > 0)
        {
            Touch();
            _owesResponse = false;
            _frames.Add([.. received]);
        }

        while (_frames.Take(out var message))
        {
            arrived(message);
            if (_stream != stream)
            {
                return;
            }
        }

        if (stream.HasEnded || !stream.SendFrom(_out))
        {
            End(failed: stream.HasFailed || _out.Count > 0);
            return;
        }

        loop.Modify(stream.Fd, stream.Interest(_out.Count > 0));
    }

    private void Touch()
    {
        _idle?.Cancel();
        _idle = loop.Schedule(IdleLimit, () => End(failed: false));
    }

    private void End(bool failed)
    {
        Close();
        closed(failed);
    }

    private void Close()
    {
        _idle?.Cancel();
        _idle = null;
        _out.Clear();
        if (_stream is not null)
        {
            loop.Remove(_stream.Fd);
            _stream.Dispose();
            _stream = null;
        }
    }
}
