namespace Buoy.Features.Check;

/// <summary>The JSON of <c>buoy check</c>.</summary>
internal sealed class CheckReport
{
    /// <summary>Whether the exit status is 0.</summary>
    public bool Passed { get; set; }

    /// <summary>The lines that would go to standard error without <c>--json</c>.</summary>
    public List<string> Messages { get; } = [];

    public List<Prediction> Outages { get; } = [];

    public List<ConfigWarning> Warnings { get; } = [];

    public List<string> NotReady { get; } = [];

    public List<string> Differences { get; } = [];
}

internal sealed record Prediction(string Failure, string Text);
