using System.Text.RegularExpressions;
using Buoy.Service.Verdicts;

namespace Buoy.Features.Web;

/// <summary>The top of the console: the first line of the status, and its problems with what to do.</summary>
internal static partial class ProblemSection
{
    private const int ShownProblems = 5;

    public static Html FirstLine(ServiceSummary summary) => Html.Of(
        $"<p id=\"status\" role=\"status\" class=\"mark {HealthOf(summary.State)}\">{summary.FirstLine()}</p>");

    public static Html Of(IEnumerable<ShownProblem> problems) => Html.Of($"""
        <div id="problems">{PageParts.Fold(problems.Select(Problem), ShownProblems, "problems", PageParts.Join)}</div>
        """);

    /// <summary>Gives each command in the text its own copy button, so that no prose is pasted into a shell.</summary>
    public static Html WithCommands(string text) => PageParts.Join(Command().Split(text).Select(
        static (part, i) => i % 2 == 0 ? Html.Of($"{part}") : Copyable(Html.Of($"<code>{part}</code>"))));

    private static Health HealthOf(ServiceState state) => state switch
    {
        ServiceState.Ok => Health.Good,
        ServiceState.Warning => Health.Warning,
        _ => Health.Critical,
    };

    private static Html Problem(ShownProblem shown)
    {
        var problem = shown.Problem;
        var health = HealthOf(problem.State);
        var effects = shown.Effects.Count == 0 ? default : Html.Of($"""
            <details class="more"><summary>What follows from that</summary>
            {shown.Effects.Select(static effect => Html.Of($"<p>{effect.Text}</p>"))}</details>
            """);
        return Html.Of($"""
            <div class="problem {health}" data-reason="{problem.Reason}">
            <b class="mark {health}">{problem.State.ToString()}</b><p>{TextOf(problem)}</p>
            {ToDo(problem.Advice)}{effects}</div>
            """);
    }

    /// <summary>Without advice, the problem's own text says what to do. Otherwise it may quote a server.</summary>
    private static Html TextOf(ServiceProblem problem) =>
        problem.Advice is null ? WithCommands(problem.Text) : Html.Of($"{problem.Text}");

    private static Html ToDo(string? advice)
    {
        if (advice is null)
        {
            return default;
        }

        return Html.Of($"<b>To do</b><p class=\"todo\">{WithCommands(advice)}</p>");
    }

    /// <summary>The script copies the text of the element before the button.</summary>
    private static Html Copyable(Html element) => Html.Of($"{element}<button class=\"copy\">Copy</button>");

    /// <summary>
    /// Matches a command in a sentence. A command starts at the beginning of a clause. It ends with the clause, or
    /// before the verb of which it is the subject.
    /// </summary>
    [GeneratedRegex(@"(?<=^|[:;.] |\b(?:then|with|[Rr]un|[Ss]ee|or) )"
        + @"((?:buoy|crm|crm_\w+|systemctl|journalctl|ss|corosync-\w+) (?:\\'|'[^']*'|[^'])+?)"
        + @"(?=\.?$|[.,;] | (?:has|shows|says|names|lists|ends|removes|tries|or|and|on|there) )")]
    private static partial Regex Command();
}
