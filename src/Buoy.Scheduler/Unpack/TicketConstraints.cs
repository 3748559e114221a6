using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Actions;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Unpack;

/// <summary>Ticket constraints (scheduler.md, "Tickets").</summary>
internal sealed class TicketConstraints(Cluster cluster, Fencing fencing)
{
    private enum TicketLossPolicy
    {
        Stop,
        Demote,
        Fence,
        Freeze,
    }

    public void Read(XElement e)
    {
        string name = (string?)e.Attribute("ticket") ?? "";
        if (!cluster.Tickets.TryGetValue(name, out Ticket? ticket))
        {
            ticket = new Ticket(name);
            cluster.Tickets[name] = ticket;
        }

        string? policy = ((string?)e.Attribute("loss-policy"))?.ToLowerInvariant();
        if (e.Elements("resource_set").Any())
        {
            foreach (XElement set in e.Elements("resource_set"))
            {
                foreach (XElement member in set.Elements("resource_ref"))
                {
                    Apply(ticket, member.Id, set.Role, policy);
                }
            }

            return;
        }

        Apply(ticket, e.ResourceRef, (string?)e.Attribute("rsc-role"), policy);
    }

    private void Apply(Ticket ticket, string? id, string? roleText, string? policy)
    {
        if (id is null)
        {
            return;
        }

        ResourceRole role = Roles.Parse(roleText) ?? ResourceRole.Unknown;
        TicketLossPolicy loss = policy switch
        {
            "demote" => TicketLossPolicy.Demote,
            "fence" when cluster.FencingOn => TicketLossPolicy.Fence,
            "freeze" => TicketLossPolicy.Freeze,
            null when role == ResourceRole.Promoted => TicketLossPolicy.Demote,
            _ => TicketLossPolicy.Stop,
        };
        foreach (Resource resource in ResourcesNamed(id))
        {
            if (role == ResourceRole.Promoted)
            {
                resource.PromotionTickets.Add(ticket);
            }

            foreach (Resource part in Parts(resource))
            {
                ApplyTo(ticket, part, role, loss);
            }
        }
    }

    /// <summary>Returns the resource with this id, or the resources of the tag or template with this id.</summary>
    private IEnumerable<Resource> ResourcesNamed(string id)
    {
        if (cluster.FindForConstraint(id) is { } resource)
        {
            return [resource];
        }

        List<string> ids = cluster.Tags.GetValueOrDefault(id) ?? cluster.Templates.GetValueOrDefault(id) ?? [];
        return ids.Select(cluster.FindForConstraint).OfType<Resource>();
    }

    private static IEnumerable<Resource> Parts(Resource r) => r.Children.SelectMany(Parts).Prepend(r);

    private void ApplyTo(Ticket ticket, Resource resource, ResourceRole role, TicketLossPolicy loss)
    {
        if (!resource.IsLeaf)
        {
            return;
        }

        if (!ticket.Granted || ticket.Standby)
        {
            cluster.Notes?.Add(
                resource, null, -1, $"it needs the ticket {ticket.Id}, which this site does not have",
                $"crm site ticket grant {ticket.Id}");
        }

        bool active = resource.ActiveOn.Count > 0;
        if (!ticket.Granted && active)
        {
            ApplyLoss(resource, role, loss);
        }
        else if (!ticket.Granted || ticket.Standby)
        {
            if (role != ResourceRole.Promoted || loss == TicketLossPolicy.Stop)
            {
                BanEverywhere(resource);
            }
        }
    }

    private void ApplyLoss(Resource leaf, ResourceRole role, TicketLossPolicy loss)
    {
        bool roleFits = role is ResourceRole.Unknown or ResourceRole.Started || role == leaf.Role;
        switch (loss)
        {
            case TicketLossPolicy.Stop:
                BanEverywhere(leaf);
                break;
            case TicketLossPolicy.Demote when role != ResourceRole.Promoted:
                BanEverywhere(leaf);
                break;
            case TicketLossPolicy.Fence when roleFits:
                BanEverywhere(leaf);
                foreach (Node node in leaf.ActiveOn)
                {
                    fencing.FenceNode(node, "deadman ticket was lost");
                }

                break;
            case TicketLossPolicy.Freeze when roleFits:
                leaf.Managed = false;
                leaf.Blocked = true;
                break;
        }
    }

    private void BanEverywhere(Resource leaf)
    {
        foreach (Node node in cluster.Nodes)
        {
            leaf.Scores[node] = -Score.Infinity;
        }
    }
}
