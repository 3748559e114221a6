using Buoy.Catalog;
using Buoy.Cib;

namespace Buoy.Shell.Configure;

/// <summary>Typing errors in resources of the built-in agents, which the cluster would take without a word.</summary>
internal static class BuiltInWarnings
{
    private static readonly string[] Interpreters = ["sh", "bash", "python3", "perl"];

    /// <summary>For <c>crm resource param</c>, which stores any name. <c>crm configure</c> refuses an unknown one.
    /// </summary>
    public static IEnumerable<string> OfParameter(CibPrimitive resource, string name)
    {
        if (BuiltInAgents.Find($"{resource.Class}:{resource.Provider}:{resource.Type}") is { } agent
            && !ConfigurationChecker.IsCommonParameter(name) && agent.Parameters.All(p => p.Name != name))
        {
            yield return $"{resource.Id}: parameter \"{name}\" is not known, and has no effect; "
                + $"crm ra info {agent.Name} lists the parameters";
        }
    }

    /// <summary>A check's script that is missing, or a mark that names no floating IP.</summary>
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

        foreach (string id in ServiceChecks.NamesIn(check.Meta(ServiceChecks.Mark))
            .Where(id => !ServiceChecks.AddressesIn(resources, id).Any()))
        {
            yield return $"{check.Id}: {ServiceChecks.Mark} has \"{id}\", expected a floating IP, a group with one, "
                + $"or {ServiceChecks.None}";
        }
    }

    /// <summary>The shell would change any other word before it looks for the file.</summary>
    private static bool IsPlainPath(string word) =>
        word.StartsWith('/') && word.All(static c => char.IsLetterOrDigit(c) || "/._-+@".Contains(c));
}
