namespace Buoy.Balancer.Expressions.Samples;

/// <summary>Fetches and converters that one configuration defines for itself.</summary>
internal sealed class AddedSamples
{
    public Dictionary<string, FetchEntry> Fetches { get; } = [];

    public Dictionary<string, ConverterEntry> Converters { get; } = [];

    /// <summary>
    /// Whether a parsed expression uses the request number. Requests are numbered only then, because all threads share
    /// the counter.
    /// </summary>
    public bool UsesRequestNumber { get; set; }
}
