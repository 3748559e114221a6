using System.Text.Json;

namespace Buoy.Service.Verdicts;

/// <summary>How much attention something needs, least first.</summary>
public enum Health
{
    Neutral,
    Good,
    Warning,
    Critical,
}

/// <summary>An answer to one of an operator's questions.</summary>
/// <param name="Title">The answer in a few words.</param>
/// <param name="Text">What it means, or why.</param>
public sealed record Finding(Health Health, string Title, string Text)
{
    public Reason Reason { get; init; }

    public Impact Impact { get; init; }

    public Forecast Forecast { get; init; }

    /// <summary>It holds on every node, so a failover would not help.</summary>
    public bool DeniesFailover { get; init; }

    /// <summary>Other findings follow from it, so during an outage it is printed before them.</summary>
    public bool IsCause { get; init; }

    /// <summary>An agent's own message. It can quote a configuration file, so not every reader gets it.</summary>
    public string? Quote { get; init; }

    /// <summary>What to do, where the text does not say it.</summary>
    public string? Advice { get; init; }

    /// <summary>The reason as the JSON and the metrics have it.</summary>
    public string Label => JsonNamingPolicy.SnakeCaseLower.ConvertName(Reason.ToString());

    /// <summary>Title, text and quote on one line.</summary>
    public string Sentence
    {
        get
        {
            string text = Title == "" ? Text : $"{Title}. {Text}".TrimEnd();
            return Plain(string.IsNullOrEmpty(Quote) ? text : $"{text.TrimEnd('.')}: {Quote}");
        }
    }

    /// <summary>Something needs attention, and clients are served all the same.</summary>
    public static Finding Warning(Reason reason, string title, string text = "", string? advice = null) =>
        new(Health.Warning, title, text) { Reason = reason, Advice = advice };

    /// <inheritdoc cref="Impact.Doubt"/>
    public static Finding Doubt(Reason reason, string title, string text = "", string? advice = null) =>
        Warning(reason, title, text, advice) with { Impact = Impact.Doubt };

    /// <inheritdoc cref="Impact.Outage"/>
    public static Finding Outage(Reason reason, string title, string text = "", string? advice = null) =>
        Warning(reason, title, text, advice) with { Health = Health.Critical, Impact = Impact.Outage };

    internal static string Plain(string text) => text.Replace('\u00a0', ' ').ReplaceLineEndings(" ");

    internal static string And(IEnumerable<string> names) => string.Join(" and ", names.Distinct());
}
