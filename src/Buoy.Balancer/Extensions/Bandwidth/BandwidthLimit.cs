using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.StickTables;

namespace Buoy.Balancer.Extensions.Bandwidth;

/// <summary>A <c>filter bwlim-in</c> or <c>bwlim-out</c> line (manual 9.7).</summary>
internal sealed class BandwidthLimit(bool isResponse, SourcePlace place)
{
    public bool IsResponse => isResponse;

    public SourcePlace Place => place;

    public long Bytes { get; set; }

    public int Period { get; set; }

    public long Smallest { get; set; }

    /// <summary>Streams with the same key share the limit. If it is null, each stream has its own.</summary>
    public SampleExpression? Key { get; set; }

    public string? TableName { get; set; }

    public int Table { get; set; }

    public StickData Rate => isResponse ? StickData.BytesOutRate : StickData.BytesInRate;
}
