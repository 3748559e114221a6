using System.Xml;
using System.Xml.Linq;

namespace Buoy.Cib;

/// <summary>
/// Parses a user's XML with a limit on depth, because the time to build a tree grows with the square of its depth.
/// </summary>
public static class CibXml
{
    /// <summary>More than <see cref="CibNesting.MaxLevels"/>, because a patch wraps the elements of a CIB.</summary>
    private const int MaxLevels = 256;

    /// <exception cref="XmlException">It is no XML, or is nested too deeply.</exception>
    public static XElement Parse(string text, LoadOptions options = LoadOptions.None)
    {
        using var reader = XmlReader.Create(new StringReader(text),
            new() { DtdProcessing = DtdProcessing.Parse, MaxCharactersFromEntities = 10_000_000 });
        while (reader.Read())
        {
            CheckDepth(reader);
        }

        return XElement.Parse(text, options);
    }

    /// <exception cref="XmlException">The reader's node is nested too deeply.</exception>
    public static void CheckDepth(XmlReader reader)
    {
        if (reader.Depth > MaxLevels)
        {
            var place = (IXmlLineInfo)reader;
            throw new XmlException(
                $"Elements are nested more than {MaxLevels} levels deep.", null, place.LineNumber, place.LinePosition);
        }
    }
}
