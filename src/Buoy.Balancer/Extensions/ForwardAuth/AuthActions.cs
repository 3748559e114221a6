using Buoy.Balancer.Rules;
using Buoy.Balancer.Trials;

namespace Buoy.Balancer.Extensions.ForwardAuth;

/// <summary>Asks a service whether the request may pass, and waits.</summary>
/// <param name="login">Where a browser is sent after a 401, or null if it gets that.</param>
internal sealed class AuthAction(AuthExtension extension, string path, string? login) : RuleAction
{
    public AuthExtension Extension => extension;

    public string Path => path;

    public string? Login => login;

    public int Backend { get; set; } = -1;

    public override RuleResult Run(RuleRun run)
    {
        if (run.Trace is { } trace)
        {
            // A candidate serves no client, and the service is out of its reach.
            trace.Caveat(Caveat.Login);
            return RuleResult.Continue;
        }

        return run.Stream.Attachment<AuthExchange>(extension).Begin(run, this);
    }
}

/// <summary>The hidden first rule of all HTTP sections: it drops what a client claims to be.</summary>
internal sealed class DropIdentityAction(AuthExtension extension) : RuleAction
{
    public override RuleResult Run(RuleRun run)
    {
        // In a backend, the headers may be those that the frontend's service or its rules have set.
        var exchange = run.Stream.Attachment<AuthExchange>(extension);
        if (!exchange.HasLostClaims)
        {
            extension.Identity.RemoveFrom(run.Message);
            exchange.HasLostClaims = true;
        }

        return RuleResult.Continue;
    }
}

/// <summary>A hidden rule that gives the client the cookies with which the service has renewed its session.</summary>
internal sealed class AuthCookieAction(AuthExtension extension) : RuleAction
{
    public override RuleResult Run(RuleRun run)
    {
        var cookies = run.Stream.Attachment<AuthExchange>(extension).Cookies;
        bool areAdded = true;
        foreach (var cookie in cookies)
        {
            areAdded &= cookie.AddTo(run.Message, run);
        }

        cookies.Clear();
        return areAdded ? RuleResult.Continue : RuleResult.Error;
    }
}
