using System.Text;

namespace Buoy.Scheduler;

internal static class XmlText
{
    /// <summary>Escapes an attribute value as Pacemaker's XML library does.</summary>
    public static string Escape(string value)
    {
        if (value.AsSpan().IndexOfAny("&<>\"\n\t\r") < 0)
        {
            return value;
        }

        var text = new StringBuilder();
        foreach (char c in value)
        {
            text.Append(c switch
            {
                '&' => "&amp;",
                '<' => "&lt;",
                '>' => "&gt;",
                '"' => "&quot;",
                '\n' => "&#10;",
                '\t' => "&#9;",
                '\r' => "&#13;",
                _ => c.ToString(),
            });
        }

        return text.ToString();
    }
}
