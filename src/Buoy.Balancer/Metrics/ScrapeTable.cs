using System.Buffers;
using System.Text;
using Buoy.Balancer.Language;
using Buoy.Metrics;

namespace Buoy.Balancer.Metrics;

/// <summary>
/// The values of one kind of object at the time of a scrape, with a row for each object and columns for each metric.
/// The response text repeats names and labels and is about thirty times as large, so it is generated only as fast as
/// the client reads it.
/// </summary>
internal sealed class ScrapeTable
{
    private const int PartSize = 16 << 10;
    private const byte LineEnd = (byte)'\n';
    private readonly List<byte[]> _labels = [];
    private readonly List<Column> _columns = [];

    /// <summary>
    /// The values of one metric. For each row in turn, the caller must add one value per variant, or call
    /// <see cref="SkipRow"/>.
    /// </summary>
    internal sealed class Column(ScrapeTable table, Metric metric, string[] variants)
    {
        private readonly byte[] _name = ByteText.Bytes(metric.Name);
        private readonly byte[][] _endings = variants.Length == 0
            ? ["} "u8.ToArray()]
            : [.. variants.Select(v => ByteText.Bytes($",{metric.Labels[^1]}=\"{v}\"}} "))];

        /// <summary>A line for each value, and an empty one for a row without samples.</summary>
        private readonly ArrayBufferWriter<byte> _values = new();
        private int _added;

        public Metric Metric => metric;

        /// <summary>The length in bytes of the text of this column's samples.</summary>
        public long Length { get; private set; }

        public void Add(ReadOnlySpan<char> value)
        {
            var into = _values.GetSpan(value.Length + 1);
            into[Encoding.Latin1.GetBytes(value, into)] = LineEnd;
            _values.Advance(value.Length + 1);
            Length += _name.Length + table._labels[^1].Length + _endings[_added++ % _endings.Length].Length
                + value.Length + 1;
        }

        public void SkipRow() => _values.Write([LineEnd]);

        /// <summary>Writes the row whose values begin at that offset, and returns the offset of the next row.</summary>
        public int WriteRow(ArrayBufferWriter<byte> to, byte[] labels, int offset)
        {
            var values = _values.WrittenSpan;
            if (values[offset] == LineEnd)
            {
                return offset + 1;
            }

            foreach (byte[] ending in _endings)
            {
                var value = values.Slice(offset, values[offset..].IndexOf(LineEnd) + 1);
                int valueAt = _name.Length + labels.Length + ending.Length;
                var line = to.GetSpan(valueAt + value.Length);
                _name.CopyTo(line);
                labels.CopyTo(line[_name.Length..]);
                ending.CopyTo(line[(valueAt - ending.Length)..]);
                value.CopyTo(line[valueAt..]);
                to.Advance(valueAt + value.Length);
                offset += value.Length;
            }

            return offset;
        }
    }

    /// <summary>The length in bytes of the table's whole text.</summary>
    public long Length => Metrics.Sum(static m => MetricText.Header(m.Key).Length + m.Sum(static c => c.Length));

    private IEnumerable<IGrouping<Metric, Column>> Metrics =>
        _columns.Where(static c => c.Length > 0).GroupBy(static c => c.Metric);

    /// <param name="variants">Values of the metric's last label, if a row has a sample for each of them.</param>
    public Column AddColumn(Metric metric, string[] variants)
    {
        _columns.Add(new Column(this, metric, variants));
        return _columns[^1];
    }

    /// <param name="labels">The labels that all samples of the row share, starting with the opening brace.</param>
    public void AddRow(string labels) => _labels.Add(ByteText.Bytes(labels));

    /// <summary>Generates the table's text in parts. Each part is valid until the next one is requested.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Parts()
    {
        var part = new ArrayBufferWriter<byte>();
        foreach (var columns in Metrics)
        {
            part.Write(ByteText.Bytes(MetricText.Header(columns.Key)));
            foreach (var column in columns)
            {
                for (int row = 0, offset = 0; row < _labels.Count; row++)
                {
                    offset = column.WriteRow(part, _labels[row], offset);
                    if (part.WrittenCount >= PartSize)
                    {
                        yield return part.WrittenMemory;
                        part.ResetWrittenCount();
                    }
                }
            }
        }

        yield return part.WrittenMemory;
    }
}
