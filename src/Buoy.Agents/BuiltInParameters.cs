using Buoy.Agents.Balancer;
using Buoy.Catalog;

namespace Buoy.Agents;

/// <summary>Why an agent cannot use a parameter.</summary>
/// <param name="IsCombination">No single value is wrong: one is missing, or two do not go together.</param>
public sealed record ParameterProblem(string Name, string Text, bool IsCombination = false);

/// <summary>Runs a built-in agent's own readers, and nothing else of it. Pure.</summary>
public static class BuiltInParameters
{
    public static IReadOnlyList<ParameterProblem> Problems(
        AgentDeclaration agent, IReadOnlyDictionary<string, string> attributes)
    {
        var reader = new ParameterReader(agent, attributes);
        if (agent == BuiltInAgents.IpAddress)
        {
            _ = IpAddressParameters.Read(reader);
            IpAddressParameters.CheckProtection(reader);
        }
        else if (agent == BuiltInAgents.Haproxy)
        {
            _ = BalancerTuning.Read(reader);
            _ = HaproxyParameters.Read(reader, defaultPidFile: "");
        }
        else if (agent == BuiltInAgents.Check)
        {
            _ = CheckAgent.Read(reader);
        }
        else if (agent == BuiltInAgents.Notify)
        {
            NotifyAgent.Validate(reader);
        }

        return reader.Problems;
    }

    /// <summary>As the action validate-all reports it.</summary>
    internal static Outcome Validate(AgentDeclaration agent, IReadOnlyDictionary<string, string> attributes)
    {
        if (Problems(agent, attributes) is [var first, ..])
        {
            return new(Ocf.NotConfigured, first.Text);
        }

        return new(Ocf.Ok);
    }
}
