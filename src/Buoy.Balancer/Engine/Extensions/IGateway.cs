using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Engine.Extensions;

/// <summary>
/// Translates between the engine and a server that does not speak HTTP, or is the server itself. The engine sends
/// HTTP/1.1 to its channels and reads HTTP/1.1 from them, so queues, retries, rules and logs need not know about it.
/// </summary>
internal interface IGateway : IExtension
{
    /// <summary>The channel of a new connection to that server.</summary>
    IGatewayChannel Open(GatewayLink link, ServerConfig server);
}

/// <summary>A gateway's channel. It serves one request, and is never reused for another.</summary>
internal interface IGatewayChannel : IChannel
{
    bool IChannel.MaySplice => false;

    string? IChannel.Protocol => null;

    ConnectionError IChannel.Failure => ConnectionError.None;

    nint IChannel.Open() => 0;

    /// <summary>The next bytes are this stream's request. The first send holds all its headers.</summary>
    void Begin(StreamRules stream);
}
