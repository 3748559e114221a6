using System.Xml.Linq;

namespace Buoy.Cib;

/// <summary>One value of a resource's parameter.</summary>
/// <param name="HasRule">Its set applies only where a rule holds.</param>
public readonly record struct ResourceParameter(string Value, bool HasRule);

/// <summary>
/// The primitives of a CIB, with templates, references and inherited parameters resolved. It is for code that must know
/// what is configured without running the scheduler. It evaluates no rules, and does not follow later changes.
/// </summary>
public sealed class CibResources
{
    private readonly Dictionary<string, CibPrimitive> _byId = [];

    public CibResources(XElement cib)
    {
        Section = cib.Element("configuration")?.Element("resources") ?? new XElement("resources");
        var templates = Section.Elements("template").ToLookup(static t => t.Id);
        Primitives = [.. Section.Descendants("primitive")
            .Select(p => new CibPrimitive(p, templates[p.TemplateRef].FirstOrDefault()))];
        foreach (var primitive in Primitives)
        {
            _byId.TryAdd(primitive.Id, primitive);
        }
    }

    /// <summary>The element <c>resources</c>; an empty one if the CIB has none.</summary>
    public XElement Section { get; }

    /// <summary>All primitives in the order of the CIB, including those in groups, clones and bundles.</summary>
    public IReadOnlyList<CibPrimitive> Primitives { get; }

    /// <summary>Returns the primitive with this id, or null if there is none.</summary>
    public CibPrimitive? Find(string? id) => id is null ? null : _byId.GetValueOrDefault(id);
}

/// <summary>A primitive of <see cref="CibResources"/>.</summary>
public sealed class CibPrimitive
{
    private readonly XElement[] _withTemplate;

    internal CibPrimitive(XElement element, XElement? template)
    {
        Element = element;
        _withTemplate = template is null ? [element] : [template, element];
        var agent = element.Attribute("type") is null ? template ?? element : element;
        Id = element.Id ?? "";
        Class = agent.AgentClass ?? "";
        Provider = agent.AgentProvider ?? "";
        Type = agent.TypeAttribute ?? "";
    }

    public XElement Element { get; }

    public string Id { get; }

    public string Class { get; }

    public string Provider { get; }

    public string Type { get; }

    /// <summary>Its agent moves an IP address: the built-in one or a script.</summary>
    public bool IsFloatingIp => IsFloatingIpAgent(Type);

    /// <summary>The address of a floating IP, as written.</summary>
    public string? Address => Value("ip") ?? Value("ipv6addr");

    /// <summary>The one list of the agents that move an IP address.</summary>
    /// <param name="agent">Its type, with or without class and provider.</param>
    public static bool IsFloatingIpAgent(string agent) => agent.Split(':')[^1] is "IPaddr2" or "IPaddr" or "IPv6addr";

    /// <summary>Only this kind of floating IP has a lease, early takeover and connection protection.</summary>
    public bool IsBuiltInFloatingIp => IsHeartbeat("IPaddr2");

    /// <summary>It is a cloned floating IP with <c>announce=route</c>, which is active on all nodes.</summary>
    public bool IsSharedFloatingIp => IsBuiltInFloatingIp && Element.Ancestors("clone").Any()
        && "route".Equals(Value("announce"), StringComparison.OrdinalIgnoreCase);

    /// <summary>Its agent tells a cloud provider where an address is.</summary>
    public bool IsCloudAgent => Class == "ocf" && Type is "awsvip" or "awseip" or "aws-vpc-move-ip" or "azure-lb"
        or "gcp-ilb" or "gcp-vpc-move-ip" or "gcp-vpc-move-route" or "gcp-vpc-move-vip" or "aliyun-vpc-move-ip";

    /// <summary>It uses the built-in haproxy agent, whether that runs Buoy's balancer or HAProxy.</summary>
    public bool IsBalancer => IsHeartbeat("haproxy");

    /// <summary>Its agent keeps the result of a health check in the node attribute that has its id.</summary>
    public bool IsCheck => this is { Class: "ocf", Provider: "buoy", Type: "Check" };

    /// <summary>It is the balancer as a system service.</summary>
    public bool IsBalancerService => Class is "systemd" or "service" or "lsb"
        && Type is "haproxy" or "haproxy.service" or "buoy-balancer" or "buoy-balancer.service";

    /// <summary>Every address that a floating IP may have, as written. Empty for other resources.</summary>
    public IEnumerable<string> Addresses
    {
        get
        {
            if (!IsFloatingIp)
            {
                return [];
            }

            return Values("ip").Concat(Values("ipv6addr")).Select(static p => p.Value);
        }
    }

    /// <summary>The intervals of its monitor operations, as written.</summary>
    public IEnumerable<string> MonitorIntervals =>
        from op in Enumerable.Reverse(_withTemplate).Elements("operations").Select(static e => e.Resolved)
            .Elements("op")
        where op.NameAttribute == "monitor"
        select op.Interval ?? "0";

    /// <summary>Its target-role is Stopped in every set that has one, and none of those sets has a rule.</summary>
    public bool IsDisabled => Pairs("meta_attributes")["target-role"].ToList() is [_, ..] roles
        && roles.TrueForAll(static r => !r.HasRule && r.Value.Equals("Stopped", StringComparison.OrdinalIgnoreCase));

    /// <summary>The <see cref="Values"/> of each name.</summary>
    public ILookup<string, ResourceParameter> Parameters => field ??= Pairs("instance_attributes");

    /// <summary>Returns whether the primitive, its group or its clone has this id.</summary>
    public bool IsWithin(string? id) =>
        id is not null && Element.AncestorsAndSelf().Any(e => e.Id == id);

    /// <summary>Returns the first of <see cref="Values"/>, or null if the parameter is not set.</summary>
    public string? Value(string name) => Values(name).Select(static p => p.Value).FirstOrDefault();

    /// <summary>
    /// Returns a parameter's non-empty values: the primitive's and its template's by the scores of their sets, then
    /// its group's and its clone's.
    /// </summary>
    public IEnumerable<ResourceParameter> Values(string name) => Parameters[name];

    /// <summary>Returns a meta attribute, which is inherited like a parameter, or null if it is not set.</summary>
    public string? Meta(string name) => Pairs("meta_attributes")[name].Select(static p => p.Value).FirstOrDefault();

    /// <summary>A template's sets rank with the primitive's own. Those of a parent come after all of them.</summary>
    private ILookup<string, ResourceParameter> Pairs(string kind) => (
        from sets in Element.Ancestors().Select(parent => parent.Elements(kind)).Prepend(_withTemplate.Elements(kind))
        from pair in sets.Pairs()
        let value = (pair.Value ?? "").Trim()
        where value.Length > 0
        select (pair.Name, Value: new ResourceParameter(value, pair.Set.Element("rule") is not null)))
        .ToLookup(static p => p.Name, static p => p.Value);

    private bool IsHeartbeat(string type) => Type == type && Class == "ocf" && Provider == "heartbeat";
}
