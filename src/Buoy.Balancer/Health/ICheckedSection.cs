namespace Buoy.Balancer.Health;

/// <summary>The health check settings of a backend.</summary>
public interface ICheckedSection
{
    /// <summary>The protocol of the checks.</summary>
    CheckKind Check { get; }

    /// <summary><c>option httpchk</c>, or null if it is not set.</summary>
    HttpCheckConfig? HttpCheck { get; }

    /// <summary>The check rules, and the arguments of the check options.</summary>
    CheckRulesConfig CheckRules { get; }

    /// <summary>option tcp-check was given.</summary>
    bool TcpCheckOption { get; }

    /// <summary>Whether the rules send and expect UDP datagrams.</summary>
    bool HasUdpChecks => false;

    /// <summary>option accept-unsafe-violations-in-http-response.</summary>
    bool AcceptsInvalidResponses => false;
}
