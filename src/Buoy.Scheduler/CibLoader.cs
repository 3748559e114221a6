using System.Xml;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler;

/// <summary>
/// Reads a CIB for one run of the scheduler. Nine tenths of a large one are results of operations, and most of their
/// attributes are only for people. Those are left out, the rest becomes a <see cref="HistoryEntry"/> at once, and
/// frequent values share one string.
/// </summary>
internal static class CibLoader
{
    /// <param name="whole">Whether to leave nothing out, because the CIB will be written again.</param>
    /// <exception cref="XmlException">The text is not XML.</exception>
    public static XElement Load(TextReader text, bool whole)
    {
        if (whole)
        {
            return CibXml.Parse(CibFile.ReadToEnd(text));
        }

        using var reader = XmlReader.Create(text, new XmlReaderSettings
        {
            IgnoreComments = true,
            IgnoreWhitespace = true,
            IgnoreProcessingInstructions = true,
            DtdProcessing = DtdProcessing.Prohibit,
        });
        reader.MoveToContent();
        return new Builder(reader).Read();
    }

    private sealed class Builder
    {
        private const int SharedLength = 64, RecentCount = 1024;
        private readonly XmlReader _reader;
        private readonly Dictionary<string, XName> _names = new(StringComparer.Ordinal);
        /// <summary>
        /// A cache of recent values by their hash. It is small, so that it stays in the processor's cache.
        /// </summary>
        private readonly string?[] _recent = new string?[RecentCount];
        private readonly char[] _buffer = new char[256];
        private readonly List<XAttribute> _attributes = [];

        public Builder(XmlReader reader) => _reader = reader;

        public XElement Read()
        {
            XElement root = Element();
            XElement parent = root;
            if (_reader.IsEmptyElement)
            {
                return root;
            }

            int depth = _reader.Depth;
            while (_reader.Read())
            {
                switch (_reader.NodeType)
                {
                    case XmlNodeType.Element when _reader.LocalName == "lrm_rsc_op"
                        && parent.Name.LocalName == "lrm_resource":
                        Operation(parent);
                        break;
                    case XmlNodeType.Element:
                        CibXml.CheckDepth(_reader);
                        bool empty = _reader.IsEmptyElement;
                        XElement child = Element();
                        parent.Add(child);
                        if (!empty)
                        {
                            parent = child;
                        }

                        break;
                    case XmlNodeType.EndElement when _reader.Depth == depth:
                        return root;
                    case XmlNodeType.EndElement:
                        parent = parent.Parent!;
                        break;
                    case XmlNodeType.Text or XmlNodeType.CDATA:
                        parent.Add(new XText(_reader.Value));
                        break;
                }
            }

            return root;
        }

        /// <summary>
        /// Reads the <c>lrm_rsc_op</c> that the reader is at, and attaches it to the history's element as a
        /// <see cref="HistoryEntry"/>.
        /// </summary>
        private void Operation(XElement history)
        {
            var fields = default(RecordedFields);
            bool empty = _reader.IsEmptyElement;
            while (_reader.MoveToNextAttribute())
            {
                if (RecordedFields.Counts(_reader.LocalName))
                {
                    fields.Set(_reader.LocalName, Value());
                }
            }

            if (fields.Build(history.Id ?? "") is { } entry)
            {
                RecordedOperations.Beside(history).Add(entry);
            }

            if (!empty)
            {
                _reader.MoveToElement();
                int depth = _reader.Depth;
                while (_reader.Read() && !(_reader.NodeType == XmlNodeType.EndElement && _reader.Depth == depth))
                {
                }
            }
        }

        /// <summary>The element that the reader is at, with its attributes; the reader stays there.</summary>
        private XElement Element()
        {
            var element = new XElement(Name(_reader.LocalName));
            if (!_reader.MoveToFirstAttribute())
            {
                return element;
            }

            _attributes.Clear();
            do
            {
                string attribute = _reader.LocalName;
                if (_reader.Prefix.Length == 0 && attribute != "xmlns")
                {
                    _attributes.Add(new XAttribute(Name(attribute), Value()));
                }
            }
            while (_reader.MoveToNextAttribute());
            _reader.MoveToElement();
            foreach (XAttribute attribute in _attributes)
            {
                element.Add(attribute);
            }

            return element;
        }

        private XName Name(string name)
        {
            if (!_names.TryGetValue(name, out XName? known))
            {
                known = XName.Get(name);
                _names[name] = known;
            }

            return known;
        }

        /// <summary>The value of the attribute that the reader is at.</summary>
        private string Value()
        {
            int length = _reader.ReadValueChunk(_buffer, 0, _buffer.Length);
            if (length == _buffer.Length)
            {
                var text = new System.Text.StringBuilder();
                for (; length > 0; length = _reader.ReadValueChunk(_buffer, 0, _buffer.Length))
                {
                    text.Append(_buffer, 0, length);
                }

                return text.ToString();
            }

            ReadOnlySpan<char> value = _buffer.AsSpan(0, length);
            if (_reader.LocalName == "transition-key" && value.IndexOf(':') is > 0 and int colon)
            {
                // Without the action's number, which no decision reads, the results of one transition have the same
                // key.
                value = value[colon..];
            }

            if (length > SharedLength)
            {
                return value.ToString();
            }

            ref string? known = ref _recent[(uint)string.GetHashCode(value) % RecentCount];
            if (known is not null && value.SequenceEqual(known))
            {
                return known;
            }

            known = value.ToString();
            return known;
        }
    }
}
