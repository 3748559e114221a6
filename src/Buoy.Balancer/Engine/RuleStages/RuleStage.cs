using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Engine.Servers;
using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Filters;
using Buoy.Balancer.Language;
using Buoy.Balancer.Rules;
using Buoy.Balancer.Rules.Actions;
using Buoy.Balancer.Trials;
using Buoy.Http;

namespace Buoy.Balancer.Engine.RuleStages;

/// <summary>
/// Runs the rule lists of a request (connection, session, content, the frontend's, the choice of a backend, the
/// backend's) and of its response, and writes out the headers as the rules changed them. The caller decides what a
/// result means for the stream.
/// </summary>
internal sealed unsafe class RuleStage
{
    private readonly ShardContext _shard;
    private readonly BalancerConfig _config;
    private readonly Workspace _work;
    private readonly HttpHead _head;
    private readonly byte* _scratch;
    private readonly byte* _headOut;
    private readonly ClientDestinations _destinations;
    private readonly StickPersistence _sticks;
    private readonly ServerChooser _chooser;
    private readonly LocalPages _pages;
    /// <summary>
    /// For each backend, a rule that waits for the request body, which the frontend could not know would be needed.
    /// </summary>
    private readonly RuleList?[] _bodyWaits;
    private readonly HttpContentRules?[] _contentRules;
    private readonly Dictionary<string, int> _backendNames = [];

    public RuleStage(
        ShardContext shard, Workspace work, ClientDestinations destinations, StickPersistence sticks,
        ServerChooser chooser,
        LocalPages pages)
    {
        _shard = shard;
        _config = shard.Config;
        _work = work;
        _head = work.Head;
        _scratch = work.Scratch;
        _headOut = work.HeadOut;
        _destinations = destinations;
        _sticks = sticks;
        _chooser = chooser;
        _pages = pages;
        Events = new(_config);
        _contentRules = new HttpContentRules?[_config.Proxies.Count];
        _bodyWaits = new RuleList?[_config.Proxies.Count];
        foreach (var p in _config.Proxies.Where(p => p.HasBackend))
        {
            _backendNames.TryAdd(p.Name, p.Index);
        }
    }

    public FilterEvents Events { get; }

    public void ApplySettings(Stream* c, RuleRun run)
    {
        ResponseFilterStage.MarkLinks(c, run.Stream);
        if (run.AddressChanged)
        {
            c->Address = run.Scope.Source;
            if (StreamScope.Family(run.Scope.Destination) != 0)
            {
                _destinations.Keep(c, run.Scope.Destination);
            }
        }

        Sockets.MarkPackets(c->Client.Fd, run.Tos, run.Mark);
    }

    public static bool LoadBody(
        StreamScope scope, HttpMessage m, byte* body, int length, bool complete, bool chunked)
    {
        if (!chunked)
        {
            m.SetBody(body, length, complete);
            return true;
        }

        byte* plain = scope.Temporary.Take(Math.Max(1, length));
        if (plain == null)
        {
            return false;
        }

        m.SetBody(plain, ChunkDecoder.Decode(new(body, length), new(plain, length)), complete);
        return true;
    }

    public void BeginCaptures(Stream* c, StreamRules st, HttpMessage m)
    {
        var rules = _config.Proxies[c->Frontend].Rules;
        if (rules is null || rules.RequestCaptures.Length + rules.ResponseCaptures.Length == 0)
        {
            st.Captures.Reset(0, 0);
            return;
        }

        st.Captures.Reset(rules.RequestCaptures.Length, rules.ResponseCaptures.Length);
        CaptureHeaders(rules.RequestCaptures, m, st.Captures.Request);
    }

    public static void CaptureHeaders(CaptureSlot[] slots, HttpMessage m, ArraySegment<RetainedText> into)
    {
        for (int i = 0; i < slots.Length; i++)
        {
            if (slots[i].Header is not { } name)
            {
                continue;
            }

            for (int l = 0; l < m.Count; l++)
            {
                if (System.Text.Ascii.Equals(m.Lines[l].NameBytes, name))
                {
                    var value = m.Lines[l].ValueBytes;
                    into[i].Set(value[..Math.Min(value.Length, slots[i].Length)]);
                }
            }
        }
    }

    /// <summary>
    /// For <c>capture cookie</c>: captures the first cookie that begins with the configured prefix, cut to the length
    /// limit.
    /// </summary>
    public void CaptureCookie(CaptureSlot slot, HttpMessage m, ReadOnlySpan<byte> field, RetainedText into)
    {
        into.Clear();
        for (int l = m.Find(field); l >= 0; l = m.Find(field, l + 1))
        {
            var rest = m.Lines[l].ValueBytes;
            while (!rest.IsEmpty)
            {
                int end = rest.IndexOf((byte)';');
                var pair = HttpHead.Trim(end < 0 ? rest : rest[..end]);
                rest = end < 0 || field.Length > "cookie".Length ? default : rest[(end + 1)..];
                if (pair.Length >= slot.Header!.Length
                    && System.Text.Ascii.Equals(pair[..slot.Header.Length], slot.Header))
                {
                    into.Set(pair[..Math.Min(
                        pair.Length, Math.Min(slot.Length, _config.Global.Tuning.CookieLength))]);
                    return;
                }
            }
        }
    }

    /// <summary>
    /// A server reads <c>http://host</c> as the path "/", so rules must too. Returns false if there is no temporary
    /// memory for the new URI.
    /// </summary>
    public static bool AddRootPath(SampleScope scope, HttpMessage m)
    {
        if (new TargetParts(m.UriBytes) is not { IsAbsolute: true, PathAndQuery.IsEmpty: true }
            || m.MethodBytes.SequenceEqual("OPTIONS"u8))
        {
            return true;
        }

        byte* uri = scope.Temporary.Take(m.UriLength + 1);
        if (uri == null)
        {
            return false;
        }

        m.UriBytes.CopyTo(new(uri, m.UriLength));
        uri[m.UriLength] = (byte)'/';
        m.SetUri(uri, m.UriLength + 1);
        return true;
    }

    /// <summary>
    /// A server takes the host from a target that has one, so rules must find it in the Host header (RFC 9112, 3.2.2).
    /// Returns false if that header does not fit.
    /// </summary>
    public static bool AddHost(SampleScope scope, HttpMessage m)
    {
        if (new TargetParts(m.UriBytes) is not { IsAbsolute: true, HostAndPort: [_, ..] host } parts
            || m.Find("host"u8) >= 0)
        {
            return true;
        }

        var name = "host"u8;
        byte* kept = scope.Temporary.Take(name.Length);
        if (kept == null)
        {
            return false;
        }

        name.CopyTo(new(kept, name.Length));
        return m.Add(kept, name.Length, m.Uri + parts.AuthorityEnd - host.Length, host.Length, KnownField.Host);
    }

    /// <summary>
    /// Answers a request for <c>monitor-uri</c>, and returns true if it did. This comes before all HTTP rules, and is
    /// not logged.
    /// </summary>
    private bool Monitor(Stream* c, RuleRun run, HttpMessage m)
    {
        var rules = _config.Proxies[c->Frontend].Rules;
        if (rules?.MonitorUri is not { } uri
            || !(m.UriBytes.SequenceEqual(uri) || new TargetParts(m.UriBytes).OriginForm.SequenceEqual(uri)))
        {
            return false;
        }

        bool fails = false;
        foreach (var condition in rules.MonitorFail)
        {
            fails |= condition.Evaluate(run.Scope) == AclResult.True;
        }

        return run.Scope.Failure is null && ErrorPage(c, fails ? 503 : 200).Write(run);
    }

    /// <summary>
    /// Runs the request's rule lists from where the stream left off, in HTTP and in TCP mode. The backend that they
    /// choose becomes the stream's backend.
    /// </summary>
    public RuleResult RunRequest(Stream* c, RuleRun run, StreamRules st)
    {
        bool http = c->Has(StreamFlags.Http);
        run.Begin(run.Scope.Request, st);
        while (true)
        {
            if (st is { Phase: RulePhase.Frontend, IsWaiting: false } && Monitor(c, run, run.Message))
            {
                return RuleResult.Monitor;
            }

            var result = RunPhase(c, run, st);
            if (result is not (RuleResult.Continue or RuleResult.Stop) && !(http && result == RuleResult.Upgrade))
            {
                return result;
            }

            switch (st.Phase)
            {
                case RulePhase.Last:
                    return RuleResult.Continue;
                case RulePhase.FrontendContent when http:
                    st.CountRequest(_shard.Now);
                    break;
                case RulePhase.Frontend or RulePhase.Backend
                    when !RestrictNames(run.Message, _config.Proxies[run.Scope.CurrentProxy].HeaderNames):
                    run.Reply = null;
                    run.ReplyStatus = 403;
                    run.ReplyCause = 'P';
                    return RuleResult.Reply;
                case RulePhase.Frontend or RulePhase.Backend
                    when _pages.IsPage(run.Scope.CurrentProxy, run.Message.MethodBytes, run.Message.UriBytes):
                    // The statistics page takes precedence over the section's "redirect" lines, and a frontend's page
                    // over any backend.
                    st.Page = run.Scope.CurrentProxy;
                    st.Upgraded = null;
                    st.Phase = RulePhase.BackendRedirect;
                    c->Backend = _config.Proxies[st.Page].HasBackend || st.Cached is not null ? st.Page : -1;
                    run.Scope.Backend = c->Backend;
                    break;
                case RulePhase.FrontendContent or RulePhase.FrontendRedirect:
                    if (st.Cached is not null)
                    {
                        c->Backend = c->Frontend;
                    }
                    else
                    {
                        c->Backend = st.Upgraded is >= 0 and int chosen ? chosen : ChooseBackend(c, run);
                    }

                    run.Scope.Backend = c->Backend;
                    st.Upgraded = null;
                    if (c->Backend >= 0 && (_config.Proxies[c->Backend].Mode == ProxyMode.Http) != http)
                    {
                        return run.Checked(RuleResult.Upgrade);
                    }

                    bool hasOwnRules = c->Backend >= 0 && c->Backend != c->Frontend;
                    if (hasOwnRules)
                    {
                        // The timeouts that a listen section's rules have set were meant for its own servers.
                        st.QueueTimeout = null;
                        st.ConnectTimeout = null;
                        st.TunnelTimeout = null;
                        st.ServerTimeout = null;
                    }

                    st.Phase = hasOwnRules ? RulePhase.FrontendRedirect : RulePhase.BackendRedirect;
                    break;
                case RulePhase.BackendContent when !http:
                    st.Phase = RulePhase.BackendRedirect;
                    break;
            }

            st.Phase++;
        }
    }

    /// <summary>
    /// Called when the rules have passed a request. Records what the choice of a server needs, while the scope is still
    /// valid.
    /// </summary>
    public void PrepareChoice(RuleRun run, StreamRules st, int backend)
    {
        _chooser.JudgePersistence(run, st, backend);
        _chooser.UseServer(run, st, backend);
        _sticks.NoteRequest(run, st, backend);
        _chooser.NoteHashKey(run, st, backend);
    }

    /// <summary>Runs the response's rule lists from where the stream left off.</summary>
    public RuleResult RunResponse(Stream* c, RuleRun run, StreamRules st)
    {
        var last = c->Has(StreamFlags.Http) ? RulePhase.FrontendResponse : RulePhase.ResponseContent;
        if (!st.IsWaiting)
        {
            st.Phase = RulePhase.ResponseContent;
        }

        for (; ; st.Phase++)
        {
            var result = RunPhase(c, run, st);
            run.ClosesServer |= result == RuleResult.Close;
            bool passes = result is RuleResult.Continue or RuleResult.Stop or RuleResult.Close;
            if (!passes || st.Phase == last)
            {
                return passes ? RuleResult.Continue : result;
            }
        }
    }

    /// <summary>Runs the rule list of the stream's current phase. Every list that may wait runs through here.</summary>
    private RuleResult RunPhase(Stream* c, RuleRun run, StreamRules st)
    {
        var filtered = Events.Any ? Events.Run(c, run, st) : RuleResult.Continue;
        if (filtered != RuleResult.Continue)
        {
            return filtered;
        }

        bool ofFrontend = st.Phase is < RulePhase.BackendBody or RulePhase.FrontendResponse || c->Backend < 0;
        int proxyIndex = ofFrontend ? c->Frontend : c->Backend;
        run.Scope.CurrentProxy = proxyIndex;
        var proxy = _config.Proxies[proxyIndex];
        var rules = proxy.Rules;
        bool http = c->Has(StreamFlags.Http);
        var list = st.Phase switch
        {
            RulePhase.FrontendContent or RulePhase.BackendContent => rules?.Content,
            RulePhase.BackendBody when http => BodyWait(c, proxy),
            RulePhase.Frontend or RulePhase.Backend => rules?.Request,
            RulePhase.FrontendRedirect or RulePhase.BackendRedirect => rules?.Redirect,
            RulePhase.Last when http => st.Page >= 0 ? rules?.StatsRequest : rules?.BeforeServer,
            RulePhase.ResponseContent when st.Cached is null => rules?.ResponseContent,
            RulePhase.BackendResponse when c->Backend != c->Frontend => rules?.Response,
            RulePhase.FrontendResponse => rules?.Response,
            _ => null,
        };
        if (list is not { Length: > 0 })
        {
            return run.Checked(RuleResult.Continue);
        }

        if (http && st.Phase == RulePhase.ResponseContent)
        {
            return (_contentRules[proxy.Index] ??= new(list, rules!.ResponseInspectDelay > 0)).Run(run);
        }

        var result = run.Continue(list, st.Phase switch
        {
            RulePhase.FrontendContent or RulePhase.BackendContent => rules!.InspectDelay,
            RulePhase.ResponseContent => rules!.ResponseInspectDelay,
            _ => 0,
        });
        run.Scope.Final = true;
        return result;
    }

    private RuleList? BodyWait(Stream* c, ProxyConfig backend)
    {
        if (!backend.BufferRequest && !(_chooser.ReadsBody(backend.Index) && c->Has(StreamFlags.PostRequest)))
        {
            return null;
        }

        int? time = backend.Timeouts.HttpRequest;
        return _bodyWaits[backend.Index] ??= new([new Rule(new WaitForBodyAction(time, 0), null, backend.Place)]);
    }

    /// <summary>
    /// Returns the backend that <c>use_backend</c> selects, else the default backend, or -1 if there is none.
    /// </summary>
    private int ChooseBackend(Stream* c, RuleRun run)
    {
        var frontend = _config.Proxies[c->Frontend];
        var rules = frontend.Rules?.Backends ?? [];
        var index = frontend.Rules?.BackendIndex;
        var walk = new ConditionIndex.Walk(index, stackalloc ulong[index?.ScratchWords ?? 0]);
        for (int i = 0; (i = walk.Next(run.Scope, i)) < rules.Length; i++)
        {
            var rule = rules[i];
            if (rule.Condition is { } condition && condition.Evaluate(run.Scope) != AclResult.True)
            {
                continue;
            }

            if (rule.Format is null)
            {
                run.Trace?.Rule(rule.Place, RuleEffect.ChoosesBackend);
                return rule.Backend;
            }

            // If no backend has this name, the default backend is used and no further rule is tried (manual 4.2,
            // "use_backend").
            var name = run.FormatName(rule.Format);
            if (_backendNames.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(name, out int found)
                && (_config.Proxies[found].Mode == frontend.Mode || _config.Proxies[found].Mode == ProxyMode.Http))
            {
                run.Trace?.Rule(rule.Place, RuleEffect.ChoosesBackend);
                return found;
            }

            break;
        }

        return frontend.DefaultBackend ?? (frontend.HasBackend ? frontend.Index : -1);
    }

    /// <summary>
    /// Rules must not change where a request's body ends. A Content-Length or Transfer-Encoding that they removed or
    /// changed is restored, or else the body would be read as the next request. A response may lose its length, and is
    /// then delimited by the connection's close.
    /// </summary>
    public bool KeepFraming(RuleRun run, HttpMessage m, bool response = false)
    {
        Span<byte> digits = stackalloc byte[20];
        _ = System.Buffers.Text.Utf8Formatter.TryFormat(_head.ContentLength, digits, out int n);
        ReadOnlySpan<byte> length = _head.ContentLength > 0 ? digits[..n] : default;
        var value = _head.Chunked ? "chunked"u8 : length;
        bool found = false;
        for (int i = m.Count - 1; i >= 0; i--)
        {
            ref readonly var line = ref m.Lines[i];
            if (line.Known is not (KnownField.ContentLength or KnownField.TransferEncoding))
            {
                continue;
            }

            bool isRightField = (line.Known == KnownField.TransferEncoding) == _head.Chunked;
            bool hasRightValue = value.IsEmpty
                ? line.ValueBytes is [(byte)'0'] && !_head.IsUnsized
                : System.Text.Ascii.EqualsIgnoreCase(line.ValueBytes, value);
            bool right = !found && isRightField && hasRightValue;
            found |= right;
            if (!right)
            {
                m.RemoveAt(i);
            }
        }

        if (found || value.IsEmpty || response)
        {
            return true;
        }

        var name = _head.Chunked ? "transfer-encoding"u8 : "content-length"u8;
        byte* text = run.Keep(name);
        byte* copy = run.Keep(value);
        return text != null && copy != null && m.Add(
            text, name.Length, copy, value.Length,
            _head.Chunked ? KnownField.TransferEncoding : KnownField.ContentLength);
    }

    /// <summary>
    /// Returns the error page for a status: the backend's if one is chosen, else the frontend's, else the built-in one.
    /// </summary>
    public Reply ErrorPage(Stream* c, int status) =>
        (c->Backend >= 0 ? PageOf(_config.Proxies[c->Backend], status) : null)
            ?? PageOf(_config.Proxies[c->Frontend], status) ?? StatusTexts.Page(status);

    /// <summary>Returns a section's own error page, or null. A section without rules has only errorfiles.</summary>
    private static Reply? PageOf(ProxyConfig proxy, int status)
    {
        if (proxy.Rules is { } rules && rules.Errors.TryGetValue(status, out var page))
        {
            return page;
        }

        if (proxy.ErrorFiles.TryGetValue(status, out byte[]? file))
        {
            return Reply.OfErrorFile(file);
        }

        return null;
    }

    /// <summary>
    /// Runs the backend's and the frontend's <c>http-after-response</c> rules. Returns false if one fails.
    /// </summary>
    public bool RunAfterResponse(Stream* c, RuleRun run, StreamRules st)
    {
        run.Scope.IsResponse = true;
        run.Begin(run.Scope.Response, st);
        return (c->Backend < 0 || c->Backend == c->Frontend || Passes(c->Backend)) && Passes(c->Frontend);

        bool Passes(int proxy) =>
            _config.Proxies[proxy].Rules is not { } rules || run.Run(rules.AfterResponse) != RuleResult.Error;
    }

    public bool HasAfterResponse(Stream* c) => _config.Proxies[c->Frontend].Rules is { AfterResponse: [_, ..] }
        || _config.Proxies[c->Backend].Rules is { AfterResponse: [_, ..] };

    /// <summary>
    /// Replaces the headers in the scratch buffer by those that the rules left, and parses them, so that later steps
    /// work as if the message had arrived that way. Returns false if they do not fit or are no longer valid.
    /// </summary>
    public bool RewriteHead(HttpMessage m, bool response, ref int have)
    {
        int behind = have - _head.Length;
        if (m.HeadSize() + HeaderRewriter.Reserve > Math.Min(_work.HeadLimit, _work.ScratchCapacity - behind))
        {
            return false;
        }

        var w = new HeaderWriter(_headOut, _head.IsPacked);
        if (response)
        {
            HeaderRewriter.WriteResponse(ref w, m, hopByHop: true);
            w.End();
        }
        else
        {
            HeaderRewriter.WriteAsReceived(ref w, m);
        }

        return ReplaceHead(w.Length, response, ref have);
    }

    /// <summary>
    /// Like <see cref="RewriteHead"/>, for headers of that length that are already in <see cref="Workspace.HeadOut"/>.
    /// </summary>
    public bool ReplaceHead(int length, bool response, ref int have)
    {
        int behind = have - _head.Length;
        if (length > Math.Min(_work.HeadLimit, _work.ScratchCapacity - behind))
        {
            return false;
        }

        Buffer.MemoryCopy(_scratch + _head.Length, _scratch + length, _work.ScratchCapacity - length, behind);
        Buffer.MemoryCopy(_headOut, _scratch, _work.ScratchSize, length);
        have = length + behind;
        _head.Trusted = true;
        var parsed = response
            ? _head.ReadResponse(_scratch, have, _head.Framing)
            : _head.ReadRequest(_scratch, have, _head.Framing);
        bool good = parsed == ParseResult.Complete && _head.Length == length;
        _head.Trusted = false;
        return good;
    }

    /// <summary>
    /// Applies <c>option http-restrict-req-hdr-names</c> after a section's rules have passed the request. Returns false
    /// if the request is rejected.
    /// </summary>
    private static bool RestrictNames(HttpMessage m, HeaderNamePolicy policy)
    {
        if (policy == HeaderNamePolicy.Preserve)
        {
            return true;
        }

        for (int i = m.Count - 1; i >= 0; i--)
        {
            if (m.Lines[i].NameBytes.IndexOfAnyExcept(NameSigns) < 0)
            {
                continue;
            }

            if (policy == HeaderNamePolicy.Reject)
            {
                return false;
            }

            m.RemoveAt(i);
        }

        return true;
    }

    private static readonly System.Buffers.SearchValues<byte> NameSigns =
        System.Buffers.SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-"u8);
}
