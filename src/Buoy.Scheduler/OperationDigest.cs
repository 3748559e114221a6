using System.Globalization;
using System.Text;
using Buoy.Cib;

namespace Buoy.Scheduler;

/// <summary>Digests that are recorded with an operation's result.</summary>
/// <param name="All">Attribute <c>op-digest</c>.</param>
/// <param name="Restart">Attribute <c>op-restart-digest</c>; null where no parameter list was given.</param>
public sealed record OperationDigests(string All, string? Restart)
{
    /// <summary>
    /// Attribute <c>op-secure-digest</c>: without the secret parameters and pcmk_*; null where none are named.
    /// </summary>
    public string? Secure { get; init; }

    /// <summary>
    /// <see cref="Secure"/> as it was recorded before feature set 3.17: a recurring operation's timeout did not count.
    /// </summary>
    public string? SecureWithoutTimeout { get; init; }
}

/// <summary>
/// Digests of an operation's definition (scheduler.md, "Changed definitions"): the scheduler compares what is recorded
/// with what is configured, and restarts, reloads or reschedules on a difference.
/// </summary>
public static class OperationDigest
{
    /// <summary>
    /// The digest of a demotion whose instance still runs with earlier parameters. That entry replaces the one that
    /// showed the change, so an aborted transition would otherwise lose the restart.
    /// </summary>
    public const string Outdated = "outdated";

    /// <summary>The name under which the timeout of a recurring operation appears among the parameters.</summary>
    private const string Timeout = "CRM_meta_timeout";

    private static readonly HashSet<string> Filtered = new(StringComparer.Ordinal)
    {
        "id", "crm_feature_set", "on_node", "on_node_uuid", "op-digest", "pcmk_external_ip",
    };

    /// <summary>Digests of one operation.</summary>
    /// <param name="resourceParameters">The resource's parameters on the node.</param>
    /// <param name="operationParameters">The operation's own instance attributes; the resource's win.</param>
    /// <param name="intervalMs">0 for an operation that runs once; recurring ones include their timeout.</param>
    /// <param name="timeoutMs">The operation's timeout.</param>
    /// <param name="forceRestart">
    /// Attribute <c>op-force-restart</c>: the space-separated names of the parameters that cannot be reloaded. Null if
    /// the agent does not support reloading.
    /// </param>
    /// <param name="secret">
    /// Attribute <c>op-secure-params</c>: names of parameters that copies of the CIB may hide.
    /// </param>
    public static OperationDigests All(
        IReadOnlyDictionary<string, string> resourceParameters, IReadOnlyDictionary<string, string> operationParameters,
        long intervalMs, long timeoutMs, string? forceRestart = null, string? secret = null)
    {
        var all = new List<KeyValuePair<string, string>>(resourceParameters.Count + operationParameters.Count + 1);
        foreach (KeyValuePair<string, string> parameter in resourceParameters)
        {
            if (Counts(parameter.Key))
            {
                all.Add(parameter);
            }
        }

        foreach (KeyValuePair<string, string> parameter in operationParameters)
        {
            if (Counts(parameter.Key) && !resourceParameters.ContainsKey(parameter.Key))
            {
                all.Add(parameter);
            }
        }

        if (intervalMs > 0)
        {
            all.Add(new(Timeout, timeoutMs.ToString(CultureInfo.InvariantCulture)));
        }

        all.Sort(static (a, b) => string.CompareOrdinal(a.Key, b.Key));
        string? restart = null;
        if (forceRestart is not null)
        {
            string[] names = forceRestart.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            restart = Digest(all.Where(p => names.Contains(p.Key) || operationParameters.ContainsKey(p.Key)));
        }

        string? secure = null, before = null;
        if (secret is not null)
        {
            string[] names = secret.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            KeyValuePair<string, string>[] open = [.. all.Where(
                p => !names.Contains(p.Key) && !p.Key.StartsWith("pcmk_", StringComparison.Ordinal))];
            secure = Digest(open);
            before = intervalMs > 0 ? Digest(open.Where(p => p.Key != Timeout)) : secure;
        }

        return new OperationDigests(Digest(all), restart) { Secure = secure, SecureWithoutTimeout = before };
    }

    private static bool Counts(string name) =>
        !Filtered.Contains(name) && !name.StartsWith("CRM_meta_", StringComparison.Ordinal);

    /// <summary>MD5 of a blank, the parameters as one XML element, and a newline.</summary>
    public static string Digest(IEnumerable<KeyValuePair<string, string>> sorted)
    {
        const int UsualLength = 64;
        var text = new StringBuilder(" <parameters", UsualLength);
        foreach ((string name, string value) in sorted)
        {
            text.Append(' ').Append(name).Append("=\"").Append(XmlEscape.Attribute(value)).Append('"');
        }

        text.Append("/>\n");
        return Md5.Hex(text.ToString());
    }
}
