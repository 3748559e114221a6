using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Language;
using Buoy.Balancer.Rules;
using Buoy.Balancer.State;
using Buoy.Http;

namespace Buoy.Balancer.Extensions.ForwardAuth;

/// <summary>One request's wait for the service. Only a response with 2xx lets it pass.</summary>
internal sealed unsafe class AuthExchange : StreamAttachment, IPendingAction
{
    /// <summary>For a backend without that time-out.</summary>
    private const int ConnectMs = 5000, ResponseMs = 30_000;

    private AuthAction _action = null!;
    private ShardServices _shard = null!;
    private StreamWaker _waker;
    private AuthConnection? _connection;
    private AuthResponse? _response;
    private byte[] _request = [];
    private int _retries;

    public ClaimedHeaders Claims { get; } = new();

    /// <summary>Whether the last <c>X-Forwarded-Proto</c> is a rule's.</summary>
    public bool IsSchemeSet { get; set; }

    /// <summary>Those that the service has set while it let the request pass.</summary>
    public List<AuthHeader> Cookies { get; } = [];

    private SideRequest Slot => field ??= new(Ask);

    private ProxyConfig Backend => _shard.Context.Config.Proxies[_action.Backend];

    public RuleResult Begin(RuleRun run, AuthAction action)
    {
        _action = action;
        _shard = action.Extension.ShardOf(run.Scope.Shard);
        _waker = run.Waker;
        _response = null;
        _retries = Math.Min(Backend.Retries, Backend.Servers.Count - 1);
        _request = AuthRequest.Of(run.Scope, action, this);
        Slot.Backend = action.Backend;
        Slot.Avoid = -1;
        _shard.Dispatch(Slot);
        return run.Wait(this, Backend.Timeouts.Server ?? ResponseMs);
    }

    public RuleResult Resume(RuleRun run)
    {
        if (_response is null && !run.TimedOut)
        {
            return RuleResult.Wait;
        }

        var response = _response ?? AuthResponse.Missing;
        Cancel();
        if (response.Allows)
        {
            return Pass(run, response);
        }

        run.Reply = null;
        run.ReplyCause = 'P';
        if (response.Status >= 500)
        {
            run.ReplyStatus = 503;
            return RuleResult.Reply;
        }

        var method = run.Message.MethodBytes;
        bool isPage = method.SequenceEqual("GET"u8) || method.SequenceEqual("HEAD"u8);
        if (response.Status == 401 && isPage && _action.Login is { } login)
        {
            response = RedirectTo(login, run.Message.PathAndQuery, response);
        }

        return Send(run, response);
    }

    public void Cancel()
    {
        _connection?.End();
        _connection = null;
        _response = null;
        _request = [];
        _shard.Withdraw(Slot);
    }

    public override void Reset()
    {
        Claims.Clear();
        IsSchemeSet = false;
        Cookies.Clear();
    }

    private static AuthResponse RedirectTo(string login, ReadOnlySpan<byte> wanted, AuthResponse refusal)
    {
        string back = string.Concat(wanted.ToArray().Select(
            static sign => char.IsAsciiLetterOrDigit((char)sign) ? $"{(char)sign}" : $"%{sign:X2}"));
        string location = $"{login}{(login.Contains('?') ? '&' : '?')}rd={back}";
        var cookies = refusal.Headers.Where(static header => header.IsCookie);
        AuthHeader[] own = [AuthHeader.Of("location", location), AuthHeader.Of("cache-control", "no-store")];
        return new(302, [.. cookies, .. own], []);
    }

    private static RuleResult Send(RuleRun run, AuthResponse response)
    {
        var message = run.Scope.Response;
        byte[] reason = ByteText.Bytes(StatusTexts.Reason(response.Status));
        byte* keptReason = run.Keep(reason);
        byte* body = run.Keep(response.Body);
        message.Clear();
        bool fits = keptReason != null && body != null && response.Headers.TrueForAll(h => h.AddTo(message, run))
            && AuthHeader.Of("content-length", $"{response.Body.Length}").AddTo(message, run, KnownField.ContentLength);
        if (!fits)
        {
            return RuleResult.Error;
        }

        message.Status = response.Status;
        message.Minor = 1;
        message.SetReason(keptReason, reason.Length);
        message.SetBody(body, response.Body.Length, complete: true);
        message.Present = true;
        run.ReplyStatus = response.Status;
        run.ReplyCause = response.Status < 400 ? 'L' : 'P';
        run.ReplyWritten = true;
        return RuleResult.Reply;
    }

    private RuleResult Pass(RuleRun run, AuthResponse response)
    {
        var request = run.Message;
        _action.Identity.RemoveFrom(request);
        foreach (var header in response.Headers.Where(header => _action.Identity.Has(header.Name)))
        {
            if (!header.AddTo(request, run))
            {
                return RuleResult.Error;
            }

            Claims.Forget(request.Lines[request.Count - 1]);
        }

        Cookies.AddRange(response.Headers.Where(static header => header.IsCookie));
        return RuleResult.Continue;
    }

    private void Ask(int server)
    {
        if (server < 0)
        {
            // The status tells an outage from an unused backend by this count.
            var counters = _shard.Context.Counters;
            counters.Block(_shard.Context.Id, counters.Backend(_action.Backend))[(int)Counter.SessionsTotal]++;
            Complete(AuthResponse.Missing);
            return;
        }

        Slot.Avoid = server;
        var config = _shard.Context.Config.Servers[server];
        _connection = new(_shard, config, _request, Backend.Timeouts.Connect ?? ConnectMs, OnResponse);
    }

    /// <summary>The question changes nothing, so another server may be asked after any failure.</summary>
    private void OnResponse(AuthResponse response)
    {
        if (response.Status >= 500 && _retries > 0)
        {
            _retries--;
            _shard.Dispatch(Slot);
            return;
        }

        Complete(response);
    }

    private void Complete(AuthResponse response)
    {
        _response = response;
        _waker.Wake();
    }
}
