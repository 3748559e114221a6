using System.Net;
using System.Net.Sockets;
using System.Text;
using Buoy.Balancer.Trials;
using Buoy.Http.Http2;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Tls;

namespace Buoy.Features.Apply.Trials;

/// <summary>One connection to a candidate. Its methods block, and throw <see cref="SocketException"/>.</summary>
internal sealed class ReplayConnection : IDisposable
{
    private const int MaxHeaders = 64 << 10;

    [ThreadStatic]
    private static Http2Scratch? _http2Tools;

    private readonly Socket _socket;
    private readonly byte[] _buffer = new byte[16 << 10];
    private TlsClientSession? _tls;
    private SerialHttp2Client? _http2;

    public ReplayConnection(SampledRequest request, int limitMs)
    {
        _socket = Open(request.Client, request.Listener.Address);
        _socket.ReceiveTimeout = limitMs;
        _socket.SendTimeout = limitMs;
    }

    public CertificateInfo? Certificate => _tls?.PeerCertificate;

    public bool IsEncrypted { get; private set; }

    public bool IsHttp2 => _http2 is not null;

    /// <summary>Makes both addresses local, and binds a socket to the first. It closes with a reset.</summary>
    public static Socket Open(IPAddress client, IPAddress listener)
    {
        const int FreeBind = 15;
        Isolation.AddLocalRoute(client);
        Isolation.AddLocalRoute(listener);
        var socket = new Socket(client.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.NoDelay = true;
            socket.LingerState = new(enable: true, seconds: 0);
            socket.SetRawSocketOption(DataSyscalls.IPPROTO_IP, FreeBind, BitConverter.GetBytes(1));
            socket.Bind(new IPEndPoint(client, 0));
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            throw;
        }
    }

    public void Connect(SampledRequest request)
    {
        _socket.Connect(request.Listener);
        if (request.Proxied is var (client, listener))
        {
            string family = client.AddressFamily == AddressFamily.InterNetwork ? "TCP4" : "TCP6";
            int port = ((IPEndPoint)_socket.LocalEndPoint!).Port;
            Send(Encoding.ASCII.GetBytes($"PROXY {family} {client} {listener.Address} {port} {listener.Port}\r\n"));
        }
    }

    public void Handshake(TlsClientContext context, string sni, bool offersHttp2)
    {
        var protocols = offersHttp2 ? "\u0002h2\bhttp/1.1"u8 : "\bhttp/1.1"u8;
        _tls = new TlsClientSession(context, sni == "" ? null : sni, verifyName: null, protocols);
        var state = _tls.Handshake();
        while (state == HandshakeState.Waiting && Exchange())
        {
            state = _tls.Handshake();
        }

        IsEncrypted = state == HandshakeState.Done;
    }

    /// <summary>With TLS the handshake has chosen the version. Without it, the client just knows.</summary>
    /// <param name="text">The request in HTTP/1.1, with one character for each byte.</param>
    public void SendRequest(string text, bool wantsHttp2)
    {
        byte[] bytes = Encoding.Latin1.GetBytes(text);
        if (_tls is null ? wantsHttp2 : _tls.Protocol == "h2")
        {
            _http2 = new(_http2Tools ??= new(Http2Limits.For(MaxHeaders)), secure: _tls is not null);
        }

        Send(_http2?.Send(bytes) ?? bytes);
    }

    /// <summary>Says that nothing will come, so that no rule waits for it, and waits for the candidate to close.
    /// </summary>
    public void AwaitClose()
    {
        _tls?.Shutdown();
        _socket.Send(_tls?.Take() ?? []);
        _socket.Shutdown(SocketShutdown.Send);
        while (_socket.Receive(_buffer) > 0)
        {
            // What a service of the balancer says in TCP mode is not compared.
        }
    }

    /// <summary>Returns the lines of the final response's headers, or null if the connection ends first.</summary>
    public string[]? ReadResponse()
    {
        string text = "";
        while (text.Length < MaxHeaders)
        {
            string[] parts = text.Replace("\r\n", "\n").Split("\n\n", 2);
            if (parts is [var headers, var rest])
            {
                if (headers.Split(' ') is not [_, ['1', ..], ..])
                {
                    return headers.Split('\n');
                }

                text = rest;
                continue;
            }

            int count = _http2 is { IsOver: true } ? 0 : Read();
            if (count <= 0)
            {
                return null;
            }

            // One request needs no acknowledgements.
            text += Encoding.Latin1.GetString(_http2?.Receive(_buffer.AsSpan(0, count), out _) ?? _buffer[..count]);
        }

        return null;
    }

    public void Dispose()
    {
        _tls?.Dispose();
        _socket.Dispose();
    }

    private void Send(byte[] bytes)
    {
        _tls?.Write(bytes);
        _socket.Send(_tls?.Take() ?? bytes);
    }

    private int Read()
    {
        const int NeedsRecords = -1;
        if (_tls is null)
        {
            return _socket.Receive(_buffer);
        }

        int count = _tls.Read(_buffer);
        while (count == NeedsRecords && Exchange())
        {
            count = _tls.Read(_buffer);
        }

        return count;
    }

    /// <summary>Sends the pending TLS records and waits for the next. Returns false if the candidate has closed.
    /// </summary>
    private bool Exchange()
    {
        if (_tls!.Take() is [_, ..] records)
        {
            _socket.Send(records);
        }

        int count = _socket.Receive(_buffer);
        _tls.Put(_buffer.AsSpan(0, count));
        return count > 0;
    }
}
