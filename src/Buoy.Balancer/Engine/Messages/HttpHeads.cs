using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Http;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine;

/// <summary>
/// Heads as they go on: what the balancer adds to a request and to an answer, and the letters of field names.
/// </summary>
internal sealed unsafe class HttpHeads(
    ShardContext shard, Workspace work, ClientDestinations destinations, RuleStreams streams,
    SessionAccounting accounts, PersistenceCookies cookies)
{
    private readonly BalancerConfig _config = shard.Config;
    private readonly Workspace _work = work;
    private readonly HttpHead _head = work.Head;
    private readonly byte* _scratch = work.Scratch;
    private readonly byte* _headOut = work.HeadOut;
    private readonly ClientDestinations _destinations = destinations;
    private readonly RuleStreams _streams = streams;
    private readonly SessionAccounting _accounts = accounts;
    private readonly PersistenceCookies _cookies = cookies;

    public int WriteRequest(Stream* c, ProxyConfig frontend, ProxyConfig backend)
    {
        var w = new HeadWriter(_headOut);
        int skipped = c->Client.Has(LinkFlags.Stream) ? OriginOf(new(_scratch + _head.Target, _head.TargetLength)) : 0;
        w.Raw(_scratch + _head.Method, _head.MethodLength + 1);
        w.Raw(_scratch + _head.Target + skipped, _head.TargetLength + 9 - skipped);
        w.Raw("\r\n"u8);
        w.Fields(_head, _scratch);
        if ((backend.ForwardFor ?? frontend.ForwardFor) is { } forward)
        {
            WriteForwardFor(ref w, c, forward, frontend);
        }

        if ((backend.OriginalTo ?? frontend.OriginalTo) is { } original && _destinations.Of(c) is { } destination)
        {
            WriteAddress(ref w, original, frontend.OriginalTo, frontend.OriginalToExcept, destination.Address);
        }

        if (_head.Close && _streams.Of(c) is not null)
        {
            // A rule wrote it.
            w.Raw("connection: close\r\n"u8);
        }
        else if (c->Has(StreamFlags.UpgradeRequest))
        {
            // Its Connection field says "upgrade"; with "close" beside it servers refuse. The options count if the
            // server does.
        }
        else if (!backend.PretendKeepAlive && (frontend.HttpConnection != HttpConnectionMode.KeepAlive
            || backend.HttpConnection != HttpConnectionMode.KeepAlive))
        {
            w.Raw(c->Has(StreamFlags.Http10) ? default : "connection: close\r\n"u8);
        }
        else if (c->Has(StreamFlags.Http10) && !_head.Chunked)
        {
            w.Raw("connection: keep-alive\r\n"u8);
        }

        _accounts.WriteUniqueId(ref w, c, frontend);
        WriteCoding(ref w, &c->Client);
        w.End();
        if (_headerCase is not null && backend.AdjustsServerCase)
        {
            _headerCase.Apply(_headOut, w.Length);
        }

        return w.Length;
    }

    /// <summary>
    /// HTTP/2 names scheme and host of every request, and rules see them in its target. Servers get the path alone, as
    /// from clients of HTTP/1.1. Gives the bytes before it.
    /// </summary>
    private static int OriginOf(ReadOnlySpan<byte> target)
    {
        int host = target[0] == '/' ? -1 : target.IndexOf("://"u8);
        return host < 0 ? 0 : target[(host + 3)..].IndexOf((byte)'/') is >= 0 and var path ? host + 3 + path : 0;
    }

    private void WriteForwardFor(ref HeadWriter w, Stream* c, ForwardForConfig forward, ProxyConfig frontend)
    {
        if (Sockets.Read(&c->Address) is { } client)
        {
            WriteAddress(ref w, forward, frontend.ForwardFor, frontend.ForwardForExcept, client.Address);
        }
    }

    /// <param name="w">The head.</param>
    /// <param name="forward">The backend's option, else the frontend's.</param>
    /// <param name="first">The frontend's: if-none holds where both say so.</param>
    /// <param name="except">What the frontend leaves out, besides what <paramref name="forward"/> does.</param>
    /// <param name="address">What is told.</param>
    private void WriteAddress(
        ref HeadWriter w, ForwardForConfig forward, ForwardForConfig? first, AddressNetwork? except,
        System.Net.IPAddress address)
    {
        if (forward.Except?.Contains(address) == true || except?.Contains(address) == true)
        {
            return;
        }

        string name = forward.Header.ToLowerInvariant();
        if (forward.IfNone && first is not { IfNone: false })
        {
            for (int i = 0; i < _head.Count; i++)
            {
                if (System.Text.Ascii.Equals(HttpHead.Name(_scratch, _head.Fields[i]), name))
                {
                    return;
                }
            }
        }

        w.Raw(System.Text.Encoding.ASCII.GetBytes($"{name}: {address}\r\n"));
    }

    /// <summary>HTTP/2 has no reason phrase, and some HTTP/1.1 clients (h2load) fail without one.</summary>
    public void WriteStatusLine(ref HeadWriter w, Stream* c)
    {
        w.Raw(_scratch, _head.Target + _head.TargetLength);
        if (_head.TargetLength == 0)
        {
            w.Raw(_scratch[_head.Target - 1] != ' ' ? " "u8 : default);
            w.Text(_head.Framing == Framing.Fields || c->Client.Has(LinkFlags.Stream) ? ""
                : Rules.StatusTexts.Reason(_head.Status));
        }

        w.End();
    }

    public int WriteResponse(Stream* c, bool tunnel)
    {
        if (_head.Status is 204 or < 200)
        {
            _head.DropFraming();
        }

        var w = new HeadWriter(_headOut);
        WriteStatusLine(ref w, c);
        if (!_cookies.Has(c->Backend))
        {
            w.Fields(_head, _scratch);
        }
        else
        {
            _cookies.TakeSetCookie(c);
            w.Fields(_head, _scratch, _cookies.Changed);
            _cookies.InsertCookie(ref w, c);
        }

        if (tunnel)
        {
            w.End();
            AdjustCase(c, w.Length);
            return w.Length;
        }

        if (c->Client.Has(LinkFlags.CloseAfter))
        {
            // HTTP/1.0 means it without saying it.
            w.Raw(_head.Minor == 0 ? default : "connection: close\r\n"u8);
        }
        else if (c->Has(StreamFlags.Http10) || _head.Minor == 0)
        {
            w.Raw("connection: keep-alive\r\n"u8);
        }

        w.Raw(_head.IsEmpty ? "content-length: 0\r\n"u8 : default);
        WriteCoding(ref w, c->ServerLink);
        w.End();
        AdjustCase(c, w.Length);
        return w.Length;
    }

    /// <summary>
    /// Announces the chunks of <see cref="FramedBodies"/>. A request's server is not known yet: one that speaks HTTP/2
    /// gets no such field.
    /// </summary>
    private static void WriteCoding(ref HeadWriter w, Link* sender)
    {
        if (sender->Has(LinkFlags.Unsized))
        {
            w.Raw("transfer-encoding: chunked\r\n"u8);
        }
    }

    /// <summary>h1-case-adjust; null = no names.</summary>
    private readonly HeaderCase? _headerCase = shard.Config.Global.HeaderCase.Count > 0
        ? new HeaderCase(shard.Config.Global.HeaderCase) : null;

    /// <summary>A head for a client stands in <see cref="_headOut"/>.</summary>
    public void AdjustCase(Stream* c, int length)
    {
        if (_headerCase is not null && _config.Proxies[c->Frontend].AdjustsClientCase)
        {
            _headerCase.Apply(_headOut, length);
        }
    }

    /// <summary>
    /// Puts the field with the chosen server's name at the end of the head of a request, in the place of all that have
    /// that name; the result stands in <see cref="Workspace.HeadOut"/>, that long. Done at every choice, so that a
    /// redispatched request names its new server. -1 where the head becomes too long.
    /// </summary>
    public int TellName(Stream* c, string field, byte* data, int length)
    {
        string name = field.ToLowerInvariant();
        byte[] line = Encoding.Latin1.GetBytes($"{name}: {_config.Servers[c->Server].Name}\r\n");
        var all = new ReadOnlySpan<byte>(data, length);
        int end = all.IndexOf("\r\n\r\n"u8) + 2;
        if (end < 2 || length + line.Length > _work.ScratchSize)
        {
            return -1;
        }

        var into = new Span<byte>(_headOut, _work.ScratchSize);
        int to = 0;
        for (int at = 0; at < end;)
        {
            var one = all[at..end];
            one = one[..(one.IndexOf((byte)'\n') + 1)];
            if (at == 0 || one.Length <= name.Length || one[name.Length] != ':'
                || !Ascii.EqualsIgnoreCase(one[..name.Length], name))
            {
                one.CopyTo(into[to..]);
                to += one.Length;
            }

            at += one.Length;
        }

        line.CopyTo(into[to..]);
        to += line.Length;
        all[end..].CopyTo(into[to..]);
        return to + length - end;
    }
}
