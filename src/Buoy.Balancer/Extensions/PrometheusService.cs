using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Rules;
using Buoy.Balancer.Rules.Actions;
using Buoy.Balancer.State;
using Buoy.Http;
using Buoy.Http.Http2;
using Buoy.Tls;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Extensions;

/// <summary>
/// The Prometheus exporter, which takes the place of a server. The control thread collects its values.
/// </summary>
internal sealed class PrometheusService : ConfigurationExtension, IGateway
{
    public override IExtension? FindService(string name, bool http)
    {
        if (http && name == LocalServerAction.Prometheus)
        {
            return this;
        }

        return null;
    }

    public IGatewayChannel Open(GatewayLink link, ServerConfig server) => new Channel(link, server.Proxy);

    internal sealed unsafe class Channel(GatewayLink link, int proxy) : IGatewayChannel
    {
        private readonly ByteQueue _response = new();
        private IEnumerator<ReadOnlyMemory<byte>>? _parts;
        private bool _isOld, _hasAsked, _isClosed;

        public TlsConnection? Tls => null;

        public bool HasMore => false;

        public void Begin(StreamRules stream) => _isOld = stream.Line.Minor == 0;

        public nint Send(byte* data, nint length, bool more)
        {
            if (!_hasAsked)
            {
                _hasAsked = true;
                var head = new StoredHeaders(new(data, (int)length));
                var request = new LocalRequest(proxy, ByteText.Of(head.First), ByteText.Of(head.Second), [], [], null)
                {
                    IsHttp10 = _isOld,
                };
                link.Shard.Context.Plane.Local!.Scrape(request, parts => link.Shard.Post(() => Take(parts)));
            }

            return length;
        }

        public nint Receive(byte* into, nint length)
        {
            // Fill the buffer if possible, because the engine takes a short read to mean that no more data is ready.
            while (_response.Length < length && _parts?.MoveNext() == true)
            {
                _response.Append(_parts.Current.Span);
            }

            int given = (int)Math.Min(length, _response.Length);
            _response.Bytes[..given].CopyTo(new(into, given));
            _response.Skip(given);
            return given == 0 ? -EAGAIN : given;
        }

        public void End()
        {
        }

        public void Close()
        {
            _isClosed = true;
            _parts = null;
        }

        /// <summary>
        /// Accepts the generated response. Its framing marks its end, so the channel never reports end of file.
        /// </summary>
        public void Take(IEnumerable<ReadOnlyMemory<byte>> response)
        {
            if (!_isClosed)
            {
                _parts = response.GetEnumerator();
                link.Wake();
            }
        }
    }
}
