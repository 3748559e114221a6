using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Language;
using Buoy.Balancer.Rules;
using Buoy.Http;
using Buoy.Http.FastCgi;
using Buoy.Http.Http2;
using Buoy.Tls;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Extensions.FastCgi;

/// <summary>
/// A connection to a FastCGI application, for one request. A worker can go on writing after it has ended a request,
/// so a second request on its connection could get that output.
/// </summary>
internal sealed unsafe class FastCgiChannel : IGatewayChannel
{
    [ThreadStatic]
    private static CgiParameters? _parameters;

    private readonly FastCgiApplication _application;
    private readonly GatewayLink _link;
    private readonly FastCgiResponse _response;
    private readonly ByteQueue _unsent;
    private FastCgiRequest? _next;
    private RequestBodyReader _body;
    private bool _hasDelivered;

    public FastCgiChannel(FastCgiApplication application, GatewayLink link)
    {
        _application = application;
        _link = link;
        _unsent = new(link.Shard.Spare);
        _response = new(link.Shard.Context.Config.Global.BufferSize, StatusTexts.Reason,
            application.Logs.Count > 0 ? Log : null, link.Shard.Spare);
    }

    public TlsConnection? Tls => _link.Inner?.Tls;

    public bool HasMore => _response.HasFailed || _response.IsComplete || _link.Inner?.HasMore == true;

    public void Begin(StreamRules stream) => _next = stream.Attachment<FastCgiRequest>(_application);

    /// <summary>
    /// While records wait for the socket, the last byte is reported as not sent. The engine then calls again when the
    /// socket is writable, with that byte first.
    /// </summary>
    public nint Send(byte* data, nint length, bool more)
    {
        var bytes = new ReadOnlySpan<byte>(data, (int)length);
        if (_unsent.Length > 0)
        {
            nint blocked = Flush();
            if (blocked < 0)
            {
                return blocked;
            }

            bytes = bytes[1..];
        }

        if (!bytes.IsEmpty)
        {
            Encode(bytes);
        }

        nint result = Flush();
        if (result == 0)
        {
            return length;
        }

        if (result == -EAGAIN && length > 1)
        {
            return length - 1;
        }

        return result;
    }

    private void Encode(ReadOnlySpan<byte> bytes)
    {
        if (_next is { } request)
        {
            var head = new StoredHeaders(bytes);

            // The stream's parameters stay as they are, for a retry.
            (_parameters ??= new()).CopyFrom(request.Parameters);
            FastCgiApplication.WriteStart(_unsent, _parameters, head);
            _response.Begin(head.First.SequenceEqual("HEAD"u8), takesChunks: !head.Start.EndsWith("1.0\r\n"u8));
            _next = null;
            _body = new(head);
            bytes = bytes[head.Length..];
        }

        while (!bytes.IsEmpty && !_body.IsComplete)
        {
            if (_body.Read(ref bytes) is [_, ..] content)
            {
                FastCgiRecords.Write(_unsent, RecordType.Input, content);
            }
        }

        if (_body.IsComplete)
        {
            FastCgiRecords.Write(_unsent, RecordType.Input, default);
        }
    }

    private nint Flush()
    {
        while (_unsent.Length > 0)
        {
            fixed (byte* p = _unsent.Bytes)
            {
                nint sent = _link.Send(p, _unsent.Length);
                if (sent < 0)
                {
                    return sent;
                }

                _unsent.Skip((int)sent);
            }
        }

        return 0;
    }

    public nint Receive(byte* into, nint length)
    {
        const int ReadSize = 32768;
        byte* records = stackalloc byte[ReadSize];
        while (_response is { Output.IsEmpty: true, IsComplete: false, HasFailed: false })
        {
            nint read = _link.Receive(records, ReadSize);
            if (read <= 0)
            {
                return read == 0 ? -ECONNRESET : read;
            }

            _response.Read(new(records, (int)read));
        }

        if (_response.HasFailed && (!_hasDelivered || _response.Output.IsEmpty))
        {
            return -EPROTO;
        }

        int given = (int)Math.Min(length, _response.Output.Length);
        _response.Output[..given].CopyTo(new(into, given));
        _response.Skip(given);
        _hasDelivered = true;
        return given;
    }

    private void Log(ReadOnlySpan<byte> text) => _link.Shard.Context.Logs.Message(
        _application.LogRoute, level: 3, ByteText.Of(text).TrimEnd().ReplaceLineEndings(" "));

    public void End()
    {
    }

    public void Close()
    {
        _response.Clear();
        _unsent.Clear();
        _link.Inner?.Close();
    }
}
