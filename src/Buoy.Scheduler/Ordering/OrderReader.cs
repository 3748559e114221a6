using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Actions;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Ordering;

/// <summary>Ordering constraints of the configuration (scheduler.md, "Order constraints").</summary>
internal sealed class OrderReader(Cluster cluster, ConfigReader reader, ActionFactory actions, OrderingTable orders)
{
    private enum Kind
    {
        Optional,
        Mandatory,
        Serialize,
    }

    public void Read(XElement e)
    {
        string id = e.Id ?? "";
        Kind kind = ReadKind(e);
        bool symmetrical = kind != Kind.Serialize && (CibBoolean.Parse((string?)e.Attribute("symmetrical")) ?? true);
        XElement[] sets = [.. reader.Children(e, "resource_set")];
        if (sets.Length > 0)
        {
            ReadSets(id, e, kind, symmetrical, sets);
            return;
        }

        string firstAction = Normal((string?)e.Attribute("first-action") ?? "start");
        string thenAction = Normal((string?)e.Attribute("then-action") ?? firstAction);
        Resource[] firsts = Named((string?)e.Attribute("first"), id);
        Resource[] thens = Named((string?)e.Attribute("then"), id);
        if (kind == Kind.Serialize && firsts.Length + thens.Length > 2)
        {
            // Tags and templates stand for sets, whose members are serialized among themselves too.
            Inside(new OrderSet("", firsts, firstAction, false, false, true, kind, false));
            Inside(new OrderSet("", thens, thenAction, false, false, true, kind, false));
        }

        foreach (Resource first in firsts)
        {
            foreach (Resource then in thens)
            {
                Order(id, first, firstAction, then, thenAction, kind, symmetrical, (string?)e.Attribute("require-all"));
            }
        }
    }

    private void Order(
        string id, Resource first, string firstAction, Resource then, string thenAction, Kind kind, bool symmetrical,
        string? requireAll)
    {
        if (first == then)
        {
            return;
        }

        OrderKinds kinds = Forward(kind, firstAction, symmetrical);
        int minimum = MinimumInstances(first, requireAll);
        if (minimum > 0 && first.Kind == ResourceKind.Clone)
        {
            OrderMinimum(id, first, firstAction, then, thenAction, kinds, minimum);
        }
        else
        {
            orders.Add(first, firstAction, then, thenAction, kinds);
        }

        if (symmetrical && Inverse(firstAction) is { } firstDown && Inverse(thenAction) is { } thenDown)
        {
            orders.Add(then, thenDown, first, firstDown, Backward(kind));
        }
    }

    /// <summary>Returns how many instances of a clone must be runnable for an ordering, or 0 if none is set.</summary>
    private static int MinimumInstances(Resource first, string? requireAll)
    {
        if (first.Kind != ResourceKind.Clone)
        {
            return 0;
        }

        if (first.Clone?.Min > 0)
        {
            return first.Clone.Min;
        }

        return CibBoolean.Parse(requireAll) == false ? 1 : 0;
    }

    private void OrderMinimum(
        string id, Resource clone, string firstAction, Resource then, string thenAction, OrderKinds kinds, int minimum)
    {
        string task = $"clone-one-or-more:{id}";
        PlannedAction gate = Gate(task, minimum);
        foreach (Resource instance in clone.Children)
        {
            orders.Add(
                OrderSide.Of(instance, firstAction), OrderSide.Of(gate), OrderKinds.Minimum | OrderKinds.ShowThen);
        }

        orders.Add(OrderSide.Of(gate), OrderSide.Of(then, thenAction), kinds | OrderKinds.Gate);
    }

    private PlannedAction Gate(string task, int minimum)
    {
        PlannedAction gate = actions.Single(task, task, null, optional: true);
        gate.Pseudo = true;
        gate.RequiredBefore = minimum;
        return gate;
    }

    private sealed record OrderSet(
        string Id, Resource[] Members, string Action, bool SequentialInside, bool SequentialOutside, bool RequireAll,
        Kind Kind, bool Symmetrical);

    private void ReadSets(string id, XElement constraint, Kind kind, bool symmetrical, XElement[] elements)
    {
        OrderSet? previous = null;
        foreach (XElement e in elements)
        {
            bool? sequential = CibBoolean.Parse((string?)e.Attribute("sequential"));
            Kind inner = e.Attribute("kind") is null && e.Attribute("score") is null ? kind : ReadKind(e);
            Resource[] members = [.. e.Elements("resource_ref").SelectMany(r => Named(r.Id, id))];
            string action = Normal((string?)e.Attribute("action") ?? "start");
            bool requireAll = CibBoolean.Parse((string?)e.Attribute("require-all")) ?? true;
            bool isSymmetrical =
                CibBoolean.Parse((string?)e.Attribute("symmetrical")) ?? (inner != Kind.Serialize && symmetrical);
            var set = new OrderSet(
                e.Id ?? "", members, action, sequential ?? true, sequential ?? false, requireAll, inner, isSymmetrical);
            Inside(set);
            if (previous is not null)
            {
                Between(id, previous, set, kind, symmetrical);
            }

            previous = set;
        }
    }

    private void Inside(OrderSet set)
    {
        if (!set.SequentialInside && set.Kind != Kind.Serialize)
        {
            return;
        }

        for (int i = 1; i < set.Members.Length; i++)
        {
            for (int j = set.Kind == Kind.Serialize ? 0 : i - 1; j < i; j++)
            {
                orders.Add(
                    set.Members[j], set.Action, set.Members[i], set.Action,
                    Forward(set.Kind, set.Action, set.Symmetrical));
            }
        }

        if (set.Symmetrical && Inverse(set.Action) is { } down)
        {
            for (int i = 1; i < set.Members.Length; i++)
            {
                orders.Add(set.Members[i], down, set.Members[i - 1], down, Backward(set.Kind));
            }
        }
    }

    private void Between(string id, OrderSet a, OrderSet b, Kind kind, bool symmetrical)
    {
        if (a.Members.Length == 0 || b.Members.Length == 0)
        {
            return;
        }

        Resource[] firsts = a.SequentialOutside ? [a.Members[^1]] : a.Members;
        Resource[] thens = b.SequentialOutside ? [b.Members[0]] : b.Members;
        OrderKinds forward = Forward(kind, a.Action, symmetrical);
        if (!a.RequireAll && a.Action is not ("stop" or "demote"))
        {
            PlannedAction gate = Gate($"one-or-more:{a.Id}", 1);
            foreach (Resource first in a.Members)
            {
                orders.Add(OrderSide.Of(first, a.Action), OrderSide.Of(gate), OrderKinds.Minimum | OrderKinds.ShowThen);
            }

            foreach (Resource then in b.Members)
            {
                orders.Add(OrderSide.Of(gate), OrderSide.Of(then, b.Action), forward | OrderKinds.Gate);
            }
        }
        else
        {
            Cross(firsts, a.Action, thens, b.Action, forward);
        }

        if (symmetrical && Inverse(a.Action) is { } firstDown && Inverse(b.Action) is { } thenDown)
        {
            Cross(thens, thenDown, firsts, firstDown, Backward(kind));
        }
    }

    private void Cross(Resource[] firsts, string firstAction, Resource[] thens, string thenAction, OrderKinds kinds)
    {
        foreach (Resource first in firsts)
        {
            foreach (Resource then in thens)
            {
                orders.Add(first, firstAction, then, thenAction, kinds);
            }
        }
    }

    private Resource[] Named(string? id, string constraint)
    {
        if (id is not null && cluster.FindForConstraint(id) is { } resource)
        {
            return [resource];
        }

        if (id is not null
            && (cluster.Tags.TryGetValue(id, out List<string>? ids) || cluster.Templates.TryGetValue(id, out ids)))
        {
            return [.. ids.Select(cluster.FindForConstraint).OfType<Resource>()];
        }

        cluster.Problems.Add($"error: Ignoring constraint '{constraint}' because '{id}' does not exist");
        return [];
    }

    private static Kind ReadKind(XElement e) => ((string?)e.Attribute("kind"))?.ToLowerInvariant() switch
    {
        "optional" => Kind.Optional,
        "serialize" => Kind.Serialize,
        "mandatory" => Kind.Mandatory,
        _ => e.Score is { } score && Score.Parse(score) == 0 ? Kind.Optional : Kind.Mandatory,
    };

    private static OrderKinds Forward(Kind kind, string firstAction, bool symmetrical) => kind switch
    {
        Kind.Optional => OrderKinds.Sequence,
        Kind.Serialize => OrderKinds.Serial,
        _ when !symmetrical => OrderKinds.Sequence | OrderKinds.Asymmetric,
        _ when firstAction is "start" or "running" or "promote" or "promoted" =>
            OrderKinds.Sequence | OrderKinds.NeedThen | OrderKinds.Gate,
        _ => OrderKinds.Sequence | OrderKinds.NeedThen,
    };

    private static OrderKinds Backward(Kind kind)
    {
        if (kind == Kind.Mandatory)
        {
            return OrderKinds.Sequence | OrderKinds.NeedFirst;
        }

        return OrderKinds.Sequence;
    }

    private static string Normal(string action) => action.ToLowerInvariant();

    private static string? Inverse(string action) => action switch
    {
        "start" => "stop",
        "stop" => "start",
        "promote" => "demote",
        "demote" => "promote",
        _ => null,
    };
}
