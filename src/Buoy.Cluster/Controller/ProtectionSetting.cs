using System.Net;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Network.Local;

namespace Buoy.Cluster.Controller;

/// <summary>The values of IPaddr2's parameter <c>protection</c>.</summary>
public enum ProtectionMode
{
    /// <summary>Connections are lost when their node fails. Servers see the node's address.</summary>
    Off,

    /// <summary>As <see cref="Auto"/>, but only for Kubernetes API servers.</summary>
    Kubernetes,

    /// <summary>
    /// As <see cref="On"/>, but not for servers that are known to decide by their clients' addresses.
    /// </summary>
    Auto,

    /// <summary>Connections outlive their node. Servers see the floating IP.</summary>
    On,
}

/// <summary>The connection protection of one floating IP.</summary>
/// <param name="Resource">Its IPaddr2 resource.</param>
/// <param name="IsGiven">True if the configuration sets the mode, false if it is the default.</param>
/// <param name="Problem">Why the configured value is invalid. The mode is then off.</param>
public sealed record ProtectionSetting(
    string Resource, IPAddress Address, ProtectionMode Mode, bool IsGiven, string? Problem = null)
{
    /// <summary>The parameter's name.</summary>
    public const string Parameter = "protection";

    /// <summary>All nodes have the address.</summary>
    public bool IsShared { get; init; }

    /// <summary>The parameter <c>port_map</c>. It is kept as text, so that equal settings compare equal.</summary>
    public string? PortMaps { get; init; }

    /// <summary>It has guard=false, and so no rules in the kernel.</summary>
    public bool IsUnguarded { get; init; }

    /// <summary>The settings of all IPaddr2 resources.</summary>
    public static IReadOnlyList<ProtectionSetting> Of(XElement cib, ProtectionMode byDefault)
    {
        var found = new List<ProtectionSetting>();
        foreach (var primitive in new CibResources(cib).Primitives.Where(static p => p.IsBuiltInFloatingIp))
        {
            string id = primitive.Id;
            string? text = primitive.Value(Parameter);
            var mode = text is null ? byDefault : Parse(text);
            string? problem = null;
            if (mode is null)
            {
                problem = $"{id}: parameter {Parameter}=\"{text}\": expected auto, on or off, or kubernetes";
            }
            else if (primitive.Values(Parameter).Any(static p => p.HasRule))
            {
                problem = $"{id}: parameter {Parameter} depends on a rule: expected one value for the whole cluster";
            }

            var effectiveMode = problem is null ? mode!.Value : ProtectionMode.Off;
            found.AddRange(primitive.Values("ip")
                .Select(static p => IPAddress.TryParse(p.Value, out var ip) ? ip : null)
                .OfType<IPAddress>().Distinct()
                .Select(ip => new ProtectionSetting(id, ip, effectiveMode, text is not null, problem)
                {
                    IsShared = primitive.IsSharedFloatingIp,
                    IsUnguarded = CibBoolean.OfParameter(primitive.Value("guard")) == false,
                    PortMaps = primitive.Value(PortMap.Parameter),
                }));
        }

        return found;
    }

    /// <summary>Returns null if no mode has this name.</summary>
    public static ProtectionMode? Parse(string text) => text.ToLowerInvariant() switch
    {
        "kubernetes" => ProtectionMode.Kubernetes,
        "auto" => ProtectionMode.Auto,
        "on" => ProtectionMode.On,
        "off" => ProtectionMode.Off,
        _ => null,
    };
}
