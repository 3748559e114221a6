using Buoy.Catalog;
using Buoy.Cib;
using Buoy.Service;
using Buoy.Shell.Language;

namespace Buoy.Shell.Configure;

/// <summary>Warns of typos in resources of the built-in agents, which the cluster would accept silently.</summary>
public static class BuiltInWarnings
{
    private static readonly string[] Interpreters = ["sh", "bash", "python3", "perl"];

    /// <summary>
    /// Warns of an unknown parameter. This is for <c>crm resource param</c>, which stores any name, whereas <c>crm
    /// configure</c> rejects an unknown one.
    /// </summary>
    public static IEnumerable<string> OfParameter(CibPrimitive resource, string name)
    {
        if (AdviceIfUnknown(resource, name) is { } advice)
        {
            yield return $"{resource.Id}: parameter \"{name}\" is not known, and has no effect; {advice}";
        }
    }

    /// <summary>
    /// Returns advice for an unknown parameter, or null if the agent has the parameter or is not built in.
    /// </summary>
    public static string? AdviceIfUnknown(CibPrimitive resource, string name)
    {
        if (BuiltInAgents.Find($"{resource.Class}:{resource.Provider}:{resource.Type}") is not { } agent)
        {
            return null;
        }

        List<string> names = [.. agent.Parameters.Select(static p => p.Name)];
        if (ConfigurationChecker.IsCommonParameter(name) || names.Contains(name))
        {
            return null;
        }

        return $"{NameSuggestions.DidYouMean(name, names)} crm ra info {agent.Name} lists the parameters".TrimStart();
    }

    /// <summary>
    /// Warns if a check's script is missing, its <c>service-of</c> names no floating IP, or its <c>check-kind</c> is
    /// invalid or has no effect.
    /// </summary>
    public static IEnumerable<string> OfCheck(CibResources resources, CibPrimitive check)
    {
        if (!check.IsCheck)
        {
            yield break;
        }

        string[] words = (check.Value("script") ?? "").Split(' ', StringSplitOptions.RemoveEmptyEntries);
        int programs = words is [var first, ..] && Interpreters.Contains(Path.GetFileName(first)) ? 2 : 1;
        foreach (string path in words.Take(programs).Where(static word => IsPlainPath(word) && !File.Exists(word)))
        {
            yield return $"{check.Id}: script {path} does not exist on this node, so the check fails here";
        }

        foreach (string id in ServiceChecks.NamesIn(check.Meta(ServiceChecks.MetaAttribute))
            .Where(id => !ServiceChecks.AddressesIn(resources, id).Any()))
        {
            yield return $"{check.Id}: {ServiceChecks.MetaAttribute} has \"{id}\", expected a floating IP, "
                + $"a group with one, or {ServiceChecks.None}";
        }

        if (check.Meta(CheckKinds.Attribute) is not { } text)
        {
            yield break;
        }

        if (CheckKinds.Parse(text) is not { } kind)
        {
            yield return $"{check.Id}: {CheckKinds.Attribute} is \"{text}\", expected {CheckKinds.Expected}";
        }
        else if (kind != CheckKinds.Declared(resources, check))
        {
            yield return $"{check.Id}: {CheckKinds.Attribute}={text} has no effect beside "
                + $"{ServiceChecks.MetaAttribute}={check.Meta(ServiceChecks.MetaAttribute)}";
        }
    }

    /// <summary>
    /// Whether a word is an absolute path without special characters, which the shell would use unchanged.
    /// </summary>
    private static bool IsPlainPath(string word) =>
        word.StartsWith('/') && word.All(static c => char.IsLetterOrDigit(c) || "/._-+@".Contains(c));
}
