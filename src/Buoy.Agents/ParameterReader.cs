using System.Globalization;
using Buoy.Catalog;

namespace Buoy.Agents;

/// <summary>
/// Reads the parameters of a built-in agent as it declares them; the first wrong one is kept as <see cref="Failure"/>.
/// Parameters with no value count as not given.
/// </summary>
internal sealed class ParameterReader(AgentDeclaration agent, IReadOnlyDictionary<string, string> attributes)
{
    /// <summary>The first error; null: all is well.</summary>
    public Outcome? Failure { get; private set; }

    /// <summary>What the user wrote; null: nothing.</summary>
    public string? Given(string name) =>
        attributes.TryGetValue(agent[name].Name, out string? value) && value.Trim().Length > 0 ? value.Trim() : null;

    /// <summary>What is in force; null where there is no default either.</summary>
    public string? Text(string name) => Given(name) ?? agent[name].Default;

    public bool Flag(string name)
    {
        if (Ocf.Boolean(Text(name)!) is { } value)
        {
            return value;
        }

        Wrong(name, Text(name)!, "true or false");
        return false;
    }

    public int Number(string name, int low, int high)
    {
        if (int.TryParse(Text(name), NumberStyles.None, CultureInfo.InvariantCulture, out int value) && value >= low
            && value <= high)
        {
            return value;
        }

        Wrong(name, Text(name)!, $"a number from {low} to {high}");
        return 0;
    }

    /// <summary>Milliseconds; a bare number is seconds.</summary>
    public long Time(string name, long longest, string expected)
    {
        if (Interval.Parse(Text(name)!, 1000) is { } ms && ms <= longest)
        {
            return ms;
        }

        Wrong(name, Text(name)!, expected);
        return 0;
    }

    public void Wrong(string name, string value, string expected) =>
        Fail(Ocf.NotConfigured, $"parameter {name}=\"{value}\": expected {expected}");

    public void Missing(string name, string expected) =>
        Fail(Ocf.NotConfigured, $"parameter {name} is mandatory: expected {expected}");

    /// <summary>Refuses parameters of the original that do nothing here, unless they are turned off.</summary>
    public void RefuseUnavailable()
    {
        foreach (var p in agent.Parameters)
        {
            if (p.Unavailable is { } why && Given(p.Name) is { } value && Ocf.Boolean(value) != false
                && (!p.IsForClones || attributes.ContainsKey("CRM_meta_clone")))
            {
                Fail(Ocf.NotConfigured, $"parameter {p.Name}=\"{value}\" is not supported: {why}");
            }
        }
    }

    /// <summary>Parameters that the agent does not know; meta attributes and the feature set are not its own.</summary>
    public IEnumerable<string> Unknown() => attributes.Keys
        .Where(static k =>
            !k.StartsWith("CRM_meta_", StringComparison.Ordinal) && k is not ("crm_feature_set" or "OCF_CHECK_LEVEL"))
        .Except(agent.Parameters.Select(static p => p.Name));

    private void Fail(int rc, string reason) => Failure ??= new Outcome(rc, reason);
}
