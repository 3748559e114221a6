namespace Buoy.Balancer.Outbound;

/// <summary>A request of the balancer's own.</summary>
/// <param name="Type">Of the body, where there is one.</param>
internal sealed record HttpQuestion(string Method, Uri Url, string Type, byte[]? Body)
{
    /// <summary>The HTTP proxy that gets it; null = the host itself.</summary>
    public Uri? Proxy { get; init; }
}

/// <summary>What the authority answered.</summary>
/// <param name="Fields">Names in lower case.</param>
internal sealed record HttpAnswer(int Status, IReadOnlyDictionary<string, string> Fields, byte[] Body)
{
    public string Field(string name) => Fields.TryGetValue(name, out string? value) ? value : "";
}
