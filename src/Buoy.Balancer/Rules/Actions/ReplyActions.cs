using System.Text;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Rules.Fetches;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Rules.Actions;

/// <summary>deny, tarpit and return: the balancer responds itself.</summary>
/// <param name="reply">The reply, or null to use the section's error page for <paramref name="status"/>.</param>
internal sealed class ReplyAction(bool tarpit, int status, Reply? reply, char cause) : RuleAction, IPendingAction
{
    /// <summary>The reply. A page of an http-errors section is set only after the last section has been read.</summary>
    public Reply? Reply { get; set; } = reply;

    public char RefusalPhase => 'T';

    public override RuleResult Run(RuleRun run)
    {
        run.Reply = Reply;
        run.ReplyStatus = status;
        run.ReplyCause = cause;
        if (!tarpit)
        {
            return RuleResult.Reply;
        }

        var timeouts = run.Scope.Config!.Proxies[run.Scope.Frontend].Timeouts;
        var own = run.Scope.Config!.Proxies[run.Scope.CurrentProxy].Timeouts;
        int configured = own.Tarpit ?? own.Connect ?? timeouts.Tarpit ?? timeouts.Connect ?? 0;
        return run.Delay(this, run.Stream.TarpitTimeout ?? configured);
    }

    public RuleResult Resume(RuleRun run)
    {
        run.Reply = Reply;
        run.ReplyStatus = status;
        run.ReplyCause = cause;
        return run.TimedOut ? RuleResult.Reply : RuleResult.Wait;
    }
}

/// <summary>
/// An action with a fixed result. reject and silent-drop close the connection without a response, and allow and accept
/// end the rule list.
/// </summary>
internal sealed class EndAction(RuleResult result) : RuleAction
{
    public override RuleResult Run(RuleRun run) => result;
}

/// <summary>auth: 401 with the realm, or 407 for requests to a proxy.</summary>
internal sealed unsafe class AuthAction(string realm) : RuleAction
{
    /// <summary>
    /// The header value for each realm. A rule in <c>defaults</c> without a realm uses the name of each section.
    /// </summary>
    private readonly System.Collections.Concurrent.ConcurrentDictionary<string, SampleArgument> _values = new();
    private static readonly SampleArgument Name = new(ArgumentType.Text, "www-authenticate");
    private static readonly SampleArgument ProxyName = new(ArgumentType.Text, "proxy-authenticate");

    public override RuleResult Run(RuleRun run)
    {
        bool proxy = AuthenticationFetches.AsksProxy(run.Scope);
        run.Reply = null;
        run.ReplyStatus = proxy ? 407 : 401;
        run.ReplyCause = 'L';
        string realmName = realm.Length > 0 ? realm : run.Scope.Config!.Proxies[run.Scope.CurrentProxy].Name;
        var challenge = _values.GetOrAdd(realmName, static name => new(ArgumentType.Text, $"Basic realm=\"{name}\""));
        run.ReplyHeader = (proxy ? ProxyName : Name, challenge);
        return RuleResult.Reply;
    }
}

/// <summary>What a redirect points to.</summary>
internal enum RedirectKind : byte
{
    /// <summary>The argument is the whole location.</summary>
    Location,

    /// <summary>The argument is followed by the request's path and query.</summary>
    Prefix,

    /// <summary>The argument is the scheme, followed by the request's host, path and query.</summary>
    Scheme,
}

/// <summary>redirect (manual 4.2, "redirect").</summary>
internal sealed unsafe class RedirectAction(
    RedirectKind kind, IFormatString target, string text, int code, bool dropQuery, bool appendSlash, bool ignoreEmpty,
    IFormatString? setCookie) : RuleAction
{
    private static readonly SampleArgument LengthName = new(ArgumentType.Text, "content-length");
    private static readonly SampleArgument Zero = new(ArgumentType.Text, "0");
    private static readonly SampleArgument LocationName = new(ArgumentType.Text, "location");
    private static readonly SampleArgument CacheName = new(ArgumentType.Text, "cache-control");
    private static readonly SampleArgument NoCache = new(ArgumentType.Text, "no-cache");
    private static readonly SampleArgument CookieName = new(ArgumentType.Text, "set-cookie");
    private readonly byte[] _reason = Encoding.ASCII.GetBytes(code == 302 ? "Found" : StatusTexts.Reason(code));
    private readonly bool _bare = text == "/";

    public bool IgnoresEmpty => ignoreEmpty;

    /// <summary>keep-query: the request's query is appended to that of the location.</summary>
    public bool KeepsQuery { get; init; }

    public override RuleResult Run(RuleRun run)
    {
        byte* format = run.Format(target, out int formatLength);
        if (format == null)
        {
            return RuleResult.Error;
        }

        if (ignoreEmpty && formatLength == 0)
        {
            return RuleResult.Continue;
        }

        var request = run.Scope.Request;
        var path = request.PathAndQuery;
        if (path.Length == 0)
        {
            // The request URI is "*", or an absolute URI that ends with the host.
            path = "/"u8;
        }

        var host = ReadOnlySpan<byte>.Empty;
        if (dropQuery)
        {
            int mark = path.IndexOf((byte)'?');
            if (mark >= 0)
            {
                path = path[..mark];
            }
        }

        if (kind == RedirectKind.Location)
        {
            path = KeepsQuery && request.Present ? request.Query : default;
        }
        else if (kind == RedirectKind.Scheme)
        {
            int line = request.Find("host"u8);
            if (line >= 0)
            {
                host = request.Lines[line].ValueBytes;
            }
        }

        var separator = ReadOnlySpan<byte>.Empty;
        if (kind == RedirectKind.Scheme)
        {
            separator = "://"u8;
        }
        else if (kind == RedirectKind.Location && !path.IsEmpty)
        {
            bool hasQuery = new ReadOnlySpan<byte>(format, formatLength).Contains((byte)'?');
            separator = hasQuery ? "&"u8 : "?"u8;
        }

        int total = formatLength + separator.Length + host.Length + path.Length + 1;
        byte* location = run.Scope.Temporary.Take(total);
        if (location == null)
        {
            return RuleResult.Error;
        }

        var into = new Span<byte>(location, total);
        int n = 0;
        if (kind != RedirectKind.Prefix || !_bare)
        {
            new ReadOnlySpan<byte>(format, formatLength).CopyTo(into);
            n = formatLength;
        }

        separator.CopyTo(into[n..]);
        n += separator.Length;
        host.CopyTo(into[n..]);
        n += host.Length;
        path.CopyTo(into[n..]);
        n += path.Length;
        if (appendSlash && kind != RedirectKind.Location && n > 0 && into[n - 1] != '/')
        {
            into[n++] = (byte)'/';
        }

        return Respond(run, location, n);
    }

    private RuleResult Respond(RuleRun run, byte* location, int length)
    {
        int cookieLength = 0;
        byte* cookie = setCookie is null ? null : run.Format(setCookie, out cookieLength);
        var m = run.Scope.Response;
        m.Clear();
        m.Present = true;
        m.Status = code;
        m.Minor = 1;
        byte* reason = run.Keep(_reason);
        if (reason == null)
        {
            return RuleResult.Error;
        }

        m.SetReason(reason, _reason.Length);
        m.SetBody(null, 0, complete: true);

        // The client may still be sending its body, so the connection is not reused, as in HAProxy.
        var request = run.Scope.Request;
        m.Closes = !run.Scope.IsResponse && request.HasBody;
        m.Add(LengthName.Data, LengthName.Length, Zero.Data, Zero.Length, Buoy.Http.KnownField.ContentLength);
        m.Add(LocationName.Data, LocationName.Length, location, length);
        if (code is 302 or 303 or 307)
        {
            m.Add(CacheName.Data, CacheName.Length, NoCache.Data, NoCache.Length);
        }

        if (cookie != null)
        {
            m.Add(CookieName.Data, CookieName.Length, cookie, cookieLength);
        }

        run.ReplyWritten = true;
        run.ReplyStatus = code;
        run.ReplyCause = 'L';
        return RuleResult.Reply;
    }
}

/// <summary>early-hint: a 103 before the response, one for each rule.</summary>
internal sealed class EarlyHintAction(string name, IFormatString format) : RuleAction
{
    private readonly byte[] _name = ByteText.Bytes(name.ToLowerInvariant());

    public override RuleResult Run(RuleRun run)
    {
        if (run.Message.Minor == 0)
        {
            return RuleResult.Continue; // HTTP/1.0 has no interim responses.
        }

        const int StatusLine = 28;
        byte[] hint = [.. _name, .. ": "u8, .. run.FormatOnce(format), .. "\r\n"u8];
        if (run.Hints.Sum(static h => h.Length + StatusLine) + hint.Length > run.Scope.BufferSize)
        {
            return RuleResult.Error;
        }

        run.Hints.Add(hint);
        return RuleResult.Continue;
    }
}
