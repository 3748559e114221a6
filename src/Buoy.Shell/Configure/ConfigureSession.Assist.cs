using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Shell.Configure;

/// <summary>The commands of <c>crm assist</c>, each of which combines several configuration changes.</summary>
public sealed partial class ConfigureSession
{
    /// <summary>
    /// Colocates resources where possible, without making them depend on each other. This uses a non-sequential set
    /// that is colocated with a Dummy resource.
    /// </summary>
    public bool WeakBond(IReadOnlyList<string> resources, TextWriter output)
    {
        if (!Exist(resources))
        {
            return false;
        }

        string place = UnusedId("place-constraint");
        string dummy = UnusedId("place-dummy");
        output.Write("Create weak bond / independent colocation\nThe following elements will be created:\n"
            + $"   * Colocation constraint, ID: {place}\n   * Dummy resource, ID: {dummy}\n");
        return Define(["primitive", dummy, "ocf:heartbeat:Dummy"])
            && Define(["colocation", place, "inf:", "(", .. resources, ")", dummy]);
    }

    /// <summary>
    /// Creates one template for primitives of the same agent, and moves their class, provider and type into it.
    /// </summary>
    public bool ShareTemplate(IReadOnlyList<string> resources)
    {
        if (!Exist(resources))
        {
            return false;
        }

        List<XElement> primitives = [.. resources.Select(r => Resource(r)!)];
        if (primitives.Find(p => p.Name != "primitive" || p.Attribute("template") is not null
            || Agent(p) != Agent(primitives[0])) is { } other)
        {
            _messages.Error($"configure.assist.template: {IdOf(other)} is no primitive of {Agent(primitives[0])}, "
                + "or has a template already");
            return false;
        }

        string id = UnusedId("template-" + primitives[0].TypeAttribute!.ToLowerInvariant());
        SectionOf("resources").Add(new XElement("template", new XAttribute("id", id), primitives[0].Attribute("class"),
            primitives[0].Attribute("provider"), primitives[0].Attribute("type")));
        foreach (XElement p in primitives)
        {
            foreach (string name in (string[])["class", "provider", "type"])
            {
                p.SetAttributeValue(name, null);
            }

            p.SetAttributeValue("template", id);
        }

        _messages.Info($"configure.assist.template: Template created: {id}");
        return true;
    }

    private bool Exist(IReadOnlyList<string> resources)
    {
        List<string> missing = [.. resources.Where(r => Resource(r) is null)];
        missing.ForEach(m => _messages.Error($"object {m} does not exist"));
        return missing.Count == 0;
    }

    private string UnusedId(string wish)
    {
        int n = 1;
        while (Find($"{wish}-{n}") is not null)
        {
            n++;
        }

        return $"{wish}-{n}";
    }
}
