using System.Globalization;
using Buoy.Catalog;
using Buoy.Cib;

namespace Buoy.Agents;

/// <summary>
/// Reads the parameters of a built-in agent as it declares them; the first wrong one is kept as <see cref="Failure"/>.
/// Parameters with no value count as not given.
/// </summary>
internal sealed class ParameterReader(AgentDeclaration agent, IReadOnlyDictionary<string, string> attributes)
{
    public List<ParameterProblem> Problems { get; } = [];

    /// <summary>The first error, or null if there is none.</summary>
    public Outcome? Failure
    {
        get
        {
            if (Problems is not [var first, ..])
            {
                return null;
            }

            return new Outcome(Ocf.NotConfigured, first.Text);
        }
    }

    /// <summary>Whether the cluster has passed this meta attribute.</summary>
    public bool HasMeta(string name) => attributes.ContainsKey($"CRM_meta_{name}");

    /// <summary>Returns the configured value, or null if there is none.</summary>
    public string? Given(string name)
    {
        if (attributes.TryGetValue(agent[name].Name, out string? value) && value.Trim().Length > 0)
        {
            return value.Trim();
        }

        return null;
    }

    /// <summary>Returns the configured value or else the default, or null if there is neither.</summary>
    public string? Text(string name) => Given(name) ?? agent[name].Default;

    public bool Flag(string name)
    {
        if (CibBoolean.OfParameter(Text(name)!) is { } value)
        {
            return value;
        }

        Wrong(name, Text(name)!, "true or false");
        return false;
    }

    public int Number(string name, int low, int high)
    {
        var style = low < 0 ? NumberStyles.AllowLeadingSign : NumberStyles.None;
        if (int.TryParse(Text(name), style, CultureInfo.InvariantCulture, out int value) && value >= low
            && value <= high)
        {
            return value;
        }

        Wrong(name, Text(name)!, $"a number from {low} to {high}");
        return 0;
    }

    /// <summary>Returns a time in milliseconds. A bare number is read as seconds.</summary>
    public long Time(string name, long longest, string expected)
    {
        if (Interval.Parse(Text(name)!, 1000) is { } ms && ms <= longest)
        {
            return ms;
        }

        bool lacksUnit = Text(name)!.All(char.IsAsciiDigit);
        Wrong(name, Text(name)!, lacksUnit ? $"{expected} (a number without a unit is seconds)" : expected);
        return 0;
    }

    public void Wrong(string name, string value, string expected) =>
        Problems.Add(new(name, $"parameter {name}=\"{value}\": expected {expected}"));

    /// <summary>Records a value that is invalid only in combination with another parameter.</summary>
    public void Conflict(string name, string value, string expected) =>
        Problems.Add(new(name, $"parameter {name}=\"{value}\": expected {expected}", IsCombination: true));

    public void Missing(string name, string expected) =>
        Problems.Add(new(name, $"parameter {name} is mandatory: expected {expected}", IsCombination: true));

    /// <summary>
    /// Refuses the script agent's parameters that the built-in agent does not support, unless they are turned off.
    /// </summary>
    public void RefuseUnavailable()
    {
        foreach (var p in agent.Parameters)
        {
            if (p.Unavailable is { } why && Given(p.Name) is { } value && CibBoolean.OfParameter(value) != false
                && (!p.IsForClones || HasMeta("clone")))
            {
                Problems.Add(new(p.Name, $"parameter {p.Name}=\"{value}\" is not supported: {why}"));
            }
        }
    }

    /// <summary>
    /// Returns the parameters that the agent does not know. Meta attributes and the feature set are ignored.
    /// </summary>
    public IEnumerable<string> Unknown() => attributes.Keys
        .Where(static k =>
            !k.StartsWith("CRM_meta_", StringComparison.Ordinal) && k is not ("crm_feature_set" or "OCF_CHECK_LEVEL"))
        .Except(agent.Parameters.Select(static p => p.Name));
}
