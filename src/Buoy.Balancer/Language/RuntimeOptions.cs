namespace Buoy.Balancer.Language;

/// <summary>
/// The options that the <c>enabled()</c> predicate tests (configuration manual 2.4), as the lines so far have set them.
/// </summary>
internal sealed class RuntimeOptions
{
    private readonly HashSet<string> _enabled = ["POLL", "EPOLL", "SPLICE", "GETADDRINFO", "REUSEPORT", "FAST-FORWARD"];

    /// <summary>Returns false for an unknown option too.</summary>
    public bool IsEnabled(string option) => _enabled.Contains(option);

    /// <summary>
    /// Updates the options from a configuration line. The section does not matter, since these keywords exist only in
    /// <c>global</c>.
    /// </summary>
    public void Note(IReadOnlyList<string> words) => _ = words switch
    {
        ["nopoll" or "noepoll" or "nosplice" or "nogetaddrinfo" or "noreuseport"] =>
            _enabled.Remove(words[0][2..].ToUpperInvariant()),
        ["tune.disable-fast-forward"] => _enabled.Remove("FAST-FORWARD"),
        ["ssl-server-verify", "none"] => _enabled.Add("SERVER-SSL-VERIFY-NONE"),
        ["ssl-server-verify", _] => _enabled.Remove("SERVER-SSL-VERIFY-NONE"),
        _ => false,
    };
}
