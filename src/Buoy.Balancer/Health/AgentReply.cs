using System.Globalization;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Health;

/// <summary>
/// An agent's reply line (configuration manual 5.2 <c>agent-check</c>). It has words in any order, separated by commas,
/// spaces and tabs. A word that begins with "#" starts a comment, which is shown to the operator.
/// </summary>
public sealed record AgentReply
{
    private static readonly char[] Separators = [' ', '\t', ',', '\r', '\n'];

    /// <summary>
    /// Passed for "up", failed for "down", "stopped" or "fail", and otherwise <see cref="CheckStatus.Checked"/>.
    /// </summary>
    public CheckStatus Status { get; init; } = CheckStatus.Checked;

    /// <summary>The description of the reply, as it is shown to the operator.</summary>
    public string Info { get; init; } = "";

    /// <summary>"ready", "drain" or "maint", or null if the reply has none of them.</summary>
    public string? Admin { get; init; }

    /// <summary>The new weight as a percentage of the initial one, or null if the reply has none.</summary>
    public int? Percent { get; init; }

    /// <summary>The new absolute weight, or null if the reply has none.</summary>
    public int? Weight { get; init; }

    /// <summary>The new connection limit, or null if the reply has none.</summary>
    public int? MaxConn { get; init; }

    /// <summary>Parses a line. It never fails: problems are reported in <see cref="Info"/>.</summary>
    public static AgentReply Read(string line)
    {
        string comment = "";
        int hash = line.IndexOf('#');
        while (hash > 0 && !Separators.Contains(line[hash - 1]))
        {
            hash = line.IndexOf('#', hash + 1);
        }

        if (hash >= 0)
        {
            comment = line[(hash + 1)..].Trim(' ', '\t');
            line = line[..hash];
        }

        string? state = null, admin = null, error = null, warning = null, extra = null;
        int? percent = null, max = null, weight = null;
        foreach (string word in line.Split(Separators, StringSplitOptions.RemoveEmptyEntries))
        {
            string w = word.ToLowerInvariant();
            if (w is "up" or "down" or "stopped" or "fail")
            {
                state = word;
            }
            else if (w is "ready" or "drain" or "maint")
            {
                admin = w;
            }
            else if (w.StartsWith("weight:", StringComparison.Ordinal))
            {
                bool isRelative = w.EndsWith('%');
                if (int.TryParse(w[7..^(isRelative ? 1 : 0)], NumberStyles.None, null, out int n)
                    && (isRelative || n <= 256))
                {
                    percent = isRelative ? n : null;
                    weight = isRelative ? null : n;
                }
                else
                {
                    warning = HaproxyTexts.AgentWeightOutOfRange;
                }
            }
            else if (w.Contains('%') && char.IsAsciiDigit(w[0]))
            {
                if (!w.EndsWith('%'))
                {
                    warning = "Trailing garbage in weight string";
                }
                else if (int.TryParse(
                    w.AsSpan(0, w.Length - 1), NumberStyles.None, CultureInfo.InvariantCulture, out int n))
                {
                    percent = n;
                    weight = null;
                }
                else
                {
                    warning = "Relative weight must be positive.";
                }
            }
            else if (w.StartsWith("maxconn:", StringComparison.Ordinal))
            {
                if (int.TryParse(w.AsSpan(8), NumberStyles.None, CultureInfo.InvariantCulture, out int n))
                {
                    max = n;
                }
                else
                {
                    warning = HaproxyTexts.AgentMaxConnInvalid;
                }
            }
            else if (state is not null)
            {
                extra ??= word;
            }
            else
            {
                error ??= word;
            }
        }

        string more = comment.Length > 0 ? comment : extra ?? "";
        string info = "";
        if (warning is not null)
        {
            info = $"agent warns : {warning}";
        }
        else if (state is not null)
        {
            info = $"via agent : {state}{Bracket(more)}";
        }
        else if (error is not null)
        {
            info = $"agent reports an error : {error}{Bracket(comment)}";
        }

        return new AgentReply
        {
            Info = info, Admin = admin, Percent = percent, Weight = weight, MaxConn = max,
            Status = state?.ToLowerInvariant() switch
            {
                "up" => CheckStatus.L7Ok, null => CheckStatus.Checked, _ => CheckStatus.L7Status,
            },
        };
    }

    private static string Bracket(string text) => text.Length > 0 ? $" ({text})" : "";
}
