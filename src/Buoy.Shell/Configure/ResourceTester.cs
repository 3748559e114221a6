using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Shell.Agents;
using Buoy.Shell.Status;

namespace Buoy.Shell.Configure;

/// <summary>Runs the agents of a session's resources directly on this machine, bypassing the cluster.</summary>
internal sealed class ResourceTester(ConfigureSession session, InstalledAgents agents, Messages messages)
{
    /// <summary>validate-all RSC: the agent itself checks the parameters.</summary>
    public bool ValidateAll(string id)
    {
        if (session.Resource(id) is not { } e || e.Name != "primitive")
        {
            string why = session.Resource(id) is null ? "Not found" : "Not a resource";
            messages.Error($"configure.validate-all: {why}: {id}");
            return false;
        }

        AgentRunResult a = Run(e, "validate-all", TimeSpan.FromSeconds(20));
        PrintOutput(a);
        return a.Status == 0;
    }

    /// <summary>rsctest RSC …: starts, monitors and stops resources, and prints their agents' results.</summary>
    public bool Test(IReadOnlyList<string> ids)
    {
        HashSet<string> running = session.Running();
        bool good = ids.Count > 0;
        foreach (string id in ids)
        {
            if (session.Resource(id) is not { } e || e.Name != "primitive" || running.Contains(id))
            {
                messages.Error(running.Contains(id) ? $"configure.rsctest: {id} is running: stop it first"
                    : $"configure.rsctest: Not a resource: {id}");
                good = false;
                continue;
            }

            foreach (string action in (string[])["start", "monitor", "stop"])
            {
                AgentRunResult a = Run(e, action, TimeSpan.FromMinutes(2));
                messages.Info($"{id}: {action}: {StatusPrinter.ReturnCode(a.Status)}");
                if (a.Status != 0)
                {
                    PrintOutput(a);
                    good = false;
                }
            }
        }

        return good;
    }

    private void PrintOutput(AgentRunResult a)
    {
        foreach (string line in a.Errors.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            messages.Error(line);
        }
    }

    private AgentRunResult Run(XElement primitive, string action, TimeSpan timeout) => agents.Run(
        ConfigureSession.Agent(primitive), action, ConfigureSession.IdOf(primitive), Parameters(primitive), timeout);

    private static Dictionary<string, string> Parameters(XElement e) => e.Elements("instance_attributes")
        .Pairs().DistinctBy(static p => p.Name).ToDictionary(static p => p.Name, static p => p.Value ?? "");
}
