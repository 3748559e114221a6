namespace Buoy.Cib;

/// <summary>
/// Escapes XML as Pacemaker's XML library does. The platform's writer chooses other entities, and digests are computed
/// over this text.
/// </summary>
public static class XmlEscape
{
    /// <summary>Escapes an element's text, where only markup characters need it.</summary>
    public static string Text(string text) => text.Replace("&", "&amp;").Replace("<", "&lt;").Replace(">", "&gt;");

    /// <summary>Escapes an attribute's value for double quotes.</summary>
    public static string Attribute(string value)
    {
        if (value.AsSpan().IndexOfAny("&<>\"\n\t\r") < 0)
        {
            return value;
        }

        return Text(value).Replace("\"", "&quot;").Replace("\n", "&#10;").Replace("\t", "&#9;").Replace("\r", "&#13;");
    }
}
