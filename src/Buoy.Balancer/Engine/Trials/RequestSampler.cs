using System.Runtime.CompilerServices;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.State;
using Buoy.Http;
using Buoy.Tls;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Trials;

/// <summary>Copies a few of a shard's requests into its <see cref="SampleRing"/>, as they came.</summary>
internal sealed unsafe class RequestSampler(
    ShardContext shard, Workspace work, ClientDestinations destinations, RuleStreams streams)
{
    private readonly SampleRing? _ring = shard.Plane.State.RecentRequests?.Rings[shard.Id];

    /// <summary>Called before any rule, with the request's headers in the scratch buffer.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void OnRequest(Stream* c)
    {
        if (Draw(c) is >= 0 and int place)
        {
            StoreRequest(c, place);
        }
    }

    /// <summary>Called when a TCP stream goes to a backend, with its first bytes in the scratch buffer.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void OnConnection(Stream* c, int have)
    {
        if (Draw(c) is >= 0 and int place)
        {
            StoreConnection(c, place, have);
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int Draw(Stream* c) => _ring is null || c->ListenerContext->IsForProbes ? -1 : _ring.Draw(shard.Now);

    private void StoreRequest(Stream* c, int place)
    {
        var head = work.Head;
        var target = new TargetParts(new(work.Scratch + head.Target, head.TargetLength));
        var host = work.HostOf(target);

        // Servlet containers put a session's id behind a semicolon.
        var path = target.PathAndQuery;
        if (path.IndexOfAny("?#;"u8) is >= 0 and int end)
        {
            path = path[..end];
        }

        var entry = default(SampleEntry);
        var tls = shard.Channels.TlsOf(&c->Client);
        var sni = tls is { } session ? session.ServerNameBytes : default;
        if (!path.IsEmpty && SetTexts(ref entry, sni, new(work.Scratch + head.Method, head.MethodLength), host, path))
        {
            entry.IsTls = tls is not null;
            entry.IsMultiplexed = c->Client.HttpMajor > 1;
            SetAddresses(ref entry, c);
        }

        _ring!.Store(place, entry);
    }

    private void StoreConnection(Stream* c, int place, int have)
    {
        var entry = default(SampleEntry);
        ReadOnlySpan<byte> sni = default;
        if (shard.Channels.TlsOf(&c->Client) is { } tls)
        {
            entry.IsTls = true;
            sni = tls.ServerNameBytes;
        }
        else if (TlsHello.Read(new(work.Scratch, have), out var hello) == HelloResult.Found && !hello.IsCut)
        {
            entry.IsTls = true;
            sni = hello.ServerName;
        }

        if (SetTexts(ref entry, sni, default, default, default))
        {
            SetAddresses(ref entry, c);
        }

        _ring!.Store(place, entry);
    }

    /// <summary>Returns false if they do not fit. A shortened path could meet other rules than the real one.</summary>
    private static bool SetTexts(
        ref SampleEntry entry, ReadOnlySpan<byte> sni, ReadOnlySpan<byte> method, ReadOnlySpan<byte> host,
        ReadOnlySpan<byte> path)
    {
        if (sni.Length + method.Length + host.Length + path.Length > SampleEntry.MaxText)
        {
            return false;
        }

        entry.SniEnd = Append(entry.Text, 0, sni);
        entry.MethodEnd = Append(entry.Text, entry.SniEnd, method);
        entry.HostEnd = Append(entry.Text, entry.MethodEnd, host);
        entry.PathEnd = Append(entry.Text, entry.HostEnd, path);
        return true;
    }

    private static short Append(Span<byte> text, short at, ReadOnlySpan<byte> part)
    {
        part.CopyTo(text[at..]);
        return (short)(at + part.Length);
    }

    /// <summary>The socket is asked, because rules may have changed the stream's addresses.</summary>
    private void SetAddresses(ref SampleEntry entry, Stream* c)
    {
        var client = c->Address;
        var listener = destinations.Kept(c);
        entry.Bind = c->Bind;
        entry.HasProxyHeader = shard.Config.Binds[c->Bind].AcceptProxy || streams.Of(c) is { ReceivedProxy: true };
        if (entry.HasProxyHeader)
        {
            entry.ProxiedClient = client;
            entry.ProxiedListener = listener;
        }

        // A stream of HTTP/3 has no socket of its own.
        uint clientLength = (uint)sizeof(SocketAddressBytes), listenerLength = clientLength;
        int fd = c->Client.Fd;
        if (fd >= 0 && (getpeername(fd, &client, &clientLength) | getsockname(fd, &listener, &listenerLength)) != 0)
        {
            return;
        }

        entry.Client = client;
        entry.Listener = listener;
    }
}
