using System.Xml.Linq;
using Buoy.Shell.Configure;

namespace Buoy.Features.Check;

/// <summary>
/// Warns of parameters that a built-in agent does not know. <c>crm resource param</c> and the other tools store any
/// name.
/// </summary>
internal static class UnknownParameters
{
    public static IEnumerable<ConfigWarning> Of(CheckedFiles files) =>
        from resource in files.Resources?.Primitives ?? []
        from name in OwnNames(resource)
        let advice = BuiltInWarnings.AdviceIfUnknown(resource, name)
        where advice is not null
        select new ConfigWarning(resource.Id, $"parameter \"{name}\" is not known, and has no effect", advice);

    /// <summary>
    /// Leaves out the parameters inherited from a group, because they may be meant for another member.
    /// </summary>
    private static IEnumerable<string> OwnNames(Cib.CibPrimitive resource) => resource.Element
        .Elements("instance_attributes").Elements("nvpair").Attributes("name").Select(static a => a.Value).Distinct();
}
