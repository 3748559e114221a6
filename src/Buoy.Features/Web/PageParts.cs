using Buoy.Service.Verdicts;

namespace Buoy.Features.Web;

/// <summary>The markup that the console's sections have in common.</summary>
internal static class PageParts
{
    /// <summary>A row of any of the page's tables.</summary>
    /// <param name="id">With one, the row keeps its buttons and their focus if it gets another place.</param>
    public static Html Row(
        string name, string kind, Health health, string state, string detail, Html last = default, string? id = null) =>
        Html.Of($"""
            <tr{(id is null ? default : Html.Of($" id=\"{id}\""))}><th scope="row">{name}<small>{kind}</small></th>
            <td><b class="mark {health}">{state}</b><small>{detail}</small></td><td>{last}</td></tr>
            """);

    public static Html Note(string text, bool isShown = true) =>
        isShown ? Html.Of($"<p class=\"note\">{text}</p>") : default;

    public static Html ActionButton(string label, string action, string name, string query) => Html.Of(
        $"<button data-action=\"{action}/{Uri.EscapeDataString(name)}\" data-ask=\"{query}\">{label}</button>");

    public static Html Table(IEnumerable<Html> rows) => Html.Of($"<table>{rows}</table>");

    public static Html Join(IEnumerable<Html> parts) => Html.Of($"{parts}");

    /// <summary>Shows the first parts, and the others after a click. The browser's search finds them too.</summary>
    /// <param name="plural">The plural noun for the parts, such as "servers".</param>
    /// <param name="wrap">Puts some parts into their container.</param>
    public static Html Fold(IEnumerable<Html> parts, int shown, string plural, Func<IEnumerable<Html>, Html> wrap)
    {
        var all = parts.ToList();
        if (all.Count <= shown + 1)
        {
            return wrap(all);
        }

        return Html.Of($"""
            {wrap(all.Take(shown))}<details class="more"><summary>{all.Count - shown} more {plural}</summary>
            {wrap(all.Skip(shown))}</details>
            """);
    }
}
