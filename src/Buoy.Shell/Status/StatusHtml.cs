using System.Net;
using System.Text;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Output;
using Buoy.Service;

namespace Buoy.Shell.Status;

/// <summary>Renders a status report as an HTML page (crm_mon --output-as=html).</summary>
public static class StatusHtml
{
    private const string Style =
        """
        .bold { font-weight: bold }
        .online { color: green }
        .offline { color: red }
        .maint { color: blue }
        .standby { color: blue }
        .health_red { color: red }
        .health_yellow { color: GoldenRod }
        .rsc-failed { color: red }
        .rsc-failure-ignored { color: DarkGreen }
        .rsc-managed { color: blue }
        .rsc-multiple { color: orange }
        .rsc-ok { color: green }
        .warning { color: red; font-weight: bold }
        """;

    /// <summary>Returns the complete HTML page.</summary>
    /// <param name="refresh">The seconds after which the browser reloads the page, or null for no reload.</param>
    public static string Page(
        IEnumerable<StatusSection> sections, IStatusView view, StatusOptions options, string? title = null,
        string? styleSheet = null, int? refresh = null)
    {
        var head = new XElement("head",
            new XElement("title", title ?? "Cluster Status"),
            new XElement("meta", new XAttribute("charset", "utf-8")));
        if (refresh is { } seconds)
        {
            head.Add(new XElement("meta", new XAttribute("http-equiv", "refresh"), new XAttribute("content", seconds)));
        }

        head.Add(new XElement("style", Style));
        if (styleSheet is not null)
        {
            head.Add(new XElement("link", new XAttribute("rel", "stylesheet"), new XAttribute("href", styleSheet)));
        }

        var body = new XElement("body");
        foreach (StatusSection section in sections)
        {
            body.Add(section.Title.Length > 0 ? new XElement("h2", section.Title) : null, section.Part switch
            {
                StatusParts.Maintenance => new XElement("p", new XAttribute("class", "warning"),
                    string.Join(' ', section.Lines.Select(static line => line.Text)).Trim()),
                StatusParts.Summary | StatusParts.Options => new XElement("ul", section.Lines.Select(Summary)),
                StatusParts.Nodes when !options.GroupByNode => new XElement("ul", view.Nodes
                    .Where(n => options.Node is null || n.Name == options.Node).Select(n => Node(n, options.Detail))),
                _ => List([.. section.Lines]),
            });
        }

        var b = new StringBuilder("<!DOCTYPE html>\n");
        Write(b, new XElement("html", new XAttribute("lang", "en"), head, body));
        return b.Append('\n').ToString();
    }

    private static XElement Summary(StatusLine line) => new("li",
        line.Spans!.Select(static span => span.IsBold ? Span("bold", span.Text) : new XElement("span", span.Text)));

    private static XElement Node(NodeView n, bool detail)
    {
        var item = new XElement("li", Span("bold", detail ? $"{n.Name} ({n.Id}):" : n.Name + ":"));
        if (n.Unclean)
        {
            item.Add(Span("warning", " UNCLEAN"));
        }

        if (n.Pending)
        {
            item.Add(Span("online", " pending"));
        }
        else
        {
            item.Add(n.Online ? Span("online", " online") : Span("offline", " OFFLINE"));
        }

        if (n.Standby)
        {
            item.Add(Span("standby", " (in standby)"));
        }

        if (n.Maintenance)
        {
            item.Add(Span("maint", " (in maintenance mode)"));
        }

        if (detail && n is { Online: true, FeatureSet: { } featureSet })
        {
            item.Add(new XElement("span", $", feature set {featureSet}"));
        }

        return item;
    }

    private static XElement Span(string style, string text) => new("span", new XAttribute("class", style), text);

    /// <summary>
    /// Turns indented lines into nested lists. A line that is followed by deeper lines becomes a heading.
    /// </summary>
    private static XElement List(List<StatusLine> lines)
    {
        var list = new XElement("ul");
        for (int i = 0; i < lines.Count;)
        {
            int depth = Depth(lines[i]), end = i + 1;
            while (end < lines.Count && Depth(lines[end]) > depth)
            {
                end++;
            }

            string text = lines[i].Text.TrimStart()[2..];
            if (end > i + 1)
            {
                list.Add(new XElement("li", new XElement("h3", text.TrimEnd(':')), List(lines[(i + 1)..end])));
            }
            else
            {
                list.Add(new XElement("li", lines[i].Condition is { } state ? Span(Class(state), text) : text));
            }

            i = end;
        }

        return list;
    }

    private static int Depth(StatusLine line) => line.Text.Length - line.Text.TrimStart().Length;

    private static string Class(ResourceCondition condition) => condition switch
    {
        ResourceCondition.FailureIgnored => "rsc-failure-ignored",
        ResourceCondition.FailedOrStopped => "rsc-failed",
        ResourceCondition.Unmanaged => "rsc-managed",
        ResourceCondition.MultipleActive => "rsc-multiple",
        _ => "rsc-ok",
    };

    /// <summary>
    /// Writes an element as HTML. An element with one child stays on one line; otherwise its blocks get lines of their
    /// own.
    /// </summary>
    private static void Write(StringBuilder b, XElement e)
    {
        string name = e.Name.LocalName;
        b.Append('<').Append(name);
        foreach (XAttribute a in e.Attributes())
        {
            b.Append($" {a.Name}=\"{WebUtility.HtmlEncode(a.Value)}\"");
        }

        b.Append('>');
        if (name is "meta" or "link")
        {
            return;
        }

        List<XNode> nodes = [.. e.Nodes()];
        bool open = nodes.Count > 1;
        b.Append(open ? "\n" : "");
        for (int i = 0; i < nodes.Count; i++)
        {
            if (nodes[i] is XElement inner)
            {
                Write(b, inner);
                bool betweenBlocks = i + 1 < nodes.Count && name is not "li";
                bool afterHeading = inner.Name == "h3" && open;
                if (betweenBlocks || afterHeading)
                {
                    b.Append('\n');
                }
            }
            else
            {
                b.Append(name == "style" ? ((XText)nodes[i]).Value : XmlEscape.Text(((XText)nodes[i]).Value));
            }
        }

        b.Append(open ? "\n" : "").Append("</").Append(name).Append('>');
    }
}
