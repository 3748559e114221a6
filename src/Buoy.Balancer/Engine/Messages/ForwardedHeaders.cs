using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Multiplexing;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Servers;
using Buoy.Balancer.Engine.Streams;
using Buoy.Balancer.Language;
using Buoy.Http;

namespace Buoy.Balancer.Engine.Messages;

/// <summary>
/// Writes the headers of forwarded requests and responses, with the fields that the balancer adds and the case of the
/// field names adjusted.
/// </summary>
internal sealed unsafe class ForwardedHeaders(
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
    private readonly FramedBodies _framed = new(shard.Channels, work);

    /// <summary>By backend: its servers are likely to speak HTTP/2.</summary>
    private readonly bool[] _expectsHttp2 = [.. shard.Config.Proxies.Select(static p => p.Servers.Any(static s =>
        s.Protocol == "h2" || (s.Tls.IsOn && s.Tls.TrafficProtocols.Contains("h2"))))];

    /// <summary>
    /// Writes a request's headers before the server's HTTP version is known. A request from HTTP/2 stays packed if it
    /// is likely to be forwarded in HTTP/2. A connection of either version accepts either form
    /// (<see cref="ForServer"/>).
    /// </summary>
    public int WriteRequest(Stream* c, ProxyConfig frontend, ProxyConfig backend)
    {
        bool packed = _head.IsPacked && _expectsHttp2[backend.Index] && !_head.Chunked;
        var w = new HeaderWriter(_headOut, packed);
        var target = new ReadOnlySpan<byte>(_scratch + _head.Target, _head.TargetLength);

        // Rules see scheme and host in an HTTP/2 request's target. Servers get the path alone, as from HTTP/1.1.
        w.RequestLine(
            new(_scratch + _head.Method, _head.MethodLength),
            _head.IsPacked ? new TargetParts(target).OriginForm : target, _head.VersionIn(_scratch));
        w.Fields(_head, _scratch);
        if ((backend.ForwardFor ?? frontend.ForwardFor) is { } forward)
        {
            WriteForwardFor(ref w, c, forward, frontend);
        }

        if ((backend.OriginalTo ?? frontend.OriginalTo) is { } original && _destinations.Of(c) is { } destination)
        {
            WriteAddress(ref w, original, frontend.OriginalTo, destination.Address.GetAddressBytes());
        }

        if (_head.Close && _streams.Of(c) is not null)
        {
            // A rule has set "Connection: close".
            w.Field("connection"u8, "close"u8);
        }
        else if (c->Has(StreamFlags.UpgradeRequest))
        {
            // The Connection header has "upgrade", and servers refuse that together with "close". The close options
            // apply if the server refuses the upgrade.
        }
        else if (!backend.PretendKeepAlive && (frontend.HttpConnection == HttpConnectionMode.ServerClose
            || backend.HttpConnection != HttpConnectionMode.KeepAlive))
        {
            WriteClose(ref w, c->Has(StreamFlags.Http10));
        }
        else if (c->Has(StreamFlags.Http10) && !_head.Chunked)
        {
            w.Field("connection"u8, "keep-alive"u8);
        }

        _accounts.WriteUniqueId(ref w, c, frontend);
        WriteCoding(ref w, &c->Client);
        w.End();
        AdjustCase(backend.AdjustsServerCase, w.Length);
        return w.Length;
    }

    /// <summary>
    /// Converts what an HTTP/2 client has sent of its request so far into the form that the server's connection takes.
    /// </summary>
    public byte* ForServer(Stream* c, Link* s, byte* request, ref int length)
    {
        var all = new ReadOnlySpan<byte>(request, length);
        if (!StoredHeaders.BeginsPacked(all) || s->Has(LinkFlags.Stream))
        {
            if (c->RequestBody.Kind != BodyKind.Frames || _streams.Of(c)?.RequestFilters?.Encoder is not null)
            {
                return request;
            }

            return _framed.Frame(
                &c->Client, s, request, new StoredHeaders(all).Length, ref length, c->RequestBody.Done);
        }

        var head = new StoredHeaders(all);
        var w = new HeaderWriter(_headOut);
        w.Request(head);
        AdjustCase(_config.Proxies[c->Backend].AdjustsServerCase, w.Length);
        _framed.WriteForHttp1(ref w, &c->Client, all[head.Length..], c->RequestBody.Done);
        length = w.Length;
        return _headOut;
    }

    /// <summary>Writes "connection: close", except for HTTP/1.0, where closing is the default.</summary>
    private static void WriteClose(ref HeaderWriter w, bool http10)
    {
        if (!http10)
        {
            w.Field("connection"u8, "close"u8);
        }
    }

    private void WriteForwardFor(ref HeaderWriter w, Stream* c, ForwardForConfig forward, ProxyConfig frontend)
    {
        if (Sockets.Bytes(&c->Address) is [_, ..] client)
        {
            WriteAddress(ref w, forward, frontend.ForwardFor, client);
        }
    }

    /// <param name="w">The writer of the headers.</param>
    /// <param name="forward">The backend's option, else the frontend's.</param>
    /// <param name="first">
    /// The frontend's option. Its exception applies too, and if-none applies only if both options have it.
    /// </param>
    /// <param name="address">The address to write into the header.</param>
    private void WriteAddress(
        ref HeaderWriter w, ForwardForConfig forward, ForwardForConfig? first, ReadOnlySpan<byte> address)
    {
        if (forward.Except?.Contains(address) == true || first?.Except?.Contains(address) == true)
        {
            return;
        }

        Span<byte> name = stackalloc byte[forward.Header.Length], text = stackalloc byte[AddressText.MaxLength];
        _ = Ascii.ToLowerInPlace(name[..Encoding.ASCII.GetBytes(forward.Header, name)], out _);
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

        w.Field(name, text[..AddressText.Write(address, text)]);
    }

    /// <summary>Starts a server's response in the form that its client takes.</summary>
    public HeaderWriter BeginResponse(Stream* c)
    {
        bool packed = c->Client.Has(LinkFlags.Stream);
        var w = new HeaderWriter(_headOut, packed);

        ReadOnlySpan<byte> reason = default;
        if (!packed)
        {
            // Some HTTP/1.1 clients (h2load) fail without a reason phrase.
            reason = _head.TargetLength == 0
                ? ReasonOf(_head.Status)
                : new ReadOnlySpan<byte>(_scratch + _head.Target, _head.TargetLength);
        }

        w.StatusLine(_head.VersionIn(_scratch), _head.Status, reason);
        return w;
    }

    /// <summary>The cached reason phrases, by status code.</summary>
    private readonly Dictionary<int, byte[]> _reasons = [];

    private byte[] ReasonOf(int status)
    {
        if (_reasons.TryGetValue(status, out byte[]? known))
        {
            return known;
        }

        return _reasons[status] = Encoding.ASCII.GetBytes(Rules.StatusTexts.Reason(status));
    }

    public int WriteResponse(Stream* c, bool tunnel)
    {
        // The server's own framing is gone by now. A rule may have added a length of 0, which some old clients need.
        if (_head.Status is 204 or < 200 && (_head.ContentLength != 0 || _head.Chunked))
        {
            _head.DropFraming();
        }

        var w = BeginResponse(c);
        if (!_cookies.Has(c->Backend) || _streams.Of(c) is { IsCookieApplied: true })
        {
            w.Fields(_head, _scratch);
        }
        else
        {
            _cookies.WriteFields(ref w, c);
        }

        if (tunnel)
        {
            w.End();
            AdjustCase(c, w.Length);
            return w.Length;
        }

        if (c->Client.Has(LinkFlags.CloseAfter))
        {
            WriteClose(ref w, _head.Minor == 0);
        }
        else if (c->Has(StreamFlags.Http10) || _head.Minor == 0)
        {
            w.Field("connection"u8, "keep-alive"u8);
        }

        if (_head.IsEmpty)
        {
            w.Field("content-length"u8, "0"u8);
        }

        WriteCoding(ref w, c->ServerLink);
        w.End();
        AdjustCase(c, w.Length);
        return w.Length;
    }

    /// <summary>
    /// Announces the chunks of <see cref="FramedBodies"/>. A request's server is not known yet: one that speaks HTTP/2
    /// gets no such field.
    /// </summary>
    private static void WriteCoding(ref HeaderWriter w, Link* sender)
    {
        if (sender->Has(LinkFlags.Unsized))
        {
            w.Field("transfer-encoding"u8, "chunked"u8);
        }
    }

    /// <summary>Applies <c>h1-case-adjust</c>. It is null if no header names are configured.</summary>
    private readonly HeaderCase? _headerCase = shard.Config.Global.HeaderCase.Count > 0
        ? new HeaderCase(shard.Config.Global.HeaderCase) : null;

    /// <summary>
    /// Adjusts the case of the field names in <see cref="_headOut"/>, which holds headers for a client.
    /// </summary>
    public void AdjustCase(Stream* c, int length) =>
        AdjustCase(_headerCase is not null && _config.Proxies[c->Frontend].AdjustsClientCase, length);

    private void AdjustCase(bool wanted, int length)
    {
        if (wanted && _headerCase is not null && !StoredHeaders.BeginsPacked(new(_headOut, length)))
        {
            _headerCase.Apply(_headOut, length);
        }
    }

    /// <summary>
    /// Adds the header with the chosen server's name at the end of a request's headers, replacing all headers of that
    /// name. The result is in <see cref="Workspace.HeadOut"/>. Returns its length, or -1 if the headers become too
    /// long. This is done at every choice of a server, so that a redispatched request names its new server.
    /// </summary>
    public int AddServerName(Stream* c, string field, byte* data, int length)
    {
        byte[] name = Encoding.Latin1.GetBytes(field.ToLowerInvariant());
        byte[] value = Encoding.Latin1.GetBytes(_config.Servers[c->Server].Name);
        var head = new StoredHeaders(new(data, length));
        if (head.Length == 0 || length + name.Length + value.Length + ": \r\n"u8.Length > _work.ScratchSize)
        {
            return -1;
        }

        var w = new HeaderWriter(_headOut, head.IsPacked);
        w.Raw(head.Start);
        w.Fields(head.Fields, without: name);
        w.Field(name, value);
        w.End();
        w.Raw(data + head.Length, length - head.Length);
        return w.Length;
    }
}
