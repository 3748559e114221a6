using System.Net;

namespace Buoy.Features.Web;

/// <summary>
/// HTML markup. Every interpolated value is escaped unless it is markup itself, so no caller can forget to escape.
/// </summary>
internal readonly record struct Html(string? Text)
{
    public static Html Of(FormattableString markup) => new(string.Format(null, markup.Format,
        [.. markup.GetArguments().Select(static a => a switch
        {
            Html html => html.Text,
            IEnumerable<Html> parts => string.Concat(parts.Select(static p => p.Text)),
            Enum name => name.ToString().ToLowerInvariant(),
            int or long or double or DateTimeOffset => a,
            _ => WebUtility.HtmlEncode(a?.ToString()),
        })]));

    /// <summary>Returns the text of an embedded file from the Assets directory.</summary>
    public static string Asset(string name)
    {
        using var reader = new StreamReader(typeof(Html).Assembly.GetManifestResourceStream("web/" + name)!);
        return reader.ReadToEnd();
    }
}
