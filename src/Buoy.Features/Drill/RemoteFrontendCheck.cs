using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Buoy.Features.Drill;

/// <summary>A frontend as another node is asked to probe it.</summary>
/// <param name="Before">How far a probe got before the drill.</param>
internal sealed record RemoteCheckTarget(
    string Name, string At, bool IsHttp, bool IsTls, bool NeedsProxyLine, ProbeProgress Before);

/// <summary>Confirms the frontends of the active node from a node without the floating IP.</summary>
/// <param name="Address">The active node's own address.</param>
/// <param name="IsReturn">
/// Whether this is the move back. That node served before the drill, so only a failed probe counts against it, not one
/// that could not be confirmed.
/// </param>
internal sealed record RemoteFrontendCheck(
    string Node, string? Address, bool IsReturn, IReadOnlyList<RemoteCheckTarget> Targets)
{
    private const int PollMs = 100, DrainMs = 4000;

    /// <summary>Runs the check in the daemon, on behalf of a drill that was started on the active node.</summary>
    public static string Serve(string json) =>
        JsonSerializer.Deserialize(json, RemoteCheckJson.Default.RemoteFrontendCheck)!.Run();

    public string ToJson() => JsonSerializer.Serialize(this, RemoteCheckJson.Default.RemoteFrontendCheck);

    /// <summary>Returns the failures, or an empty string if there are none.</summary>
    public string Run() => string.Join("; ", Task.WhenAll(Targets.Select(Confirm)).Result.OfType<string>());

    /// <summary>
    /// Probes one frontend. If this node still drains and would answer the probe itself, the probe goes to the active
    /// node's own address.
    /// </summary>
    private async Task<string?> Confirm(RemoteCheckTarget t)
    {
        await Task.Yield();
        var frontend = new Frontend(t.Name, IPEndPoint.Parse(t.At), t.IsHttp, t.IsTls, t.NeedsProxyLine);
        bool isLocal = await frontend.IsServedLocally();
        for (int waited = 0; isLocal && waited < DrainMs; waited += PollMs)
        {
            await Task.Delay(PollMs);
            isLocal = frontend.IsLocal();
        }

        var reach = ProbeProgress.Nothing;
        string? text = null;
        if (!isLocal)
        {
            (reach, text) = await frontend.Probe(null);
        }
        else if (Address is not null)
        {
            var atOwnAddress = frontend with { At = new(IPAddress.Parse(Address), frontend.At.Port) };
            (reach, text) = await atOwnAddress.Probe(null);
        }

        if (reach >= t.Before)
        {
            return null;
        }

        if (!isLocal || reach > ProbeProgress.Nothing)
        {
            return $"{t.Name} fails on {Node}: {text}";
        }

        if (IsReturn)
        {
            return null;
        }

        return $"{t.Name} could not be confirmed on {Node}, because the other node still drains";
    }
}

[JsonSerializable(typeof(RemoteFrontendCheck))]
internal sealed partial class RemoteCheckJson : JsonSerializerContext;
