using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Rules;
using Buoy.Balancer.Rules.Actions;
using Buoy.Balancer.State;
using Buoy.Http;
using Buoy.Tls;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Extensions;

/// <summary>The Prometheus exporter in a server's place. The control thread writes its response.</summary>
internal sealed class PrometheusService : ConfigurationExtension, IGateway
{
    public override IExtension? FindService(string name, bool http) =>
        http && name == LocalServerAction.Prometheus ? this : null;

    public IGatewayChannel Open(GatewayLink link, ServerConfig server) => new Channel(link, server.Proxy);

    private sealed unsafe class Channel(GatewayLink link, int proxy) : IGatewayChannel
    {
        private ReadOnlyMemory<byte>? _response;
        private bool _isOld, _hasAsked, _isClosed;

        public TlsConnection? Tls => null;

        public bool HasMore => _response is not null;

        public void Begin(StreamRules stream) => _isOld = stream.Line.Minor == 0;

        public nint Send(byte* data, nint length, bool more)
        {
            if (!_hasAsked)
            {
                _hasAsked = true;
                var head = new StoredHead(new(data, (int)length));
                var request = new LocalRequest(proxy, ByteText.Of(head.First), ByteText.Of(head.Second), [], [], null)
                {
                    Service = LocalServerAction.Prometheus, Old = _isOld,
                };
                link.Shard.Context.Plane.Local!.Answer(request, (bytes, _) => link.Shard.Post(() => Take(bytes)));
            }

            return length;
        }

        public nint Receive(byte* into, nint length)
        {
            if (_response is not { } rest)
            {
                return -EAGAIN;
            }

            int given = (int)Math.Min(length, rest.Length);
            rest.Span[..given].CopyTo(new(into, given));
            _response = rest[given..];
            return given;
        }

        public void End()
        {
        }

        public void Close() => _isClosed = true;

        private void Take(byte[] response)
        {
            if (!_isClosed)
            {
                _response = response;
                link.Wake();
            }
        }
    }
}
