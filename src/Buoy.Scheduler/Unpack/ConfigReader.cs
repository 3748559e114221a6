using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Unpack;

/// <summary>Reads elements of one CIB: resolves <c>id-ref</c>, and evaluates blocks of name-value pairs.</summary>
internal sealed class ConfigReader(XElement cib)
{
    private readonly XElement _missing = new("missing");
    private Dictionary<(string, string), XElement>? _byId;
    private Func<XElement, XElement>? _resolve;

    public XElement Cib { get; } = cib;

    /// <summary>Returns a section of <c>configuration</c>, or an empty element if it is missing.</summary>
    public XElement Section(string name) =>
        Cib.Element("configuration")?.Element(name) ?? _missing;

    /// <summary>Returns the constraints, but for those with a <c>lifetime</c> of which no rule holds now.</summary>
    public IEnumerable<XElement> Constraints(Cluster cluster) => Section("constraints").Elements()
        .Where(e => e.Element("lifetime") is not { } lifetime || Passes(lifetime, new RuleContext(cluster)));

    /// <summary>The element itself, or the one its <c>id-ref</c> names.</summary>
    public XElement Resolve(XElement element)
    {
        if (element.IdRef is not { } reference)
        {
            return element;
        }

        _byId ??= Index();
        return _byId.GetValueOrDefault((element.Name.LocalName, reference), element);
    }

    public IEnumerable<XElement> Children(XElement parent, string name)
    {
        if (parent.Element(name) is null)
        {
            return [];
        }

        return parent.Elements(name).Select(_resolve ??= Resolve);
    }

    /// <summary>
    /// Returns the blocks by descending score. Of two with one score, the later in the file comes first, as in
    /// Pacemaker. <paramref name="firstId"/> comes before all.
    /// </summary>
    public IEnumerable<XElement> Blocks(XElement parent, string name, string? firstId = null)
    {
        // There are many elements and hardly any has more than one block, so sort only when needed.
        XElement? only = null;
        foreach (XElement block in parent.Elements(name))
        {
            if (only is not null)
            {
                return Children(parent, name).Reverse()
                    .OrderByDescending(b => firstId is not null && b.Id == firstId)
                    .ThenByDescending(b => Score.Parse(b.Score) ?? 0);
            }

            only = block;
        }

        return only is null ? [] : [Resolve(only)];
    }

    /// <summary>
    /// Fills a table from those blocks of an element whose rules pass. The first value for a name wins.
    /// </summary>
    public void Fill(
        IDictionary<string, string> table, XElement parent, string blockName, RuleContext context,
        string? firstId = null)
    {
        // Most elements have no such block.
        if (parent.Element(blockName) is null)
        {
            return;
        }

        foreach (XElement block in Blocks(parent, blockName, firstId))
        {
            if (!Passes(block, context))
            {
                continue;
            }

            foreach (XElement pair in Pairs(block))
            {
                if (pair.NameAttribute is { Length: > 0 } name
                    && pair.ValueAttribute is { } value)
                {
                    table.TryAdd(name, value);
                }
            }
        }
    }

    /// <summary>Removes the entries whose value is <c>#default</c>, which means unset.</summary>
    public static void RemoveUnset(Dictionary<string, string> table)
    {
        foreach ((string name, string value) in table)
        {
            if (value == "#default")
            {
                table.Remove(name);
            }
        }
    }

    /// <summary>
    /// Returns a block's name-value pairs. The oldest schemas wrap them in an <c>attributes</c> element.
    /// </summary>
    private IEnumerable<XElement> Pairs(XElement block)
    {
        if (block.Element("attributes") is null)
        {
            return Children(block, "nvpair");
        }

        return Children(block, "nvpair").Concat(block.Elements("attributes").Elements("nvpair"));
    }

    public bool Passes(XElement block, RuleContext context)
    {
        bool any = false;
        foreach (XElement rule in Children(block, "rule"))
        {
            any = true;
            if (Rules.Evaluate(this, rule, context))
            {
                return true;
            }
        }

        return !any;
    }

    private Dictionary<(string, string), XElement> Index()
    {
        var index = new Dictionary<(string, string), XElement>();
        foreach (XElement e in Cib.Element("configuration")?.Descendants() ?? [])
        {
            if (e.Id is { } id)
            {
                index.TryAdd((e.Name.LocalName, id), e);
            }
        }

        return index;
    }
}
