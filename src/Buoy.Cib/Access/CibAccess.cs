using System.Xml.Linq;

namespace Buoy.Cib.Access;

/// <summary>
/// Decides what a user may read and change in a CIB (Pacemaker Explained, "Access Control Lists"). ACLs apply while
/// <c>enable-acl</c> is true, to everybody but root and hacluster. A permission covers an element and its descendants,
/// unless a nearer one overrides it. On the same element, deny beats write, and write beats read. This class does no
/// I/O: the caller supplies the user.
/// </summary>
public sealed class CibAccess
{
    private readonly List<XElement> _permissions;

    private CibAccess(List<XElement> permissions) => _permissions = permissions;

    private enum AclPermission
    {
        Deny,
        Read,
        Write,
    }

    public bool HasRole { get; private init; }

    /// <summary>Returns the ACLs that apply to a user, or null if the user is unrestricted.</summary>
    /// <param name="groups">The system groups that the user belongs to.</param>
    public static CibAccess? Of(XElement cib, string user, IReadOnlyCollection<string>? groups = null)
    {
        CibDocument document = CibDocument.Over(cib);
        if (user is "root" or "hacluster" or "" || !CibBoolean.IsTrue(document.Property("enable-acl")))
        {
            return null;
        }

        List<XElement> acls = [.. document.Section("acls")?.Elements() ?? []];
        HashSet<string> roles = [.. acls.Where(a => IsUser(a) || IsGroupOfUser(a))
            .Elements("role").Select(r => r.Id ?? "")];
        return new CibAccess([.. acls.Where(a => a.Name == "acl_role"
            && roles.Contains(a.Id ?? ""))
            .Elements("acl_permission")]) { HasRole = roles.Count > 0 };

        bool IsUser(XElement a) => a.Name == "acl_target" && Named(a) == user;

        bool IsGroupOfUser(XElement a) => a.Name == "acl_group" && groups is not null && groups.Contains(Named(a));

        static string Named(XElement a) => a.NameAttribute ?? a.Id ?? "";
    }

    /// <summary>
    /// Returns a copy with only what the user may read, or null if that is nothing. A denied ancestor of a readable
    /// element keeps only its id.
    /// </summary>
    public XElement? Readable(XElement cib)
    {
        var copy = new XElement(cib);
        Dictionary<XElement, AclPermission> marks = Marks(copy);
        return Keep(copy, AclPermission.Deny) ? copy : null;

        bool Keep(XElement e, AclPermission inherited)
        {
            AclPermission right = marks.GetValueOrDefault(e, inherited);
            bool below = false;
            foreach (XElement child in e.Elements().ToList())
            {
                if (Keep(child, right))
                {
                    below = true;
                }
                else
                {
                    child.Remove();
                }
            }

            if (right == AclPermission.Deny)
            {
                e.Attributes().Where(a => a.Name != "id").Remove();
            }

            return right != AclPermission.Deny || below;
        }
    }

    /// <summary>
    /// Returns a message about the first part of a change that the user may not make, or null if all of it is allowed.
    /// </summary>
    public string? Refusal(XElement before, XElement after)
    {
        Dictionary<XElement, AclPermission> old = Marks(before), now = Marks(after);
        return Compare(before, after, AclPermission.Deny, AclPermission.Deny);

        string? Compare(XElement was, XElement gets, AclPermission above, AclPermission aboveNow)
        {
            AclPermission right = old.GetValueOrDefault(was, above), rightNow = now.GetValueOrDefault(gets, aboveNow);
            bool same = was.Attributes().Select(a => (a.Name, a.Value)).ToHashSet()
                .SetEquals(gets.Attributes().Select(a => (a.Name, a.Value)));
            if (!same && gets.Name != "cib" && (right != AclPermission.Write || rightNow != AclPermission.Write))
            {
                return $"permission to change {Describe(was)} denied";
            }

            Dictionary<string, XElement> children = was.Elements().DistinctBy(Key).ToDictionary(Key);
            foreach (XElement child in gets.Elements())
            {
                string? refusal = null;
                if (children.Remove(Key(child), out XElement? there))
                {
                    refusal = Compare(there, child, right, rightNow);
                }
                else if (now.GetValueOrDefault(child, rightNow) != AclPermission.Write)
                {
                    refusal = $"permission to create {Describe(child)} denied";
                }

                if (refusal is not null)
                {
                    return refusal;
                }
            }

            XElement? gone = children.Values.FirstOrDefault(c => c.DescendantsAndSelf()
                .Any(d => Effective(d, old) != AclPermission.Write));
            return gone is null ? null : $"permission to delete {Describe(gone)} denied";
        }
    }

    private static AclPermission Effective(XElement e, Dictionary<XElement, AclPermission> marks)
    {
        for (XElement? x = e; x is not null; x = x.Parent)
        {
            if (marks.TryGetValue(x, out AclPermission right))
            {
                return right;
            }
        }

        return AclPermission.Deny;
    }

    private static string Key(XElement e) => $"{e.Name} {e.Id}";

    private static string Describe(XElement e) =>
        e.Attribute("id") is { } id ? $"{e.Name} {id.Value}" : e.Name.LocalName;

    /// <summary>Returns the elements that the permissions select, each with the permission that wins.</summary>
    private Dictionary<XElement, AclPermission> Marks(XElement cib)
    {
        var marks = new Dictionary<XElement, AclPermission>();
        CibDocument document = CibDocument.Over(cib);
        foreach (XElement p in _permissions)
        {
            AclPermission right = (string?)p.Attribute("kind") switch
            {
                "write" => AclPermission.Write, "read" => AclPermission.Read, _ => AclPermission.Deny,
            };
            foreach (XElement e in Matches(document, p))
            {
                bool wins = !marks.TryGetValue(e, out AclPermission there) || right == AclPermission.Deny
                    || (there != AclPermission.Deny && right > there);
                if (wins)
                {
                    marks[e] = right;
                }
            }
        }

        return marks;
    }

    private static IEnumerable<XElement> Matches(CibDocument cib, XElement permission)
    {
        if ((string?)permission.Attribute("xpath") is { } xpath)
        {
            return cib.Select(xpath);
        }

        if ((string?)permission.Attribute("reference") is { } id)
        {
            return cib.Root.DescendantsAndSelf().Where(e => e.Id == id);
        }

        string type = (string?)permission.Attribute("object-type") ?? "none";
        string? attribute = (string?)permission.Attribute("attribute");
        return cib.Root.DescendantsAndSelf(type).Where(e => attribute is null || e.Attribute(attribute) is not null);
    }
}
