namespace Buoy.Balancer.Language;

/// <summary>The severity of a message, named as in HAProxy.</summary>
public enum Severity { Diagnosis, Notice, Warning, Alert }

/// <summary>
/// One message about a configuration, with the text that follows <c>[ALERT]    (pid) : </c>.
/// </summary>
public sealed record Diagnostic(Severity Severity, string Text)
{
    /// <summary>
    /// A warning that HAProxy does not give. It does not count for <c>zero-warning</c>, or valid files would not start.
    /// </summary>
    public bool Advisory { get; init; }

    /// <summary>The complete line.</summary>
    public string Format(int pid) => Severity switch
    {
        Severity.Diagnosis => $"[DIAG]     ({pid}) : {Text}",
        Severity.Notice => $"[NOTICE]   ({pid}) : {Text}",
        Severity.Warning => $"[WARNING]  ({pid}) : {Text}",
        _ => $"[ALERT]    ({pid}) : {Text}",
    };
}

/// <summary>Thrown by a directive's parser if the line is invalid. Parsing continues with the next line.</summary>
internal sealed class ConfigurationException(string message) : Exception(message)
{
    /// <summary>A second message that HAProxy prints for this error, or null.</summary>
    public string? Also { get; init; }

    /// <summary>
    /// Whether a host is neither an IP address nor a name that resolves. HAProxy lays that error out differently.
    /// </summary>
    public bool IsInvalidAddress { get; init; }

    /// <summary>The message begins with the address, so a caller need not put that before it.</summary>
    public bool BeginsWithAddress { get; init; }
}
