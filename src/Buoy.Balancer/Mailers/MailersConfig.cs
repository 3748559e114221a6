using System.Net;

namespace Buoy.Balancer.Mailers;

/// <summary>A mailers section (configuration manual 3.6).</summary>
/// <param name="Timeout">The time allowed for sending one message, in ms.</param>
internal sealed record MailersConfig(string Name, IReadOnlyList<IPEndPoint> Mailers, int Timeout);

/// <summary>The email-alert lines of a section (configuration manual 4.2).</summary>
internal sealed record EmailAlertConfig
{
    public string? Mailers { get; init; }

    public string? From { get; init; }

    public string? To { get; init; }

    /// <summary>The name to send in HELO, or null for the system's host name.</summary>
    public string? HostName { get; init; }

    /// <summary>Least severe level that is mailed, 0 … 7.</summary>
    public int Level { get; init; } = 1;

    public bool Complete => Mailers is not null && From is not null && To is not null;
}
