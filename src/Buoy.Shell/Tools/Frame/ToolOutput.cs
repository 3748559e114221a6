using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Shell.Tools.Frame;

/// <summary>
/// A tool's output: either lines of text, or one <c>pacemaker-result</c> document (--output-as=xml) whose last element
/// holds the exit status and the errors.
/// </summary>
internal sealed class ToolOutput(string request, bool xml, TextWriter output, TextWriter error)
{
    /// <summary>The version of Pacemaker's XML output that this one follows.</summary>
    public const string ApiVersion = "2.25";

    private readonly List<string> _errors = [];

    /// <summary>The document so far.</summary>
    public XElement Root { get; } = new("pacemaker-result", new XAttribute("api-version", ApiVersion),
        new XAttribute("request", request));

    public bool IsXml => xml;

    public TextWriter Text { get; } = xml ? TextWriter.Null : output;

    /// <summary>Writes a line in text mode. Does nothing in XML mode.</summary>
    public void Line(string text) => Text.Write(text + "\n");

    /// <summary>Adds an element in XML mode. Does nothing in text mode.</summary>
    public void Add(XElement element)
    {
        if (xml)
        {
            Root.Add(element);
        }
    }

    /// <summary>Outputs a list of names, as text or as XML.</summary>
    /// <param name="name">The list's name in XML.</param>
    /// <param name="item">The name attribute of each item in XML, or null for no attribute.</param>
    public void List(string name, string? item, IReadOnlyCollection<string> items)
    {
        foreach (string i in items)
        {
            Line(i);
        }

        Add(new XElement("list", new XAttribute("name", name), new XAttribute("count", items.Count),
            items.Select(i => new XElement("item", item is null ? null : new XAttribute("name", item), i))));
    }

    /// <summary>Reports an error: on stderr in text mode, or in the final status element in XML mode.</summary>
    public void Error(string text)
    {
        if (xml)
        {
            _errors.Add(text);
        }
        else
        {
            error.Write(text + "\n");
        }
    }

    /// <summary>Writes a log line to stderr, in both text and XML mode.</summary>
    public void Log(string text) => error.Write(text + "\n");

    /// <summary>
    /// Finishes the output, which in XML mode writes the document, and returns <paramref name="status"/>.
    /// </summary>
    public int End(int status)
    {
        if (xml)
        {
            var e = new XElement("status", new XAttribute("code", status.ToString(CultureInfo.InvariantCulture)),
                new XAttribute("message", ExitCode.Text(status)));
            if (_errors.Count > 0)
            {
                e.Add(new XElement("errors", new XElement("error", string.Join('\n', _errors))));
            }

            Root.Add(e);
            output.Write(CibText.Format(Root));
        }

        return status;
    }
}
