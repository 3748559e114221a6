using System.Text;
using Buoy.Agents;
using Buoy.Replication;

namespace Buoy.Features.Apply.Sharing;

/// <summary>Keeps the servers that are taken out in the cluster's journal, which no reload empties.</summary>
internal sealed class HeldServers(ApplyServices services, Func<List<BalancerSetup>> setups)
{
    /// <summary>The state of each such server, by BACKEND/SERVER.</summary>
    public Dictionary<string, string> States =>
        ServerStateOverride.OutIn(services.Hub).ToDictionary(static s => s.Name, static s => s.State);

    /// <summary>Calls back when the other nodes have it.</summary>
    public void Hold(string[] servers, string state, Action done)
    {
        foreach (string server in servers)
        {
            services.Journal.Put(Encoding.UTF8.GetBytes(state), ServerStateOverride.KeyPart, server);
        }

        services.Hub.Confirm(done);
    }

    /// <summary>
    /// Called once a second, and before each commit. A server that the socket or the console has made ready must not
    /// lose its clients at the next reload.
    /// </summary>
    public void Follow()
    {
        var hub = services.Hub;
        var ended = ServerStateOverride.OutIn(hub).Where(held => setups().Exists(s => held.IsReadyIn(hub[s.Name])))
            .Select(static held => held.Name).ToArray();
        if (ended.Length > 0)
        {
            Hold(ended, ServerStateOverride.Ready, static () => { });
        }
    }
}
