using System.Buffers.Binary;
using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.State;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Engine.Clients;

/// <summary>Counts a shard's clients by the address and port that they came to, for <c>buoy status</c>.</summary>
internal sealed unsafe class ClientCensus(ClientTallies tallies) : IDisposable
{
    /// <summary>A transparent bind can have any number of destinations.</summary>
    private const int MaxDestinations = 4096;

    /// <summary>A client that leaves sooner than this, such as a port check, was not waiting for a response.</summary>
    private const int WaitedMs = 900;

    private readonly Dictionary<(int Bind, ushort Port, UInt128 Address, bool IsProbe), nint> _entrances = [];

    /// <summary>A dummy tally for the clients that are not counted.</summary>
    public ClientTally* Uncounted { get; } = tallies.Add(null);

    /// <summary>Called when a request or a TCP stream ends.</summary>
    public static void End(Stream* c, BalancerConfig config, long now)
    {
        bool hasWaited = now - c->Begin >= WaitedMs, isClients = (char)c->EndCause is '\0' or 'C' or 'c';
        if ((char)c->EndPhase is 'C' or 'Q' or 'H'
            && ((char)c->EndCause is 'S' or 's' or 'R' or 'I' || (isClients && hasWaited)))
        {
            // Scanners ask for what no backend serves, and for backends that are down by design.
            bool reachedServerOrQueue = c->Server >= 0 || c->EndPhase == 'Q';
            if (reachedServerOrQueue || (c->Backend >= 0
                && c->Backend == (config.Proxies[c->Frontend].DefaultBackend ?? c->Frontend)
                && config.Proxies[c->Backend].Servers.Count > 0))
            {
                c->ListenerContext->Tally->Failed++;
            }

            return;
        }

        bool gaveUp = hasWaited && (isClients || c->EndCause == 's');
        bool gotNothing = c->BytesOut == 0 && !c->Has(StreamFlags.NotFirst);
        if (gaveUp && gotNothing && (c->BytesIn > 0 || TcpSequenceState.DataSegmentsIn(c->Client.Fd) > 0))
        {
            // Behind an MTU black hole only a request's last segment arrives, which cannot be read.
            c->ListenerContext->Tally->Silent++;
        }
    }

    /// <summary>
    /// Called when a connection fails before its first request. One that is merely closed is a port check, and is not
    /// counted.
    /// </summary>
    public static void Refuse(Stream* c, ConnectionError error)
    {
        if (error is >= ConnectionError.TlsAuthority or ConnectionError.ProxyNotHeader)
        {
            Reject(c);
        }
    }

    /// <summary>Called when the balancer itself responds to a request.</summary>
    public static void RespondItself(Stream* c, int status)
    {
        bool hasNoBackend = status == 503 && c->EndCause == 'S' && c->Server < 0
            && (c->Backend < 0 || c->Backend == c->Frontend);
        if (hasNoBackend || (status == 400 && c->EndCause == 'P'))
        {
            Reject(c);
        }
        else if ((char)c->EndCause is '\0' or 'P' or 'L')
        {
            Serve(c);
        }
    }

    /// <summary>Called when a request gets its response, or a TCP stream gets its first byte.</summary>
    public static void Serve(Stream* c)
    {
        c->ListenerContext->Tally->Served++;
        c->ListenerContext->Tally->LastServed = ClientOf(c);
    }

    /// <summary>Identifies a client. One host can use any address of its IPv6 network, so that counts as one.</summary>
    public static uint NetworkOf(Stream* c)
    {
        var address = AddressOf(&c->Address) ?? 0;
        return Fold(address > uint.MaxValue ? address >> 64 : address);
    }

    /// <summary>Counts an accepted client, and gives it the listener context of its destination address.</summary>
    public void Accept(Stream* c)
    {
        SocketAddressBytes local;
        uint length = (uint)sizeof(SocketAddressBytes);
        if (!tallies.AreWanted || c->Client.Fd < 0 || DataSyscalls.getsockname(c->Client.Fd, &local, &length) != 0
            || AddressOf(&local) is not { } address)
        {
            return;
        }

        ushort port = BinaryPrimitives.ReadUInt16BigEndian(new((byte*)&local + 2, 2));
        bool isProbe = tallies.Probes is { } probes && probes.Contains(AddressOf(&c->Address) ?? 0, address, port);
        var key = (c->Bind, port, address, isProbe);
        if (!_entrances.TryGetValue(key, out nint entrance))
        {
            if (_entrances.Count == MaxDestinations || Sockets.Read(&local) is not { } at)
            {
                return;
            }

            entrance = (nint)NativeMemory.Alloc((nuint)sizeof(ListenerContext));
            _entrances[key] = entrance;
            var context = (ListenerContext*)entrance;
            *context = *c->ListenerContext;
            context->IsForProbes = isProbe;
            if (isProbe)
            {
                context->Tally = Uncounted;
            }
            else
            {
                var unmapped = at.Address.IsIPv4MappedToIPv6 ? new IPEndPoint(at.Address.MapToIPv4(), at.Port) : at;
                context->Tally = tallies.Add(unmapped);
            }
        }

        c->ListenerContext = (ListenerContext*)entrance;
        c->ListenerContext->Tally->Accepted++;
        c->ListenerContext->Tally->LastClient = ClientOf(c);
    }

    public void Dispose()
    {
        foreach (nint entrance in _entrances.Values)
        {
            NativeMemory.Free((void*)entrance);
        }
    }

    private static void Reject(Stream* c)
    {
        c->ListenerContext->Tally->Rejected++;
        c->ListenerContext->Tally->LastRejected = ClientOf(c);
    }

    private static uint ClientOf(Stream* c) => Fold(AddressOf(&c->Address) ?? 0);

    private static uint Fold(UInt128 a) => (uint)(a ^ (a >> 32) ^ (a >> 64) ^ (a >> 96));

    /// <summary>An IPv4 address is the same number on a socket of either family.</summary>
    private static UInt128? AddressOf(SocketAddressBytes* socket)
    {
        switch (*(ushort*)socket)
        {
            case DataSyscalls.AF_INET:
                return BinaryPrimitives.ReadUInt32BigEndian(new((byte*)socket + 4, 4));
            case DataSyscalls.AF_INET6:
                var wide = BinaryPrimitives.ReadUInt128BigEndian(new((byte*)socket + 8, 16));
                bool isMappedIPv4 = wide >> 32 == 0xFFFF;
                return isMappedIPv4 ? (uint)wide : wide;
            default:
                return null;
        }
    }
}
