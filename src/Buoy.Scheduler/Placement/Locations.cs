using System.Text.RegularExpressions;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Explaining;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Placement;

/// <summary>A location score that applies to one role only. It is kept for the promotion step.</summary>
internal sealed record RoleLocation(ResourceRole Role, Node Node, int Score);

/// <summary>Location constraints, health, stickiness and fail-count bans (scheduler.md, "Scores").</summary>
internal sealed class Locations(Cluster cluster, ConfigReader reader, PatternMatcher patterns)
{
    private readonly FailCounts _failCounts = new(cluster);

    public Dictionary<Resource, List<RoleLocation>> ByRole { get; } = [];

    public void ApplyConstraints()
    {
        foreach (XElement e in reader.Constraints(cluster).Where(static e => e.Name == "rsc_location"))
        {
            if (e.Element("resource_set") is not null)
            {
                foreach (XElement set in reader.Children(e, "resource_set"))
                {
                    ResourceRole? role = Roles.Parse(set.Role);
                    foreach (XElement member in set.Elements("resource_ref"))
                    {
                        Apply(e, Named(member.Id ?? ""), role, null,
                            set.Score);
                    }
                }
            }
            else if (e.ResourceRef is { } id)
            {
                Apply(e, Named(id), null, null, null);
            }
            else if ((string?)e.Attribute("rsc-pattern") is { } pattern)
            {
                ApplyPattern(e, pattern);
            }
        }
    }

    public void ApplyHealth()
    {
        if (cluster.Options.HealthStrategy == "none")
        {
            return;
        }

        foreach (Node node in cluster.Nodes)
        {
            int sum = Health.Value(cluster.Options, node);
            if (sum == 0)
            {
                continue;
            }

            foreach (Resource resource in cluster.Resources)
            {
                if (sum > 0 || !resource.AllowUnhealthy)
                {
                    AddTo(resource, node, sum);
                    cluster.Notes?.Add(resource, node, sum, $"the health of {node.Name} counts {Score.Format(sum)}");
                }
            }
        }
    }

    /// <summary>
    /// Applies stickiness, fail-count bans and exclusive discovery, in this order. Called after all constraints.
    /// </summary>
    public void ApplyState()
    {
        foreach (Resource leaf in cluster.AllLeafs())
        {
            if (leaf.Managed && leaf.Stickiness >= 1 && leaf.ActiveOn.Count == 1
                && (cluster.Options.Symmetric || leaf.Scores.Contains(leaf.ActiveOn[0])))
            {
                leaf.Scores.Add(leaf.ActiveOn[0], leaf.Stickiness);
            }
        }

        foreach (Resource leaf in cluster.AllLeafs().ToArray())
        {
            foreach (Node node in cluster.Nodes)
            {
                BanAfterFailures(leaf, node);
            }
        }

        // Exclusive discovery on a group member only prevents probes on other nodes. It does not ban the member from
        // them.
        foreach (Resource resource in cluster.Resources.Where(r => r.ExclusiveDiscovery).SelectMany(Parts).Distinct())
        {
            foreach ((Node node, _) in resource.Scores.Entries.ToArray())
            {
                if (resource.DiscoveryModes.GetValueOrDefault(node) != Discovery.Exclusive)
                {
                    resource.Scores[node] = -Score.Infinity;
                }
            }
        }
    }

    private void BanAfterFailures(Resource leaf, Node node)
    {
        if (leaf.MigrationThreshold <= 0 || leaf.FailureIgnored)
        {
            return;
        }

        (int count, _) = _failCounts.Get(leaf, node, effective: true);
        if (count <= 0 || count < leaf.MigrationThreshold
            || leaf.Actions.Any(a => a.Task == "clear_failcount" && a.Node == node))
        {
            return;
        }

        bool alone = !leaf.IsInClone || leaf.IsLeafOfUnique;
        Resource banned = alone ? leaf : leaf.Top;
        cluster.Notes?.Add(
            banned, node, -Score.Infinity,
            $"it failed there {(count >= Score.Infinity ? "for good" : $"{count} times")}, and "
                + $"{leaf.MigrationThreshold} "
            + "failures are the limit (migration-threshold)", $"crm resource cleanup {leaf.Top.XmlId}");
        AddTo(banned, node, -Score.Infinity);

        // Unlike a location constraint, this ban also applies to the later members of a group, so that their promotion
        // scores on the node do not count.
        if (leaf is { InGroup: true, IsPromotable: true } && !alone)
        {
            foreach (Resource member in leaf.Top.Leafs())
            {
                member.Scores.Add(node, -Score.Infinity);
            }
        }
    }

    private IEnumerable<Resource> Named(string id)
    {
        if (cluster.FindForConstraint(id) is { } resource)
        {
            return [resource];
        }

        if (cluster.Tags.TryGetValue(id, out List<string>? tagged) || cluster.Templates.TryGetValue(id, out tagged))
        {
            return tagged.Select(cluster.FindForConstraint).OfType<Resource>();
        }

        return [];
    }

    private void ApplyPattern(XElement e, string pattern)
    {
        bool negate = pattern.StartsWith('!');
        string[]?[] matches;
        try
        {
            matches = patterns(negate ? pattern[1..] : pattern, [.. cluster.Resources.Select(static r => r.Id)]);
        }
        catch (FormatException)
        {
            cluster.Problems.Add(
                $"error: Ignoring constraint {e.Id} because rsc-pattern has invalid value "
                    + $"'{pattern}'");
            return;
        }

        foreach ((Resource resource, string[]? match) in cluster.Resources.Zip(matches))
        {
            bool isSelected = negate ? match is null : match is not null;
            if (isSelected)
            {
                Apply(e, [resource], null, match, null);
            }
        }
    }

    private void Apply(
        XElement e, IEnumerable<Resource> resources, ResourceRole? setRole, string[]? match, string? setScore)
    {
        ResourceRole? role = setRole ?? Roles.Parse(e.Role);
        foreach (Resource resource in resources)
        {
            if (cluster.NodeByName((string?)e.Attribute("node")) is { } node)
            {
                if (Score.Parse(setScore ?? e.Score) is { } score)
                {
                    ApplyScores(e, resource, role, [(node, score)]);
                }

                continue;
            }

            // Each rule counts like a constraint of its own.
            foreach (XElement rule in reader.Children(e, "rule"))
            {
                ApplyScores(e, resource, Roles.Parse(rule.Role) ?? role, ByRule(rule, resource, match));
            }
        }
    }

    private void ApplyScores(XElement e, Resource resource, ResourceRole? role, List<(Node, int)> scores)
    {
        // If no node matches the rule or the role, exclusive discovery leaves the resource without any node.
        string? discovery = (string?)e.Attribute("resource-discovery");
        MarkExclusive(resource, DiscoveryOf(discovery), role);

        foreach ((Node node, int score) in scores)
        {
            ApplyScore(resource, node, score, role);
            Note(e, resource, node, score);
            if (role != ResourceRole.Promoted)
            {
                ApplyDiscovery(resource, node, discovery);
            }
        }
    }

    private void Note(XElement e, Resource resource, Node node, int score)
    {
        if (cluster.Notes is not { } notes)
        {
            return;
        }

        string id = e.Id ?? "";
        string verb = score switch
        {
            <= -Score.Infinity => "forbids",
            < 0 => "advises against",
            >= Score.Infinity => "demands",
            _ => "prefers",
        };
        string size = Math.Abs(score) < Score.Infinity ? $" (score {score})" : "";
        string? remedy = null;
        if (id.StartsWith("cli-", StringComparison.Ordinal))
        {
            remedy = $"made by 'crm resource move' or 'ban'; crm resource clear {resource.Top.XmlId} takes it away";
        }

        string text = (string?)e.Attribute(Explain.ExplanationAttribute) ?? $"constraint {id} {verb} {node.Name}";
        notes.Add(resource, node, score, text + size, remedy);
    }

    private List<(Node, int)> ByRule(XElement rule, Resource resource, string[]? match)
    {
        var scores = new List<(Node, int)>();
        string? attribute = (string?)rule.Attribute("score-attribute");
        int fix = Score.Parse(rule.Score) ?? 0;
        if (attribute is null && rule.Attribute("score") is null)
        {
            return scores;
        }

        if (attribute is not null && match is not null)
        {
            attribute = Regex.Replace(attribute, "%([0-9])", m => match[m.Value[1] - '0']);
        }

        foreach (Node node in cluster.Nodes)
        {
            var context = new RuleContext(cluster)
            {
                NodeAttributes = node.Attributes,
                Submatches = match,
                Params = resource.IsLeaf ? resource.Parameters.On(node) : null,
                Meta = resource.Meta,
            };
            if (!Rules.Evaluate(reader, rule, context))
            {
                continue;
            }

            int? score = attribute is null ? fix : Score.Parse(node.Attributes.GetValueOrDefault(attribute));
            if (score is int s)
            {
                scores.Add((node, s));
            }
        }

        return scores;
    }

    private void ApplyScore(Resource resource, Node node, int score, ResourceRole? role)
    {
        if (role is ResourceRole.Stopped or ResourceRole.Promoted)
        {
            if (!ByRole.TryGetValue(resource, out List<RoleLocation>? list))
            {
                list = [];
                ByRole[resource] = list;
            }

            list.Add(new RoleLocation(role.Value, node, score));
            if (resource.NextRole != role)
            {
                return;
            }
        }

        AddTo(resource, node, score);
    }

    /// <summary>Adds to a node's score for a resource and for those of its parts that decide its placement.</summary>
    public static void AddTo(Resource resource, Node node, int score)
    {
        resource.Scores.Add(node, score);
        if (resource.Kind == ResourceKind.Clone)
        {
            foreach (Resource child in resource.Children)
            {
                AddTo(child, node, score);
            }
        }
        else if (resource.Bundle is { } bundle)
        {
            foreach (BundleReplica replica in bundle.Replicas)
            {
                AddTo(replica.Container, node, score);
                if (replica.Address is { } address)
                {
                    AddTo(address, node, score);
                }
            }
        }
        else if (resource.Kind == ResourceKind.Group)
        {
            bool first = true;
            foreach (Resource member in resource.Children)
            {
                if (first || !resource.Collocated)
                {
                    member.Scores.Add(node, score);
                }
                else if (!member.Scores.Contains(node))
                {
                    member.Scores[node] = 0;
                }

                first = false;
            }
        }
    }

    private static void ApplyDiscovery(Resource resource, Node node, string? discovery)
    {
        Discovery mode = DiscoveryOf(discovery);
        foreach (Resource part in Parts(resource))
        {
            if (mode > part.DiscoveryModes.GetValueOrDefault(node))
            {
                part.DiscoveryModes[node] = mode;
            }
        }
    }

    private static void MarkExclusive(Resource resource, Discovery mode, ResourceRole? role)
    {
        // A bundle's containers and addresses have no roles, so a constraint on the Promoted role does not keep them
        // from being probed.
        bool includesParts = resource.Bundle is null || role != ResourceRole.Promoted;
        IEnumerable<Resource> affected = includesParts ? Parts(resource) : [resource];
        foreach (Resource part in affected)
        {
            part.ExclusiveDiscovery |= mode == Discovery.Exclusive;
        }
    }

    private static IEnumerable<Resource> Parts(Resource resource)
    {
        if (resource.Bundle is { } bundle)
        {
            return bundle.Replicas.SelectMany(r => new[] { r.Container, r.Address }.OfType<Resource>())
                .Append(resource);
        }

        return resource.Leafs().Append(resource);
    }

    private static Discovery DiscoveryOf(string? text) => text?.ToLowerInvariant() switch
    {
        "never" => Discovery.Never,
        "exclusive" => Discovery.Exclusive,
        _ => Discovery.Always,
    };
}
