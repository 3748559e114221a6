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

    /// <summary>Whether the problem exists on every node, so that a failover would not help.</summary>
    public bool DeniesFailover { get; init; }

    /// <summary>Whether other findings follow from this one. During an outage it is printed before them.</summary>
    public bool IsCause { get; init; }

    /// <summary>An agent's own message. It can quote a configuration file, so it is not shown to every user.</summary>
    public string? Quote { get; init; }

    /// <summary>What to do, where the text does not say it.</summary>
    public string? Advice { get; init; }

    /// <summary>The advice for a screen that shows the servers' checks itself, if it differs there.</summary>
    public string? AdviceBesideServers { get; init; }

    /// <summary>Whether it says that a node has no server up in some backend.</summary>
    public bool LacksServers { get; init; }

    /// <summary>The backend of a finding with <see cref="Reason.BackendDown"/>.</summary>
    public string? Backend { get; init; }

    /// <summary>Whether an operator has caused it by taking servers out, so that no revision is to blame.</summary>
    public bool IsIntended { get; init; }

    /// <summary>Whether the advice is to check the servers.</summary>
    public bool BlamesServers => AdviceBesideServers is not null;

    /// <summary>The name of the reason in the JSON and the metrics.</summary>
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

    /// <summary>Creates a finding that needs attention although clients are still served.</summary>
    public static Finding Warning(Reason reason, string title, string text = "", string? advice = null) =>
        new(Health.Warning, title, text) { Reason = reason, Advice = advice };

    /// <inheritdoc cref="Impact.Doubt"/>
    public static Finding Doubt(Reason reason, string title, string text = "", string? advice = null) =>
        Warning(reason, title, text, advice) with { Impact = Impact.Doubt };

    /// <inheritdoc cref="Impact.Outage"/>
    public static Finding Outage(Reason reason, string title, string text = "", string? advice = null) =>
        Warning(reason, title, text, advice) with { Health = Health.Critical, Impact = Impact.Outage };

    internal Finding BlamingServersOf(string backend) => BlamingServers() with { Backend = backend };

    internal Finding BlamingServers()
    {
        return this with { Advice = With("buoy top"), AdviceBesideServers = With("the table SERVER") };

        static string With(string view) => $"Check the servers and the way to them; {view} has each check's result.";
    }

    internal static string Plain(string text) => text.Replace('\u00a0', ' ').ReplaceLineEndings(" ");

    internal static string And(IEnumerable<string> names) => string.Join(" and ", names.Distinct());
}
