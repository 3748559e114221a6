using Buoy.Balancer.Trials;
using Buoy.Control;

namespace Buoy.Features.Apply.Trials;

/// <param name="Effect">See <see cref="RequestDifference"/>, also for the cause.</param>
internal sealed record Difference(DifferenceKind Kind, string Effect, string Cause);

/// <summary>Says how the results of one request differ between the served and the new files. It is pure.</summary>
internal static class ResultComparison
{
    /// <summary>Returns null if they do not differ, or if a client that failed before would now be served.</summary>
    public static Difference? Of(ReplayResult before, ReplayResult after)
    {
        if (before.Certificate is { Fault: null, Acme: false } && after.Certificate is { Fault: { } fault } certificate)
        {
            string cause = certificate.File is null ? "" : $"from {certificate.File}";
            return new(DifferenceKind.Handshake, $"get a certificate that {fault}", cause);
        }

        bool hasFailedBefore = before.End is ReplayEnd.NoListener or ReplayEnd.NoHandshake or ReplayEnd.Loop;
        if (hasFailedBefore || !AreKnown(before, after) || EffectOf(before, after) is not var (kind, effect))
        {
            return null;
        }

        var caveats = before.Caveats.Union(after.Caveats).Select(static caveat => $" ({caveat} took part)");
        return new(kind, effect, (CauseOf(kind, before, after) + string.Concat(caveats)).Trim());
    }

    public static bool TurnsAway(Difference? difference) =>
        difference?.Kind is DifferenceKind.Handshake or DifferenceKind.LostPort or DifferenceKind.Denial;

    public static bool AreKnown(ReplayResult before, ReplayResult after) =>
        before.End != ReplayEnd.Unknown && after.End != ReplayEnd.Unknown;

    /// <summary>
    /// A replay that the served files turn away before any rule says nothing of them. It may lack the client's
    /// certificate or protocol.
    /// </summary>
    public static bool IsEvidence(ReplayResult before, ReplayResult after)
    {
        bool isTurnedAway = before.End is ReplayEnd.NoListener or ReplayEnd.NoHandshake or ReplayEnd.Closed
            && before.LastRule(RuleEffect.Ends) is null;
        return AreKnown(before, after) && !isTurnedAway;
    }

    private static (DifferenceKind, string)? EffectOf(ReplayResult before, ReplayResult after)
    {
        string instead = $"get {NameOf(after)} in place of {NameOf(before)}";
        switch (after.End)
        {
            case ReplayEnd.NoListener:
                return (DifferenceKind.LostPort, "find their port closed");
            case ReplayEnd.NoHandshake or ReplayEnd.Closed when before.End == ReplayEnd.Closed:
                return null;
            case ReplayEnd.NoHandshake:
                return (DifferenceKind.Handshake, "fail the TLS handshake");
            case ReplayEnd.Closed:
                return (DifferenceKind.Denial, instead);
            case ReplayEnd.Loop:
                return (DifferenceKind.Denial, "circle within the balancer");
            case ReplayEnd.NoServer when before.End == ReplayEnd.Forwarded:
                return (DifferenceKind.Denial, $"find no server in backend {after.Backend}");
            case ReplayEnd.Responded when before.End != ReplayEnd.Responded || before.Status != after.Status:
                return (after.Status >= 400 ? DifferenceKind.Denial : DifferenceKind.Redirect, instead);
            case ReplayEnd.Responded when before.Location != after.Location:
                return (DifferenceKind.Redirect, "be redirected to another URL");
            case ReplayEnd.Responded:
                return null;
        }

        if (before.End is ReplayEnd.Closed or ReplayEnd.Responded)
        {
            return (before.Status < 400 ? DifferenceKind.Backend : DifferenceKind.LostDenial, instead);
        }

        // A backend stays the same if it keeps its name or its servers.
        if (before.Backend != after.Backend && before.Servers != after.Servers)
        {
            return (DifferenceKind.Backend, instead);
        }

        bool hasOtherPath = before.Path is not null && after.Path is not null && before.Path != after.Path;
        return hasOtherPath ? (DifferenceKind.Path, $"reach backend {after.Backend} with another path") : null;
    }

    private static string NameOf(ReplayResult result) => result.End switch
    {
        ReplayEnd.Responded => $"{result.Status}",
        ReplayEnd.Closed => "a closed connection",
        _ => $"backend {result.Backend}",
    };

    private static string CauseOf(DifferenceKind kind, ReplayResult before, ReplayResult after)
    {
        if (kind is DifferenceKind.Handshake or DifferenceKind.LostPort)
        {
            return "";
        }

        if (after.LastRule(RuleEffect.Ends) is { } ending)
        {
            return By(ending);
        }

        if (before.LastRule(RuleEffect.Ends) is { } ended)
        {
            return NoLongerBy(ended);
        }

        var effect = kind == DifferenceKind.Path ? RuleEffect.ChangesPath : RuleEffect.ChoosesBackend;
        if (OnlyIn(after, before, effect) is { } added)
        {
            return By(added);
        }

        return OnlyIn(before, after, effect) is { } lost ? NoLongerBy(lost) : "";
    }

    private static ActedRule? OnlyIn(ReplayResult one, ReplayResult other, RuleEffect effect) => one.Rules
        .LastOrDefault(rule => rule.Effect == effect && !other.Rules.Any(same => same.Text == rule.Text));

    private static string By(ActedRule rule) => $"by {Path.GetFileName(rule.File)}:{rule.Line}: {rule.Text}";

    private static string NoLongerBy(ActedRule rule) =>
        $"no longer by the served {Path.GetFileName(rule.File)}:{rule.Line}: {rule.Text}";
}
