namespace Buoy.Balancer.Language;

/// <summary>A location in the configuration, for messages.</summary>
public readonly record struct SourcePlace(string File, int Line)
{
    /// <inheritdoc/>
    public override string ToString() => $"{File}:{Line}";
}
