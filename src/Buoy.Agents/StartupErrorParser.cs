namespace Buoy.Agents;

/// <summary>Extracts from the standard error of a balancer, built in or a real HAProxy, why it cannot start.</summary>
internal static class StartupErrorParser
{
    /// <summary>
    /// Returns the reason for a failure. Alerts are preferred, since a successful start also writes notices and
    /// warnings. Their PID is removed, because it would make the same reason look different each time.
    /// </summary>
    public static string Reason(IReadOnlyCollection<string> lines)
    {
        var alerts = lines.Where(static l => l.StartsWith("[ALERT]", StringComparison.Ordinal)).Select(Plain)
            .Where(static l => !l.StartsWith("config : Fatal errors found", StringComparison.Ordinal)
                && !l.StartsWith("config : Error(s) found", StringComparison.Ordinal)).ToList();
        if (alerts.Count > 0)
        {
            return string.Join("; ", alerts);
        }

        return string.Join("; ", lines.Where(static l => l.Length > 0
            && !l.StartsWith("[NOTICE]", StringComparison.Ordinal)
            && !l.StartsWith("[WARNING]", StringComparison.Ordinal)));
    }

    /// <summary>
    /// Returns the stack trace, if any, of a balancer that a signal killed. Its earlier log messages are left out.
    /// </summary>
    public static string Trace(IEnumerable<string> lines) =>
        string.Join("; ", lines.Where(static l => l.Length > 0 && l[0] != '['));

    /// <summary>Returns the text of a line of the form <c>[ALERT]    (123) : text</c>.</summary>
    public static string Plain(string alert)
    {
        const string Separator = ") : ";
        int at = alert.IndexOf(Separator, StringComparison.Ordinal);
        return at < 0 ? alert : alert[(at + Separator.Length)..].Trim();
    }
}
