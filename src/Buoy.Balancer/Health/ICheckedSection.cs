namespace Buoy.Balancer.Health;

/// <summary>What a backend says of its checks.</summary>
public interface ICheckedSection
{
    /// <summary>What they speak.</summary>
    CheckKind Check { get; }

    /// <summary>option httpchk; null = none.</summary>
    HttpCheckConfig? HttpCheck { get; }

    /// <summary>Rules and arguments of the options.</summary>
    CheckRulesConfig CheckRules { get; }

    /// <summary>option tcp-check was given.</summary>
    bool TcpCheckOption { get; }

    /// <summary>Its rules send and expect datagrams.</summary>
    bool HasUdpChecks => false;

    /// <summary>option accept-unsafe-violations-in-http-response.</summary>
    bool AcceptsInvalidResponses => false;
}
