using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Streams;

namespace Buoy.Balancer.Engine.Servers;

internal enum SocksProgress { Waiting, Granted, Failed, Gone }

/// <summary>
/// Sends what precedes a stream's bytes on a new server connection: the SOCKS4 request and the PROXY header.
/// </summary>
internal sealed unsafe class ServerPreambles(
    ShardContext shard, ClientDestinations destinations, SessionAccounting accounts, ServerSockets sockets,
    SniNames names, Wire wire)
{
    /// <summary>Sends the PROXY header before anything else. Returns false if it could not be built or sent.</summary>
    public bool SendProxyHeader(Stream* c, Link* s)
    {
        var server = shard.Config.Servers[c->Server];
        if (server.SendProxy == 0)
        {
            return true;
        }

        byte[]? values = server.ProxyValues.Length == 0 ? []
            : ProxyProtocolWriter.Values(server, names.ScopeOf(c, c->Hold, c->HoldLength));
        if (values is null)
        {
            return false;
        }

        byte* header = stackalloc byte[ProxyProtocolWriter.MaxLength + values.Length];
        var into = new Span<byte>(header, ProxyProtocolWriter.MaxLength + values.Length);
        var source = Sockets.Read(&c->Address);
        var destination = source is null ? null : destinations.Of(c);
        string? id = (server.ProxyOptions & ProxyHeaderOptions.UniqueId) != 0 ? accounts.UniqueId(c)?.ToString()
            : null;
        int length = server.SendProxy == 1 ? ProxyProtocolWriter.WriteLine(into, source, destination)
            : ProxyProtocolWriter.WriteBinary(into, source, destination, server.ProxyOptions, id,
                shard.Channels.TlsOf(&c->Client), values);

        // The header precedes the channel's first byte, such as the TLS handshake.
        if (s->Has(LinkFlags.Channeled))
        {
            return wire.SendBelow(s, header, length);
        }

        return wire.Send(s, header, length);
    }

    /// <summary>
    /// Called when the SOCKS4 proxy has accepted the connection or has replied. Sends the request for the server, then
    /// reads the reply.
    /// </summary>
    public SocksProgress AskSocksProxy(Link* s)
    {
        var c = (Stream*)s->Peer;
        if (s->Mode != InMode.Socks)
        {
            s->Mode = InMode.Socks;
            byte* request = stackalloc byte[Socks4.RequestLength];
            if (sockets.TargetOf(c) is not { } target
                || !Socks4.Write(new Span<byte>(request, Socks4.RequestLength), target))
            {
                return SocksProgress.Failed;
            }

            if (!wire.Send(s, request, Socks4.RequestLength))
            {
                return SocksProgress.Gone;
            }
        }

        byte* reply = stackalloc byte[Socks4.ReplyLength];
        int have = s->InLength;
        new ReadOnlySpan<byte>(s->In, have).CopyTo(new Span<byte>(reply, Socks4.ReplyLength));
        while (have < Socks4.ReplyLength)
        {
            nint n = wire.Receive(s, reply + have, Socks4.ReplyLength - have);
            if (n == -Linux.DataSyscalls.EAGAIN)
            {
                s->Flags &= ~LinkFlags.ReadReady;
                if (have > 0)
                {
                    wire.SaveIn(s, reply, have);
                }

                return SocksProgress.Waiting;
            }

            if (n <= 0)
            {
                return SocksProgress.Failed;
            }

            have += (int)n;
        }

        wire.ReleaseIn(s);
        if (Socks4.IsGranted(new ReadOnlySpan<byte>(reply, Socks4.ReplyLength)))
        {
            return SocksProgress.Granted;
        }

        return SocksProgress.Failed;
    }
}
