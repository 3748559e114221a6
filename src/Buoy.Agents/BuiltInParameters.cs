using Buoy.Agents.Balancer;
using Buoy.Catalog;

namespace Buoy.Agents;

/// <summary>Why an agent cannot use a parameter.</summary>
/// <param name="IsCombination">
/// Whether the problem is not a single wrong value, but a missing one or two that conflict.
/// </param>
public sealed record ParameterProblem(string Name, string Text, bool IsCombination = false);

/// <summary>
/// Validates parameters with a built-in agent's own parsers, without running the agent. It has no side effects.
/// </summary>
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

    /// <summary>Returns the outcome of the validate-all action.</summary>
    internal static Outcome Validate(AgentDeclaration agent, IReadOnlyDictionary<string, string> attributes)
    {
        if (Problems(agent, attributes) is [var first, ..])
        {
            return new(Ocf.NotConfigured, first.Text);
        }

        return new(Ocf.Ok);
    }
}
