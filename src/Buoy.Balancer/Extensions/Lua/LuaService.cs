using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Language;
using Buoy.Balancer.Rules;
using Buoy.Http;
using Buoy.Http.Http2;
using Buoy.Tls;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>A function of <c>core.register_service</c>, which takes the place of a server.</summary>
internal sealed class LuaService(LuaFunction function, bool isHttp) : IGateway
{
    public IGatewayChannel Open(GatewayLink link, ServerConfig server) => new Channel(link, function, isHttp);

    /// <summary>
    /// The channel to a running service. The script runs in its own iterations of the event loop, never inside the
    /// engine's reads and sends.
    /// </summary>
    private sealed unsafe class Channel(GatewayLink link, LuaFunction function, bool isHttp)
        : LuaApplet(link.Shard, function, function.StateOf(link.Shard.Context.Id)), IGatewayChannel
    {
        private readonly ByteQueue _request = new(link.Shard.Spare), _response = new(link.Shard.Spare);
        private RequestBodyReader _body;
        private string? _headers;
        private bool _isRequestOver, _hasDelivered;

        public TlsConnection? Tls => null;

        public bool HasMore => HasEnded;

        protected override IEnumerable<string> Arguments => _headers is null ? [] : [_headers, $"{_request.Length}"];

        public void Begin(StreamRules stream)
        {
            if (!isHttp)
            {
                WakeSoon();
            }
        }

        public override void OnTurn()
        {
            Call.Scope = link.Scope();
            base.OnTurn();

            // No rules run here that would clear the failure from the shard's scope.
            Call.Scope.Failure = null;
            if (Call.Error is not null && isHttp && !_hasDelivered)
            {
                var page = ErrorReplies.Get(
                    Shard.Context.Config.Proxies[Call.Scope.Section],
                        Shard.Context.Config.Proxies[Call.Scope.Frontend], 500);
                _response.Clear();
                _response.Append([.. page.Head, .. "\r\n"u8, .. page.Body]);
            }

            link.Wake();
        }

        public nint Send(byte* data, nint length, bool more)
        {
            if (HasEnded)
            {
                return isHttp ? length : -EPIPE;
            }

            if (_request.Length >= InputLimit)
            {
                return -EAGAIN;
            }

            var bytes = new ReadOnlySpan<byte>(data, (int)length);
            if (isHttp && _headers is null)
            {
                var head = new StoredHeaders(bytes);
                _headers = ByteText.Of(bytes[..head.Length]);
                _body = new(head);
                bytes = bytes[head.Length..];
            }

            while (isHttp && !bytes.IsEmpty && !_body.IsComplete)
            {
                _request.Append(_body.Read(ref bytes));
            }

            _request.Append(bytes);
            _isRequestOver = isHttp && _body.IsComplete;
            WakeSoon();
            return length;
        }

        public nint Receive(byte* into, nint length)
        {
            int given = (int)Math.Min(length, _response.Length);
            if (given == 0)
            {
                if (!HasEnded)
                {
                    return -EAGAIN;
                }

                return Call.Error is null ? 0 : -ECONNRESET;
            }

            _response.Bytes[..given].CopyTo(new(into, given));
            _response.Skip(given);
            _hasDelivered = true;
            WakeIfActive();
            return given;
        }

        public void End()
        {
            _isRequestOver = true;
            WakeIfActive();
        }

        void IChannel.Close()
        {
            Call.Cancel();
            Close();
            _request.Clear();
            _response.Clear();
        }

        protected override int Read(LuaStack s)
        {
            if (_request.Length > 0)
            {
                _ = s.Push(_request.Bytes);
            }
            else if (_isRequestOver)
            {
                _ = s.Push(false);
            }
            else
            {
                _ = s.PushNil();
            }

            _request.Clear();
            return 1;
        }

        protected override bool Write(ReadOnlySpan<byte> bytes)
        {
            _response.Append(bytes);
            return _response.Length < InputLimit;
        }
    }
}
