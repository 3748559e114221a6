using Buoy.Catalog;

namespace Buoy.Shell.Terminal;

/// <summary>
/// Masks what a command prints from the configuration, unless it goes to a terminal. Elsewhere it ends up in a CI log,
/// a mail or the journal.
/// </summary>
public static class TerminalSecrets
{
    public static string ForOutput(string text) => Console.IsOutputRedirected ? Mask(text) : text;

    public static string ForErrors(string text) =>
        Console.IsErrorRedirected ? BalancerMessages.WithoutQuotedWords(text) : text;

    private static string Mask(string text) => ReportSecrets.Mask(BalancerMessages.WithoutQuotedWords(text), []);
}
