namespace Buoy.Agents;

/// <summary>What a balancer, ours or a real HAProxy, says on standard error when it cannot start.</summary>
internal static class StartupErrorParser
{
    /// <summary>
    /// The reason in its lines: alerts where there are any, as a start that goes well writes notices and warnings too;
    /// without the process number, which would make the same reason look like another one each time.
    /// </summary>
    public static string Reason(IReadOnlyCollection<string> lines)
    {
        var alerts = lines.Where(static l => l.StartsWith("[ALERT]", StringComparison.Ordinal)).Select(Plain)
            .Where(static l => !l.StartsWith("config : Fatal errors found", StringComparison.Ordinal)
                && !l.StartsWith("config : Error(s) found", StringComparison.Ordinal)).ToList();
        return string.Join("; ", alerts.Count > 0
            ? alerts
            : lines.Where(static l => l.Length > 0 && !l.StartsWith("[NOTICE]", StringComparison.Ordinal)
                && !l.StartsWith("[WARNING]", StringComparison.Ordinal)));
    }

    /// <summary>
    /// What is left to say of one that a signal ended: a trace, if there is one, and none of its messages of before.
    /// </summary>
    public static string Trace(IEnumerable<string> lines) =>
        string.Join("; ", lines.Where(static l => l.Length > 0 && l[0] != '['));

    /// <summary><c>[ALERT]    (123) : text</c>: the text.</summary>
    public static string Plain(string alert)
    {
        const string Separator = ") : ";
        int at = alert.IndexOf(Separator, StringComparison.Ordinal);
        return at < 0 ? alert : alert[(at + Separator.Length)..].Trim();
    }
}
