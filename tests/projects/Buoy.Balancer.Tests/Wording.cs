using System.Text.RegularExpressions;

namespace Buoy.Balancer.Tests;

/// <summary>Takes out of a text what only people read, so that a comparison with HAProxy judges the rest.</summary>
internal static partial class Wording
{
    /// <summary>
    /// Reduces what a check has printed to the lines that it warns of or refuses, and its last line, which has the exit
    /// status. A message that names no line counts by its severity.
    /// </summary>
    public static string Verdict(IReadOnlyList<string> lines) => string.Join('\n', lines
        .Where(static line => !line.Contains("found in configuration", StringComparison.Ordinal))
        .Select(static line => Message().Match(line)).Where(static message => message.Success)
        .Select(static message => $"{message.Groups["severity"]} {message.Groups["place"]}".TrimEnd())
        .Distinct().Order(StringComparer.Ordinal).Append(lines[^1]));

    /// <summary>
    /// Replaces each sentence in a reply of the runtime API, and each description in its help. Data stays, and so do
    /// the replies that tell a client that its command has worked.
    /// </summary>
    public static string Reply(string reply) => Sentence().Replace(HelpText().Replace(reply, "$1"), "(a sentence)");

    /// <summary>Reduces the process's messages about its configuration and its start to their severity.</summary>
    public static string OfProcess(string messages) => StartMessage().Replace(messages, "$1");

    [GeneratedRegex(@"^ *\[?(?<severity>ALERT|WARNING)\b(.*?\[(?<place>[^\[\]]*cfg:\d+)\])?")]
    private static partial Regex Message();

    [GeneratedRegex(@"(?m)^(  .{40}: ).+$")]
    private static partial Regex HelpText();

    [GeneratedRegex(@"(?m)^(?!New server registered|IP changed|no need to change|No such|Permission denied|.*\w=\w)"
        + @"(?=['A-Za-z]|\[\d\]: |   - ').*[a-z]{2}['%]? [a-z<']\S* \S.*$")]
    private static partial Regex Sentence();

    [GeneratedRegex(@"(?m)^(\[(?:ALERT|WARNING)\]( +\(\w+\))? : )"
        + @"(config :|Binding \[|\[\S+\.main\(\)\]|exit-on-failure).*(\n   \|.*)*")]
    private static partial Regex StartMessage();
}
