namespace Buoy.Balancer.Language;

/// <content>
/// A mistake is an error that need not take a whole site down, because there is a way on that lets no request pass.
/// Checks, applies and reloads refuse it like any other error. A cluster's start has no previous process to fall back
/// on, and may have its files from a stored revision or a backup, so it warns and goes on.
/// </content>
internal partial class ParseContext
{
    private const string MustBeCorrected = "Correct this: a check, an apply and a reload refuse it.";

    /// <summary>Whether a mistake is only a warning.</summary>
    public bool SurvivesMistakes { get; init; }

    /// <summary>Set by a parser whose error on this line is a mistake, if the line's proxy is then closed.</summary>
    public bool ClosesProxy { get; set; }

    /// <summary>Reports a mistake. The caller goes on with something that is safe.</summary>
    public void Mistake(string text, SourcePlace? place = null)
    {
        string message = $"config : parsing [{place ?? Place}] : {text}";
        if (SurvivesMistakes)
        {
            Advise($"{message} {MustBeCorrected}");
            return;
        }

        Add(Severity.Alert, message);
    }

    /// <summary>Turns the errors since an earlier state of the messages into warnings, and reads on.</summary>
    /// <param name="messages">The number of <see cref="Diagnostics"/> then.</param>
    /// <param name="alerts">The number of <see cref="Alerts"/> then.</param>
    /// <param name="consequence">A sentence that says what happens instead.</param>
    public void Survive(int messages, int alerts, string consequence)
    {
        for (int i = messages; i < Diagnostics.Count; i++)
        {
            if (Diagnostics[i].Severity == Severity.Alert)
            {
                Diagnostics[i] = Diagnostics[i] with { Severity = Severity.Warning, Advisory = true };
            }
        }

        Alerts = alerts;
        Aborted = false;
        Advise($"config : parsing [{Place}] : {consequence} {MustBeCorrected}");
    }
}
