using System.Net;
using System.Text;
using Buoy.Balancer.Health;
using Buoy.Linux;
using Buoy.Tls;

namespace Buoy.Balancer.Outbound;

/// <summary>
/// One question to an authority, on the control thread: a connection of its own, over TLS where the address says https.
/// </summary>
internal sealed class HttpCall : IDisposable
{
    /// <summary>Ms from the name to the whole answer.</summary>
    private const int Patience = 30_000;

    /// <summary>Bytes of an answer at most.</summary>
    private const int Most = 1 << 20;

    private readonly EventLoop _loop;
    private readonly Uri _url;
    private readonly TlsClientSession? _tls;
    private readonly Action<HttpAnswer?, string> _done;
    private readonly EventLoop.LoopTimer _patience;
    private readonly List<byte> _came = [];
    private byte[] _toSend;
    private int _fd = -1;
    private bool _isConnected;
    private bool _isOver;

    /// <param name="loop">The control thread's.</param>
    /// <param name="trust">Whom TLS believes.</param>
    /// <param name="ask">The question.</param>
    /// <param name="done">Gets the answer; null with the reason where there is none.</param>
    public HttpCall(EventLoop loop, TlsClientContext trust, HttpQuestion ask, Action<HttpAnswer?, string> done)
    {
        (_loop, _done, _url) = (loop, done, ask.Proxy ?? ask.Url);
        _tls = _url.Scheme == Uri.UriSchemeHttps
            ? new TlsClientSession(trust, _url.IdnHost, _url.IdnHost, default) : null;
        string body = ask.Body is null ? ""
            : $"content-type: {ask.Type}\r\ncontent-length: {ask.Body.Length}\r\n";
        string target = ask.Proxy is null ? ask.Url.PathAndQuery : ask.Url.AbsoluteUri;
        _toSend =
        [
            .. Encoding.ASCII.GetBytes($"{ask.Method} {target} HTTP/1.1\r\nhost: {ask.Url.Authority}\r\n"
                + $"user-agent: buoy\r\nconnection: close\r\n{body}\r\n"),
            .. ask.Body ?? [],
        ];
        _patience = loop.Schedule(Patience, () => End(null, "no answer in time"));
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _isOver = true;
        _patience.Cancel();
        _tls?.Dispose();
        if (_fd >= 0)
        {
            _loop.Remove(_fd);
            ControlSocket.Close(_fd);
            _fd = -1;
        }
    }

    /// <summary>The name was looked up; null = in vain.</summary>
    public void Connect(IPAddress? address)
    {
        if (_isOver)
        {
            return;
        }

        int fd = address is null ? -1 : ControlSocket.ConnectTcp(new IPEndPoint(address, _url.Port));
        if (fd < 0)
        {
            End(null, address is null ? "its name has no address" : ControlSocket.ErrorText(-fd));
            return;
        }

        _fd = fd;
        _loop.Add(_fd, PollEvents.Writable, _ => OnReady());
    }

    private void OnReady()
    {
        if (!_isConnected && ControlSocket.ConnectError(_fd) is not 0 and var errno)
        {
            End(null, ControlSocket.ErrorText(errno));
            return;
        }

        bool first = !_isConnected;
        _isConnected = true;
        Span<byte> buffer = stackalloc byte[16384];
        int n = first ? -ControlSocket.EAgain : ControlSocket.Receive(_fd, buffer);
        if (_tls is null)
        {
            _came.AddRange(buffer[..Math.Max(0, n)]);
        }
        else if (!Decrypt(_tls, buffer[..Math.Max(0, n)]))
        {
            End(null, _tls.IsForAnotherName ? "its certificate is for another name" : "the TLS handshake failed");
            return;
        }

        if (n == 0 || (n < 0 && n != -ControlSocket.EAgain) || _came.Count > Most)
        {
            Finish();
            return;
        }

        Send();
    }

    /// <summary>False where the session is broken before an answer.</summary>
    private bool Decrypt(TlsClientSession tls, ReadOnlySpan<byte> records)
    {
        tls.Put(records);
        var state = tls.Handshake();
        if (state == HandshakeState.Done)
        {
            if (_toSend.Length > 0)
            {
                tls.Write(_toSend);
                _toSend = [];
            }

            Span<byte> clear = stackalloc byte[16384];
            for (int n = tls.Read(clear); n > 0; n = tls.Read(clear))
            {
                _came.AddRange(clear[..n]);
            }
        }

        return state != HandshakeState.Failed;
    }

    private byte[] _rest = [];

    private void Send()
    {
        _rest = [.. _rest, .. _tls?.Take() ?? _toSend];
        _toSend = _tls is null ? [] : _toSend;
        int sent = _rest.Length == 0 ? 0 : ControlSocket.Send(_fd, _rest);
        if (sent < 0 && sent != -ControlSocket.EAgain)
        {
            Finish();
            return;
        }

        _rest = _rest[Math.Max(0, sent)..];
        _loop.Modify(_fd, PollEvents.Readable | (_rest.Length > 0 ? PollEvents.Writable : 0));
    }

    /// <summary>The authority has ended the connection: its answer is here, or none is.</summary>
    private void Finish()
    {
        var reply = new HttpCheckReply();
        bool read = reply.Read([.. _came], closed: true, full: false) == HttpReadOutcome.Head;
        End(read ? new HttpAnswer(reply.Status, reply.Fields.DistinctBy(static f => f.Name)
            .ToDictionary(static f => f.Name, static f => f.Value), reply.Body.ToArray()) : null,
            "its answer is no HTTP");
    }

    private void End(HttpAnswer? reply, string problem)
    {
        if (!_isOver)
        {
            Dispose();
            _done(reply, problem);
        }
    }
}
