using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;
using Buoy.Http;

namespace Buoy.Balancer.Engine.Servers;

/// <summary>Cookie persistence (configuration manual 4.2 "cookie", log flags 8.5).</summary>
internal sealed unsafe class PersistenceCookies
{
    private readonly Plane _plane;
    private readonly BalancerConfig _config;
    private readonly ServerTable _servers;
    private readonly HttpHead _head;
    private readonly byte* _scratch;
    private readonly RuleStreams _streams;

    /// <summary>The persistence cookie of each proxy, or null if it has none.</summary>
    private readonly CookiePlan?[] _plans;

    /// <summary>Cookies with a date further in the future are ignored, seconds.</summary>
    private const long MaxFuture = 86400;

    /// <summary>
    /// The edits of Set-Cookie fields: the field's index, the offset and length in its value, and the replacement.
    /// </summary>
    private List<(int Field, int From, int Length, byte[] With)> Changed { get; } = [];

    public PersistenceCookies(ShardContext shard, Workspace work, RuleStreams streams)
    {
        _plane = shard.Plane;
        _config = shard.Config;
        _servers = shard.Servers;
        _head = work.Head;
        _scratch = work.Scratch;
        _streams = streams;
        _plans = [.. _config.Proxies.Select(PlanOf)];
    }

    private CookiePlan? PlanOf(ProxyConfig p)
    {
        if (p is not { HasBackend: true, Mode: ProxyMode.Http, Cookie: not null })
        {
            return null;
        }

        return new CookiePlan(p, _plane.State.DynamicCookies[p.Index]);
    }

    private static long UnixSeconds => DateTimeOffset.UtcNow.ToUnixTimeSeconds();

    /// <summary>
    /// Looks for the cookie in the request head in the scratch buffer, chooses the server it names, and takes out what
    /// the server must not see.
    /// </summary>
    public void TakeCookie(Stream* c, int backend)
    {
        c->Persist = -1;
        c->ResponseCookie = 0;
        c->RequestCookie = 0;
        if (_plans[backend] is not { } plan)
        {
            return;
        }

        plan.Refresh(_servers);
        c->RequestCookie = (byte)'N';
        c->ResponseCookie = (byte)'N';
        c->CookieLast = 0;
        c->CookieFirst = 0;
        for (int i = 0; i < _head.Count; i++)
        {
            ref var f = ref _head.Fields[i];
            if (f.NameLength == 6 && HttpHead.Name(_scratch, f).SequenceEqual("cookie"u8))
            {
                ReadCookies(c, plan, ref f);
            }
        }

        if (c->RequestCookie != 'N' && _streams.Of(c) is { IgnorePersist: true })
        {
            c->RequestCookie = (byte)'U';
            c->Persist = -1;
        }

        if (plan.Config is { Mode: CookieMode.Passive, Indirect: false })
        {
            c->RequestCookie = 0;
        }
    }

    private void ReadCookies(Stream* c, CookiePlan plan, ref HeaderField f)
    {
        for (int from = 0; CookiePairs.Find(HttpHead.Value(_scratch, f), plan.Name, from, out var pair);)
        {
            int plain = pair.Start + plan.Name.Length;
            if (pair.Value > plain + 1)
            {
                // Spaces around the equals sign are not passed on.
                Cut(ref f, plain + 1, pair.Value - plain - 1);
                _scratch[f.Value + plain] = (byte)'=';
                pair = new CookiePair(pair.Start, plain + 1, pair.End - (pair.Value - plain - 1));
            }

            var value = HttpHead.Value(_scratch, f)[pair.Value..pair.End];
            bool prefix = plan.Config.Mode == CookieMode.Prefix;
            int delimiter = value.IndexOf(prefix ? (byte)'~' : (byte)'|');
            var id = delimiter >= 0 ? value[..delimiter] : value;
            if (c->Persist < 0)
            {
                JudgeCookie(c, plan, id, delimiter < 0 ? default : value[(delimiter + 1)..]);
            }

            from = pair.End;
            if (prefix && delimiter >= 0)
            {
                Cut(ref f, pair.Value, delimiter + 1);
                from = pair.End - delimiter - 1;
            }
            else if (plan.Config is { Mode: CookieMode.Insert, Indirect: true })
            {
                from = CutPair(ref f, pair);
            }
        }

        if (f.ValueLength == 0)
        {
            f.Known = KnownField.Dropped;
        }
    }

    private void JudgeCookie(Stream* c, CookiePlan plan, ReadOnlySpan<byte> id, ReadOnlySpan<byte> dates)
    {
        if (plan.Config.Mode != CookieMode.Prefix && !DatesAreGood(c, plan, dates))
        {
            return;
        }

        c->RequestCookie = (byte)'I';
        foreach (int server in plan.Find(id))
        {
            bool hasAddress = _servers[server].Family != 0;
            bool isUp = hasAddress && Volatile.Read(ref _servers[server].Eligible) == 1;
            bool isForced = hasAddress && (plan.Persist || _streams.Of(c) is { ForcePersist: true });
            c->RequestCookie = (byte)(isUp ? 'V' : 'D');
            c->Persist = isUp || isForced ? server : -1;
            if (c->Persist >= 0)
            {
                return;
            }
        }
    }

    private static bool DatesAreGood(Stream* c, CookiePlan plan, ReadOnlySpan<byte> dates)
    {
        long now = UnixSeconds;
        long last = CookieDate.Read(dates);
        int second = dates.IndexOf((byte)'|');
        long first = second >= 0 ? CookieDate.Read(dates[(second + 1)..]) : 0;
        if (plan.Config.MaxLife > 0 && first != 0 && (now - first > plan.Config.MaxLife || first - now > MaxFuture))
        {
            c->RequestCookie = (byte)'O';
            return false;
        }

        if (plan.Config.MaxIdle > 0 && last != 0 && (now - last > plan.Config.MaxIdle || last - now > MaxFuture))
        {
            c->RequestCookie = (byte)'E';
            return false;
        }

        c->CookieLast = last - now > MaxFuture ? 0 : last;
        c->CookieFirst = first - now > MaxFuture ? 0 : first;
        return true;
    }

    /// <summary>Takes bytes out of a field's value, in place.</summary>
    private void Cut(ref HeaderField f, int at, int count)
    {
        var value = new Span<byte>(_scratch + f.Value, f.ValueLength);
        value[(at + count)..].CopyTo(value[at..]);
        f.ValueLength -= count;
    }

    /// <summary>Removes a cookie with one of its delimiters. Returns the offset at which to continue.</summary>
    private int CutPair(ref HeaderField f, CookiePair pair)
    {
        var value = HttpHead.Value(_scratch, f);
        int end = pair.End;
        while (end < value.Length && value[end] is (byte)' ' or (byte)'\t')
        {
            end++;
        }

        if (end < value.Length)
        {
            // Also remove the delimiter after the cookie, and the spaces after that.
            end++;
            while (end < value.Length && value[end] is (byte)' ' or (byte)'\t')
            {
                end++;
            }

            Cut(ref f, pair.Start, end - pair.Start);
            return pair.Start;
        }

        int start = pair.Start;
        while (start > 0 && value[start - 1] is (byte)' ' or (byte)'\t' or (byte)';' or (byte)',')
        {
            start--;
        }

        Cut(ref f, start, end - start);
        return start;
    }

    /// <summary>Writes the fields of the response in the scratch buffer, with the backend's cookie.</summary>
    public void WriteFields(ref HeaderWriter w, Stream* c)
    {
        TakeSetCookie(c);
        w.Fields(_head, _scratch, Changed);
        InsertCookie(ref w, c);
    }

    /// <summary>
    /// Examines the cookies that the server has set in the response in the scratch buffer, and records the needed edits
    /// in <see cref="Changed"/>.
    /// </summary>
    private void TakeSetCookie(Stream* c)
    {
        Changed.Clear();
        if (_plans[c->Backend] is not { } plan || c->Server < 0)
        {
            return;
        }

        var mine = plan.Of(c->Server);
        for (int i = 0; i < _head.Count; i++)
        {
            ref var f = ref _head.Fields[i];
            if (f.NameLength != 10 || !HttpHead.Name(_scratch, f).SequenceEqual("set-cookie"u8)
                || !CookiePairs.OfSetCookie(HttpHead.Value(_scratch, f), plan.Name, out var pair))
            {
                continue;
            }

            c->ResponseCookie = (byte)'P';
            if (plan.Config.Preserve)
            {
                continue;
            }

            if (plan.Config.Mode == CookieMode.Insert || (plan.Config.Indirect && c->RequestCookie == 'V'))
            {
                f.Known = KnownField.Dropped;
                c->ResponseCookie = (byte)'D';
            }
            else if (plan.Config.Mode == CookieMode.Rewrite && mine is not null)
            {
                Changed.Add((i, pair.Value, pair.Length, mine));
                c->ResponseCookie = (byte)'R';
            }
            else if (plan.Config.Mode == CookieMode.Prefix && mine is not null)
            {
                Changed.Add((i, pair.Value, 0, [.. mine, (byte)'~']));
                c->ResponseCookie = (byte)'R';
            }
        }

        // The server decides how often its value is written, and the buffers have only a fixed reserve.
        if (mine is not null && Changed.Count * (mine.Length + 1) > Workspace.HeadRoom / 2)
        {
            throw new InvalidDataException($"a response sets the persistence cookie {Changed.Count} times");
        }
    }

    /// <summary>Adds the persistence cookie to the response where it is due.</summary>
    private void InsertCookie(ref HeaderWriter w, Stream* c)
    {
        if (_plans[c->Backend] is not { Config.Mode: CookieMode.Insert } plan || c->ResponseCookie == 'P')
        {
            return;
        }

        bool isExcludedMethod = plan.Config.PostOnly && !c->Has(StreamFlags.PostRequest);
        if (c->Server < 0 || isExcludedMethod || _streams.Of(c) is { UsesExporter: true })
        {
            return;
        }

        if (plan.Of(c->Server) is not { } value)
        {
            // This server has no cookie, so expire any cookie that the client may have for another server.
            w.BeginField("set-cookie"u8);
            w.Raw(plan.Name);
            w.Raw("=; Expires=Thu, 01-Jan-1970 00:00:01 GMT"u8);
            w.Raw(plan.Attributes);
            w.EndField();
            c->ResponseCookie = (byte)'I';
            KeepFromCaches(ref w, c, plan);
            return;
        }

        bool stays = _streams.Of(c) is { IgnorePersist: true } || c->Persist == c->Server;
        long now = UnixSeconds;
        bool isLastSeenStale = (plan.Config.MaxIdle > 0 || c->CookieLast != 0) && c->CookieLast >> 2 != now >> 2;
        bool isFirstSeenWrong = plan.Config.MaxLife > 0 ? c->CookieFirst == 0 : c->CookieFirst != 0;
        bool update = stays && (isLastSeenStale || isFirstSeenWrong);
        if (stays && !update)
        {
            return;
        }

        w.BeginField("set-cookie"u8);
        w.Raw(plan.Name);
        w.Raw("="u8);
        w.Raw(value);
        if (plan.HasDates)
        {
            Span<byte> date = stackalloc byte[CookieDate.Length + 1];
            date[0] = (byte)'|';
            CookieDate.Write(now, date[1..]);
            w.Raw(date);
            if (plan.Config.MaxLife > 0)
            {
                CookieDate.Write(stays && c->CookieFirst != 0 ? c->CookieFirst : now, date[1..]);
                w.Raw(date);
            }
        }

        w.Raw(plan.Attributes);
        w.EndField();
        c->ResponseCookie = stays ? (byte)'U' : (byte)'I';
        KeepFromCaches(ref w, c, plan);
    }

    private void KeepFromCaches(ref HeaderWriter w, Stream* c, CookiePlan plan)
    {
        if (plan.Config.NoCache && Cacheable(c).Response)
        {
            w.Field("cache-control"u8, "private"u8);
        }
    }

    private Cacheability Cacheable(Stream* c) =>
        Cacheability.Of(_head, _scratch, c->Has(StreamFlags.CacheableMethod), _streams.Of(c)?.ServerStatus ?? 0);

    /// <summary>
    /// For <c>option checkcache</c>: returns true if the response sets a cookie and caches may store it, so that it
    /// must be blocked. Its headers, as the rules left them, are parsed in the scratch buffer.
    /// </summary>
    public bool IsCacheableCookie(Stream* c)
    {
        if (!_config.Proxies[c->Backend].CheckCache || !Cacheable(c).Cookies)
        {
            return false;
        }

        for (int i = 0; i < _head.Count; i++)
        {
            if (HttpHead.Name(_scratch, _head.Fields[i]).SequenceEqual("set-cookie"u8))
            {
                _plane.State.Console?.Invoke(Severity.Alert, HaproxyTexts.CacheableCookieBlocked(
                    _config.Proxies[c->Backend].Name, _config.Servers[c->Server].Name));
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether a backend has a persistence cookie.</summary>
    public bool Has(int backend) => _plans[backend] is not null;

    /// <summary>Called when a backend's list of servers has changed.</summary>
    public void Renew(ProxyConfig backend) => _plans[backend.Index] = PlanOf(backend);
}
