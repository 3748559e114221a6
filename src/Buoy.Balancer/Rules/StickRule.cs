using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Rules;

/// <summary>A stick line (configuration manual 4.2, "stick match", "stick on", "stick store-request").</summary>
/// <param name="Match">True if the stream goes to the server that is stored for the key.</param>
/// <param name="Store">True if the server that handled the stream is stored for the key.</param>
/// <param name="OnResponse">The key is in the response (store-response).</param>
/// <param name="Key">What is looked up and stored.</param>
/// <param name="Table">The section that owns the table, or null for the rule's own section.</param>
internal sealed record StickRule(
    bool Match, bool Store, bool OnResponse, SampleExpression Key, Condition? Condition, string? Table)
{
    /// <summary>
    /// The maximum number of store operations per request or response (manual 4.2, "stick store-response").
    /// </summary>
    public const int MaxStores = 8;

    /// <summary>
    /// True if the rule uses only the client's address, so that it needs neither the request nor any other rule to be
    /// evaluated.
    /// </summary>
    public bool Plain => !OnResponse && Condition is null && Key.Fetch.Name == "src" && Key.Converters.Count == 0;
}
