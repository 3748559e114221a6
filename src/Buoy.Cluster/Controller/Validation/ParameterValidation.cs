using System.Xml.Linq;
using Buoy.Agents;
using Buoy.Catalog;
using Buoy.Cib;
using Buoy.Service;
using Buoy.Service.Placing;

namespace Buoy.Cluster.Controller.Validation;

/// <summary>
/// Validates a change's parameters with the built-in agents' own parsers. A value that they cannot parse would stop its
/// resource on all nodes. An error that is already stored blocks nothing, because a repair may take several changes.
/// </summary>
internal static class ParameterValidation
{
    /// <summary>Returns the first error that the change introduces, or null if there is none.</summary>
    public static string? Refusal(XElement present, XElement next)
    {
        if (XNode.DeepEquals(present.Element("configuration"), next.Element("configuration")))
        {
            return null;
        }

        CibResources before = new(present), after = new(next);
        var removed = before.Primitives.Where(p => after.Find(p.Id) is null).ToList();
        foreach (var resource in after.Primitives)
        {
            if (AgentOf(resource) is not { } agent || Problems(resource, agent) is not [_, ..] problems)
            {
                continue;
            }

            // A resource with a new id may have been renamed.
            List<CibPrimitive> former = before.Find(resource.Id) is { } same ? [same] : [.. removed];
            former.RemoveAll(p => AgentOf(p) != agent);

            // A script may create a resource first, and give it its mandatory parameters afterwards.
            var stored = former.Count == 0
                ? BuiltInParameters.Problems(agent, new Dictionary<string, string>())
                : [.. former.SelectMany(p => Problems(p, agent))];
            foreach (var problem in problems.Except(stored))
            {
                // The repair of one mistake can bring another one to light.
                bool wasHidden = stored.Count > 0
                    && former.Exists(p => p.Values(problem.Name).SequenceEqual(resource.Values(problem.Name)));
                bool mayBeIncomplete = problem.IsCombination
                    && (resource.IsDisabled || BannedNodes.IsUnmanaged(next, resource));
                if (!wasHidden && !mayBeIncomplete)
                {
                    return Describe(resource, problem);
                }
            }
        }

        if (UnreadableDelays(after).Except(UnreadableDelays(before)).FirstOrDefault() is { } delay)
        {
            return $"meta {Preemption.Attribute}=\"{delay}\": expected a time such as 4s, or 4s,NODE:5min";
        }

        return ProtectionProblems(next).Except(ProtectionProblems(present)).FirstOrDefault();
    }

    private static IEnumerable<string> UnreadableDelays(CibResources resources) =>
        from address in resources.Primitives
        where address.IsBuiltInFloatingIp
        let delay = address.Meta(Preemption.Attribute)
        where !string.IsNullOrEmpty(delay)
            && Preemption.Entries(delay)
                .Exists(static entry => entry[^1] != Preemption.Never && Interval.Parse(entry[^1], 1000) is null)
        select delay;

    private static string Describe(CibPrimitive resource, ParameterProblem problem) => $"{resource.Id}: {problem.Text}"
        + (problem.IsCombination ? $". To change several parameters at once: crm configure edit {resource.Id}" : "");

    private static AgentDeclaration? AgentOf(CibPrimitive resource) =>
        BuiltInAgents.Find($"{resource.Class}:{resource.Provider}:{resource.Type}");

    /// <summary>
    /// Validates the parameter <c>protection</c>, which the daemon reads itself without evaluating rules.
    /// </summary>
    private static IEnumerable<string> ProtectionProblems(XElement cib) =>
        ProtectionSetting.Of(cib, ProtectionMode.Off).Select(static s => s.Problem).OfType<string>();

    /// <summary>
    /// Validates a resource's parameters. If rules choose among values, each value is checked but their combinations
    /// are not, since it is unknown which of them apply together on a node.
    /// </summary>
    private static List<ParameterProblem> Problems(CibPrimitive resource, AgentDeclaration agent)
    {
        var choices = resource.Parameters.ToDictionary(static p => p.Key, Choices);
        int rounds = choices.Values.Select(static values => values.Count).DefaultIfEmpty(1).Max();
        List<ParameterProblem> problems = [];
        for (int round = 0; round < rounds; round++)
        {
            var attributes = choices.ToDictionary(static c => c.Key, c => c.Value[Math.Min(round, c.Value.Count - 1)]);
            if (resource.Element.Ancestors("clone").Any())
            {
                attributes["CRM_meta_clone"] = "0";
            }

            problems.AddRange(BuiltInParameters.Problems(agent, attributes)
                .Where(problem => rounds == 1 || !problem.IsCombination));
        }

        return problems;
    }

    /// <summary>
    /// Returns the values that may apply: all that have a rule, and the first that has none. That one hides the others,
    /// such as a template's.
    /// </summary>
    private static List<string> Choices(IEnumerable<ResourceParameter> values) =>
    [
        .. values.Where(static v => v.HasRule).Concat(values.Where(static v => !v.HasRule).Take(1))
            .Select(static v => v.Value == "#default" ? "" : v.Value),
    ];
}
