namespace Buoy.Balancer.Logging;

/// <summary>A log-profile section. Targets that name it use its formats instead of those of their section.</summary>
internal sealed class LogProfile(string name)
{
    public string Name => name;

    public string? Tag { get; set; }

    public Dictionary<LogStep, ProfileLine> Lines { get; } = [];

    public IEnumerable<LogFormat> Formats =>
        Lines.Values.SelectMany(static l => new[] { l.Format, l.Structured }).OfType<LogFormat>();

    /// <summary>Returns the profile's line for a step, or null if the section's own format applies.</summary>
    public ProfileLine? At(LogStep step) => Lines.GetValueOrDefault(step) ?? Lines.GetValueOrDefault(LogStep.Any);
}

/// <summary>A profile's <c>on</c> line. If a format is null, the section's format applies.</summary>
internal sealed record ProfileLine(string Profile, bool Drops, LogFormat? Format, LogFormat? Structured);
