using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Placement;

/// <summary>
/// Collects the colocations that apply to a resource, both its own and those inherited from related resources
/// (scheduler.md, "Colocation").
/// </summary>
internal static class ColocationLists
{
    /// <summary>Inserts a colocation into the sorted list, in front of any that compare equal.</summary>
    public static void Insert(List<Colocation> list, Colocation c, bool byPrimary)
    {
        int at = 0;
        while (at < list.Count && Compare(c, list[at], byPrimary) > 0)
        {
            at++;
        }

        list.Insert(at, c);
    }

    /// <summary>Returns the colocations in which the resource is the dependent (Pacemaker's "this with").</summary>
    public static List<Colocation> With(Resource resource) => Collect(resource, byPrimary: true);

    /// <summary>Returns the colocations in which the resource is the primary (Pacemaker's "with this").</summary>
    public static List<Colocation> WithThis(Resource resource) => Collect(resource, byPrimary: false);

    private static List<Colocation> Collect(Resource resource, bool byPrimary)
    {
        var list = new List<Colocation>();
        if (resource.Parent is { Kind: ResourceKind.Group } group)
        {
            CollectMember(list, resource, group, byPrimary);
        }
        else
        {
            AddAll(list, Own(resource, byPrimary), byPrimary);
            if (resource.Kind == ResourceKind.Group)
            {
                AddOtherMembers(list, resource, byPrimary);
            }

            foreach (Resource p in Ancestors(resource))
            {
                // Containers have no roles. A colocation between two bundles that names a role for the dependent
                // applies only to the instances inside the containers.
                bool container = byPrimary && p.Bundle is not null && resource.IsLeaf && !resource.IsInClone;
                AddAll(list, Own(p, byPrimary)
                    .Where(c => !container || c.DependentRole == ResourceRole.Unknown || c.Primary.Bundle is null),
                    byPrimary);
            }
        }

        return list;
    }

    /// <summary>
    /// Returns the ancestors whose constraints also apply to the resource. A bundle's constraints apply to its
    /// containers, and to the instances inside them only while roles are being decided.
    /// </summary>
    private static IEnumerable<Resource> Ancestors(Resource resource)
    {
        for (Resource? p = resource.Parent; p is not null; p = p.Parent)
        {
            if (p.Bundle is { } bundle && !bundle.Replicas.Exists(r => r.Container == resource)
                && !(bundle.Inner is { Clone.Promotable: true, IsDecidingRoles: true } inner
                    && resource.HasAncestor(inner)))
            {
                yield break;
            }

            yield return p;
        }
    }

    private static void CollectMember(List<Colocation> list, Resource member, Resource group, bool byPrimary)
    {
        AddAll(list, Own(member, byPrimary), byPrimary);
        bool representative = member == (byPrimary ? group.Children[0] : group.Children[^1]);
        if (representative)
        {
            for (Resource? p = group; p is not null; p = p.Parent)
            {
                AddAll(list, Own(p, byPrimary), byPrimary);
            }

            if (byPrimary && group.Collocated)
            {
                foreach (Resource other in group.Children.Where(o => o != member))
                {
                    AddAll(list, Own(other, byPrimary).Where(c => c.Primary.Parent != group), byPrimary);
                }
            }
        }
        else if (byPrimary)
        {
            // An unmanaged member breaks the chain of colocations from the first member, so the members after it get
            // the group's mandatory colocations directly.
            foreach (Resource before in group.Children.TakeWhile(o => o != member))
            {
                if (!before.Managed)
                {
                    AddAll(list, group.With.Where(c => c.Score >= Score.Infinity), byPrimary);

                    break;
                }
            }
        }
    }

    private static void AddOtherMembers(List<Colocation> list, Resource group, bool byPrimary)
    {
        if (!byPrimary || !group.Collocated)
        {
            return;
        }

        foreach (Resource member in group.Children)
        {
            AddAll(list, Own(member, byPrimary).Where(c => c.Primary.Parent != group), byPrimary);
        }
    }

    private static List<Colocation> Own(Resource resource, bool byPrimary) =>
        byPrimary ? resource.With : resource.WithThis;

    private static void AddAll(List<Colocation> list, IEnumerable<Colocation> more, bool byPrimary)
    {
        foreach (Colocation c in more)
        {
            Insert(list, c, byPrimary);
        }
    }

    private static int Compare(Colocation a, Colocation b, bool byPrimary)
    {
        Resource x = byPrimary ? a.Primary : a.Dependent;
        Resource y = byPrimary ? b.Primary : b.Dependent;
        if (x.Priority != y.Priority)
        {
            return y.Priority.CompareTo(x.Priority);
        }

        if (x.Kind != y.Kind)
        {
            return y.Kind.CompareTo(x.Kind);
        }

        if (x.Kind == ResourceKind.Clone && x.Clone!.Promotable != y.Clone!.Promotable)
        {
            return x.Clone.Promotable ? -1 : 1;
        }

        return string.CompareOrdinal(x.Id, y.Id);
    }
}
