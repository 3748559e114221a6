namespace Buoy.Check;

/// <summary>The JSON of <c>buoy check</c>.</summary>
internal sealed class CheckReport
{
    /// <summary>The exit status is 0.</summary>
    public bool Passed { get; set; }

    /// <summary>What is otherwise printed to standard error.</summary>
    public List<string> Messages { get; } = [];

    public List<Prediction> Outages { get; } = [];

    public List<ConfigWarning> Warnings { get; } = [];

    public List<string> NotReady { get; } = [];

    public List<string> Differences { get; } = [];
}

internal sealed record Prediction(string Failure, string Text);
