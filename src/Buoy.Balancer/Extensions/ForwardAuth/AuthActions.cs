using Buoy.Balancer.Rules;
using Buoy.Balancer.Rules.Actions;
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

    public required IdentityHeaders Identity { get; init; }

    /// <summary>The backends to which the requests go that this rule has passed.</summary>
    public HashSet<int> Guarded { get; } = [];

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

/// <summary>
/// The hidden first rule of all HTTP sections. It notes what a client claims to be, and hides that from the rules
/// that might believe it. They still see its credentials, which they and the service can verify.
/// </summary>
/// <param name="own">The headers that this section's rules must not see, whichever backend it chooses.</param>
/// <param name="backend">The section's index if its own servers get all its requests, or else null.</param>
internal sealed class NoteClaimsAction(AuthExtension extension, IdentityHeaders? own, int? backend) : RuleAction
{
    public override RuleResult Run(RuleRun run)
    {
        var claims = run.Stream.Attachment<AuthExchange>(extension).Claims;
        claims.Note(run.Message, extension.Identity);
        if (!claims.Any)
        {
            return RuleResult.Continue;
        }

        if ((backend is { } index ? extension.IdentityOf(index, run.Scope.Shard) : own) is { } identity)
        {
            claims.RemoveFrom(run.Message, identity, keepsCredentials: true);
        }

        return RuleResult.Continue;
    }
}

/// <summary>The hidden last rule of all HTTP backends: no claim reaches a server that a login guards.</summary>
internal sealed class DropClaimsAction(AuthExtension extension, int backend) : RuleAction
{
    public override RuleResult Run(RuleRun run)
    {
        var claims = run.Stream.Attachment<AuthExchange>(extension).Claims;
        if (claims.Any && extension.IdentityOf(backend, run.Scope.Shard) is { } identity)
        {
            claims.RemoveFrom(run.Message, identity, keepsCredentials: false);
        }

        return RuleResult.Continue;
    }
}

/// <summary>Wraps a rule that sets <c>X-Forwarded-Proto</c>, since a client can send that header too.</summary>
internal sealed class NoteSchemeAction(AuthExtension extension, HeaderAction setter) : RuleAction
{
    public override RuleResult Run(RuleRun run)
    {
        run.Stream.Attachment<AuthExchange>(extension).IsSchemeSet = true;
        return setter.Run(run);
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
