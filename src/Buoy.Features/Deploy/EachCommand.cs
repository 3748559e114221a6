using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using Buoy.Features.Daily;

namespace Buoy.Features.Deploy;

/// <summary>
/// The command of <c>--each</c>. A placeholder becomes a quoted variable, and its value comes in the environment. So
/// the shell never parses a name or an address. It does no I/O.
/// </summary>
internal static partial class EachCommand
{
    private static readonly string[] Names = ["address", "port", "server", "backend"];

    /// <summary>Throws <see cref="FormatException"/> with a message for the user.</summary>
    public static string ToScript(string typed)
    {
        if (string.IsNullOrWhiteSpace(typed))
        {
            throw new FormatException("--each is empty, expected a command, as in './deploy.sh {address}'");
        }

        var script = new StringBuilder();
        char quote = '\0';
        foreach (string part in Parts().Matches(typed).Select(static match => match.Value))
        {
            if (part is ['{', .. var name, '}'] && Names.Contains(name))
            {
                script.Append(Reference(name, quote));
                continue;
            }

            // Within single quotes such a word may be a program of awk.
            if (part is ['{', _, ..] && quote != '\'')
            {
                throw new FormatException(
                    $"--each has {part}, expected {{address}}, {{port}}, {{server}} or {{backend}}");
            }

            quote = QuoteAfter(part, quote);
            script.Append(part);
        }

        return script.ToString();
    }

    public static Dictionary<string, string> Variables(ListedServer server)
    {
        // A server on a Unix socket has a path, and one that takes the client's port has none.
        _ = IPEndPoint.TryParse(server.Address, out var at);
        return new()
        {
            [VariableOf("address")] = at?.Address.ToString() ?? server.Address,
            [VariableOf("port")] = at is { Port: > 0 } ? $"{at.Port}" : "",
            [VariableOf("server")] = server.Name.Split('/', 2)[1],
            [VariableOf("backend")] = server.Backend,
        };
    }

    private static string VariableOf(string name) => $"BUOY_DEPLOY_{name.ToUpperInvariant()}";

    private static string Reference(string name, char quote) => quote switch
    {
        '"' => $"${{{VariableOf(name)}}}",
        '\'' => $"'\"${{{VariableOf(name)}}}\"'",
        _ => $"\"${{{VariableOf(name)}}}\"",
    };

    /// <summary>A backslash escapes nothing within single quotes.</summary>
    private static char QuoteAfter(string part, char quote) => (part, quote) switch
    {
        ("'" or "\\'", '\'') or ("\"", '"') => '\0',
        ("'" or "\"", '\0') => part[0],
        _ => quote,
    };

    /// <summary>The shell's own <c>${name}</c> and curl's <c>%{name}</c> are no placeholders.</summary>
    [GeneratedRegex(@"[\\$%]\{|\\.|\{[a-z]+\}|.", RegexOptions.Singleline)]
    private static partial Regex Parts();
}
