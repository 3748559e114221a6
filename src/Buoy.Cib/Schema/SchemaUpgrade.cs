using System.Xml.Linq;

namespace Buoy.Cib.Schema;

/// <summary>Rewrites the syntax of older schemas into that of the newest (cibadmin --upgrade).</summary>
internal static class SchemaUpgrade
{
    /// <summary>
    /// Cluster options that have become resource or operation defaults, each with its new section, set and name.
    /// </summary>
    private static readonly Dictionary<string, (string Section, string Set, string Name)> Moved = new()
    {
        ["default-action-timeout"] = ("op_defaults", "_2TO3_-op-defaults", "timeout"),
        ["default-resource-stickiness"] = ("rsc_defaults", "_2TO3_-rsc-defaults", "resource-stickiness"),
        ["default-resource-failure-stickiness"] = ("rsc_defaults", "_2TO3_-rsc-defaults", "migration-threshold"),
        ["default-migration-threshold"] = ("rsc_defaults", "_2TO3_-rsc-defaults", "migration-threshold"),
        ["is-managed-default"] = ("rsc_defaults", "_2TO3_-rsc-defaults", "is-managed"),
    };

    private static readonly HashSet<string> Gone =
        ["expected-quorum-votes", "notification-agent", "notification-recipient"];

    /// <summary>Options that were once written with '_'.</summary>
    private static readonly HashSet<string> Underscored =
    [
        "no_quorum_policy", "remove_after_stop", "startup_fencing", "stonith_action", "stonith_enabled",
        "stop_orphan_resources", "symmetric_cluster",
    ];

    /// <summary>
    /// Returns the error message for a cluster option that no schema since 3.0 accepts, or null if the name is allowed.
    /// </summary>
    public static string? Fault(string option)
    {
        string name = option.Replace('_', '-');
        if (Moved.TryGetValue(name, out var to))
        {
            return $"option {option} is {to.Name} in {to.Section} now";
        }

        if (Underscored.Contains(option))
        {
            return $"option {option} is written {name}";
        }

        if (option == "transition_idle_timeout")
        {
            return $"option {option} is cluster-delay now";
        }

        if (option == "expected-quorum-votes")
        {
            return $"option {option} is gone: the votes are counted";
        }

        return null;
    }

    public static void Renew(XElement cib)
    {
        if (cib.Element("configuration") is not { } configuration)
        {
            return;
        }

        Options(configuration);
        UpgradeAcls(configuration.Element("acls"));
        foreach (XElement node in configuration.Elements("nodes").Elements("node")
            .Where(n => n.TypeAttribute == "normal"))
        {
            node.SetAttributeValue("type", "member");
        }

        configuration.Descendants("op").Attributes("requires").Remove();
    }

    private static void Options(XElement configuration)
    {
        foreach (XElement pair in configuration.Elements("crm_config").Descendants("nvpair").ToList())
        {
            string name = (pair.NameAttribute ?? "").Replace('_', '-');
            if (name == "transition-idle-timeout")
            {
                name = "cluster-delay";
            }

            if (Gone.Contains(name))
            {
                pair.Remove();
            }
            else if (Moved.TryGetValue(name, out var to))
            {
                pair.Remove();
                pair.SetAttributeValue("name", to.Name);
                Set(configuration, to.Section, to.Set).Add(pair);
            }
            else
            {
                pair.SetAttributeValue("name", name);
            }
        }
    }

    private static XElement Set(XElement configuration, string section, string id)
    {
        XElement parent = Child(configuration, section);
        XElement? set = parent.Elements("meta_attributes").FirstOrDefault(s => s.Id == id);
        if (set is null)
        {
            set = new XElement("meta_attributes", new XAttribute("id", id));
            parent.Add(set);
        }

        return set;
    }

    private static XElement Child(XElement parent, string name)
    {
        if (parent.Element(name) is not { } child)
        {
            child = new XElement(name);
            parent.Add(child);
        }

        return child;
    }

    /// <summary>
    /// Converts the ACLs from before schema 2.0: roles with read, write and deny elements, and the users that refer to
    /// them.
    /// </summary>
    private static void UpgradeAcls(XElement? acls)
    {
        foreach (XElement right in (acls?.Descendants() ?? [])
            .Where(e => e.Name.LocalName is "read" or "write" or "deny").ToList())
        {
            var permission = new XElement("acl_permission", right.Attribute("id"),
                new XAttribute("kind", right.Name.LocalName));
            foreach ((string old, string now) in (ReadOnlySpan<(string, string)>)
                [("xpath", "xpath"), ("ref", "reference"), ("tag", "object-type"), ("attribute", "attribute")])
            {
                permission.SetAttributeValue(now, (string?)right.Attribute(old));
            }

            right.ReplaceWith(permission);
        }

        foreach (XElement user in (acls?.Elements("acl_user") ?? []).ToList())
        {
            user.ReplaceWith(new XElement("acl_target", user.Attribute("id"),
                user.Elements("role_ref").Select(r => new XElement("role", r.Attribute("id")))));
        }
    }
}
